import { type EventLine, parseEvent } from './events.ts';
import type { TestCluster } from './harness.ts';
import { ended, KILLED, type Ran, type Running } from './keelson-process.ts';
import { type Strike, strikeWhile } from './kubeadm-strikes.ts';

/** Runs `apply --yes`, and kills it without warning as soon as an event fits. By then the run may already be further. */
export function applyKilledAt(
  cluster: TestCluster,
  fits: (event: EventLine) => boolean,
  command: readonly string[] = ['apply'],
): Running {
  const running = cluster.start([...command, '--yes', '-o', 'json'], {
    timeoutMs: 600_000,
    onLine: (line) => {
      const event = parseEvent(line);
      if (event !== null && fits(event)) running.kill('SIGKILL');
    },
  });
  return running;
}

export interface Interruptions {
  /** Kills keelson after every single step. */
  readonly steps: boolean;
  readonly strikes?: readonly Strike[];
}

export interface Interrupted {
  /** The run that was not killed. */
  readonly last: Ran;
  readonly kills: number;
  /** Titles of the steps that a kill has followed. */
  readonly after: ReadonlySet<string>;
  /** Strikes whose moment has not come. */
  readonly missed: readonly Strike[];
}

/** The highest number of kills, which is more than any installation has steps. */
const MOST = 200;

/** Runs one `apply` after the other and interrupts each, until one is not killed any more. */
export async function applyInterrupted(
  cluster: TestCluster,
  { steps, strikes = [] }: Interruptions,
): Promise<Interrupted> {
  const pending = new Set(strikes);
  const after = new Set<string>();
  for (let kills = 0; ; kills += 1) {
    const titles = new Map<string, string>();
    const running = applyKilledAt(cluster, ({ type, step = '', outcome, plan }) => {
      for (const { id, title } of plan?.steps ?? []) titles.set(id, title);
      if (!steps || kills >= MOST || type !== 'step.finished' || outcome !== 'changed') return false;
      after.add(titles.get(step) ?? step);
      return true;
    });
    await strikeWhile(cluster, running, pending);
    const last = await running.done;
    for (const machine of cluster.machines()) if (machine.condition() === 'off') await machine.boot();
    if (last.exitCode !== KILLED) return { last, kills, after, missed: [...pending] };
  }
}

/** Runs `apply`, and kills it as soon as a step of this kind has begun. */
export async function applyKilledIn(cluster: TestCluster, wanted: string): Promise<void> {
  const kinds = new Map<string, string>();
  const running = applyKilledAt(cluster, ({ type, step = '', plan }) => {
    for (const { id, kind } of plan?.steps ?? []) kinds.set(id, kind);
    return type === 'step.started' && kinds.get(step) === wanted;
  });
  ended(await running.done, KILLED);
}
