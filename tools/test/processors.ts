import { readFileSync } from 'node:fs';

/** Ticks of all CPUs since the computer's start, as the first line of /proc/stat has them: see proc_stat(5). */
export interface Ticks {
  readonly used: number;
  readonly idle: number;
  /** Ticks that the host of this virtual machine gave to others. */
  readonly stolen: number;
}

/** The use of all CPUs in the watched time, in percent. */
export interface ProcessorUse {
  readonly busy: number;
  /** The share that others took away in the worst ten seconds. */
  readonly stolen: number;
}

const EVERY_MS = 10_000;

export function ticksOf(stat: string): Ticks {
  const [line = ''] = stat.split('\n', 1);
  const [, user = 0, nice = 0, system = 0, idle = 0, iowait = 0, irq = 0, softirq = 0, stolen = 0] = line
    .split(/\s+/)
    .map(Number);
  return { used: user + nice + system + irq + softirq, idle: idle + iowait, stolen };
}

export function useOf(readings: readonly Ticks[]): ProcessorUse {
  const [first, last] = [readings[0], readings.at(-1)];
  if (first === undefined || last === undefined) return { busy: 0, stolen: 0 };
  const stolen = readings.slice(1).map((now, n) => part(readings[n] ?? first, now).stolen);
  return { busy: part(first, last).used, stolen: Math.max(0, ...stolen) };
}

export function describeUse({ busy, stolen }: ProcessorUse): string {
  return `CPUs ${busy} % busy, at most ${stolen} % taken by others`;
}

/** Watches the CPUs until the returned function is called. */
export function watchProcessors(): () => ProcessorUse {
  const readings: Ticks[] = [];
  const read = (): void => {
    readings.push(ticksOf(readFileSync('/proc/stat', 'utf8')));
  };
  read();
  const timer = setInterval(read, EVERY_MS);
  return () => {
    clearInterval(timer);
    // The last reading is replaced: a short time at the end would count as much as ten seconds.
    if (readings.length > 1) readings.pop();
    read();
    return useOf(readings);
  };
}

function part(from: Ticks, to: Ticks): Ticks {
  const [used, idle, stolen] = [to.used - from.used, to.idle - from.idle, to.stolen - from.stolen];
  const all = Math.max(1, used + idle + stolen);
  const ofHundred = (ticks: number): number => Math.round((100 * ticks) / all);
  return { used: ofHundred(used), idle: ofHundred(idle), stolen: ofHundred(stolen) };
}
