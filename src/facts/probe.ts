import type { Desired } from '../desired/types.ts';
import type { HostId } from '../model/ids.ts';
import { type Answer, answerOf } from '../ports/answer.ts';
import type { ReadCommand } from '../ports/command.ts';
import type { ReadHost, ReadResult } from '../ports/host.ts';
import type { Remembered } from './version-cache.ts';

/** This computer's time (ms since 1970) before and after the round trip that returned the results. */
export interface RoundTrip {
  sentAt: number;
  receivedAt: number;
}

/** How one fact about a machine is read: read commands and a pure parser, tested on recorded output. */
export interface Probe<T> {
  /** Returns the commands to run. `known` holds cached results, which the machine need not compute again if nothing has changed. */
  commands: (desired: Desired, on: HostId, known?: Remembered) => readonly ReadCommand[];
  /** Parses the results of the commands. Throws when a command has failed. The fact is then unknown, never absent. */
  parse: (results: readonly ReadResult[], desired: Desired, on: HostId, trip: RoundTrip, known?: Remembered) => T;
}

interface Reading<T> {
  commands: Probe<T>['commands'];
  parse: (answers: readonly Answer[], desired: Desired, on: HostId, trip: RoundTrip, known?: Remembered) => T;
}

/** Defines a probe whose parser gets only successful answers: if a command has failed, `parse` throws before it calls the parser. */
export function defineProbe<T>({ commands, parse }: Reading<T>): Probe<T> {
  return {
    commands,
    parse: (results, desired, on, trip, known) => {
      const asked = commands(desired, on, known);
      return parse(
        asked.map((command, n) => answerOf(command, results[n], on)),
        desired,
        on,
        trip,
        known,
      );
    },
  };
}

/** Runs one probe on a machine and returns its value. Rejects with `host.command-failed` when the fact cannot be read. */
export async function askFact<T>(host: ReadHost, probe: Probe<T>, desired: Desired, signal: AbortSignal): Promise<T> {
  const results = await host.runAll(probe.commands(desired, host.id), signal);
  return probe.parse(results, desired, host.id, { sentAt: 0, receivedAt: 0 });
}

/** Thrown by a parser that does not understand the output. The fact is then unknown, never absent. */
export class UnreadableFact extends Error {}

export function lines(text: string): string[] {
  return text.split('\n').filter((line) => line !== '');
}

/** Parses `KEY=VALUE` lines. A key may occur several times. */
export function keyValues(text: string): Map<string, string[]> {
  const found = new Map<string, string[]>();
  for (const line of lines(text)) {
    const at = line.indexOf('=');
    if (at < 0) continue;
    const key = line.slice(0, at);
    found.set(key, [...(found.get(key) ?? []), line.slice(at + 1)]);
  }
  return found;
}

export function only(answers: readonly Answer[]): Answer {
  const [first] = answers;
  if (first === undefined) throw new UnreadableFact('no result');
  return first;
}
