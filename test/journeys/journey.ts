import { afterAll, beforeAll, it } from 'vitest';
import { keepLogs } from '../../lab/logs.ts';
import type { TestCluster } from '../e2e/harness.ts';
import { etcdSettled, settled } from './settled.ts';

export interface Case {
  readonly name: string;
  readonly run: (cluster: TestCluster) => Promise<unknown>;
  /** Later cases build on this one. It also runs when only one of them is asked for. */
  readonly needed?: true;
  /** CI has no time for the case. `make journey` and `make test-release` run it. */
  readonly further?: true;
  /** The installation is unfinished before and after the case, so there is no cluster yet that could settle. */
  readonly beforeCluster?: true;
  /** The case leaves no cluster that could settle. */
  readonly last?: true;
  /** The case's own time limit, where it can be slower than all others. */
  readonly limitMs?: number;
}

/** This limit only ends a case that hangs. */
const LIMIT_MS = 30 * 60_000;

/** Takes one cluster through these cases, in their order. Each case ends with a settled cluster. README.md says how to write one. */
export function journey(create: () => Promise<TestCluster>, all: readonly Case[], settle = settled): void {
  const cases = process.env.KEELSON_JOURNEYS === 'short' ? all.filter(({ further }) => !further) : all;
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await create();
  }, LIMIT_MS);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  const outcomes = new Map<Case, Promise<void>>();
  /** A case has failed, and may have left anything behind. */
  let isInDoubt = false;

  async function play(one: Case): Promise<void> {
    try {
      if (isInDoubt && !one.beforeCluster) {
        // The failure is already reported. Without this repair, one leftover step would fail all later cases.
        await cluster.keelson(['apply', '--yes']);
        await settle(cluster);
      }
      isInDoubt = false;
      await one.run(cluster);
      if (!one.last && !one.beforeCluster) await settle(cluster);
    } catch (error) {
      isInDoubt = true;
      // Later cases may remove the pods, and their logs with them.
      await keepLogs(cluster.lab.name);
      throw error;
    }
  }

  function once(one: Case): Promise<void> {
    const outcome = outcomes.get(one) ?? play(one);
    outcomes.set(one, outcome);
    return outcome;
  }

  for (const [n, one] of cases.entries())
    it(one.name, { timeout: one.limitMs ?? LIMIT_MS }, async () => {
      for (const earlier of cases.slice(0, n)) if (earlier.needed) await once(earlier);
      await once(one);
    });
}

/** The same for an etcd without Kubernetes. Such a journey shares the computer with other test files. */
export function etcdJourney(create: () => Promise<TestCluster>, all: readonly Case[]): void {
  journey(create, all, etcdSettled);
}
