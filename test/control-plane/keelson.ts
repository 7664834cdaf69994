import pLimit from 'p-limit';
import { drainFindings } from '../../src/checks/drain/index.ts';
import { turns } from '../../src/engine/turns.ts';
import { readKube } from '../../src/facts/kube.ts';
import type { View } from '../../src/facts/types.ts';
import { readWorkloads } from '../../src/facts/upgrade/workloads.ts';
import { hostId, type StepId } from '../../src/model/ids.ts';
import { systemClock } from '../../src/operations/open/local.ts';
import { workersAtOnce } from '../../src/state/nodes/worker-budget.ts';
import { drainNode, returnNode } from '../../src/steps/drain/drain-node.ts';
import { STACKED } from '../../src/testing/views/nodes.ts';
import { known, openVault, scene } from '../../src/testing/views/scene.ts';
import { worldWith } from '../../src/testing/world.ts';
import type { Servers } from './servers.ts';

const DAY_MS = 86_400_000;

/** keelson's checks and its drain for a cluster.yaml with these workers. No machine exists. */
export interface Keelson {
  /** Has the facts from the API, but none from machines. */
  readonly view: View;
  /** The lines of the progress display, as `NODE: text`. */
  readonly notes: readonly string[];
  /** Lets keelson's timeouts pass as soon as it writes such a note, so that no test depends on the computer's speed. */
  readonly timeOutAt: (note: RegExp) => void;
  /** Returns the findings before an upgrade of all workers, as `severity code: message`. */
  readonly check: () => Promise<string[]>;
  /**
   * Drains these workers as an upgrade does: `maxUnavailable` at a time, and none after a failure. `whileDrained` stands
   * for the work on the machine.
   */
  readonly drain: (nodes: readonly string[], whileDrained?: (node: string) => Promise<unknown>) => Promise<void>;
}

/** `spec` has further fields of cluster.yaml, such as `upgrade` and `timeouts`. */
export async function keelsonFor(
  { api, call }: Pick<Servers, 'api' | 'call'>,
  workers: readonly string[],
  spec = {},
): Promise<Keelson> {
  const { view: blind } = scene({
    hosts: [call.on, ...workers].map((name, n) => ({
      name,
      address: `10.77.${Math.floor(n / 250)}.${(n % 250) + 1}`,
      role: n === 0 ? 'control-plane' : 'worker',
    })),
    spec: [STACKED, ...Object.entries(spec).map(([field, value]) => `  ${field}: ${JSON.stringify(value)}`)].join('\n'),
    vault: openVault('handed-over'),
  });
  const view = { ...blind, facts: { ...blind.facts, kube: known(await readKube(blind.desired, api, call.signal)) } };
  const notes: string[] = [];
  const shared = turns();
  let lastNote: RegExp | null = null;
  let skippedMs = 0;
  const clock = { ...systemClock, monotonicMs: () => systemClock.monotonicMs() + skippedMs };
  return {
    view,
    notes,
    timeOutAt: (pattern) => {
      lastNote = pattern;
    },
    check: async () => {
      const nodes = new Map(workers.map((name) => [name, hostId(name)]));
      const found = drainFindings({ view, purpose: 'upgrade', nodes, hasBegun: false }, await readWorkloads(api, call));
      return found.map(({ severity, code, message }) => `${severity} ${code}: ${message}`);
    },
    drain: async (nodes, whileDrained) => {
      const failures: unknown[] = [];
      await pLimit(workersAtOnce(view)).map(nodes, async (node) => {
        if (failures.length > 0) return;
        const step = node as StepId;
        const note = (text: string): void => {
          notes.push(`${node}: ${text}`);
          if (lastNote?.test(text) === true) skippedMs += DAY_MS;
        };
        const world = worldWith({
          kube: api,
          clock,
          note,
          takeTurn: (read) => shared.take(step, read, () => note('waits for its turn'), call.signal),
        });
        try {
          await drainNode(world, view, hostId(node), { purpose: 'upgrade', evicts: true });
          await whileDrained?.(node);
          await returnNode(world, view, hostId(node));
        } catch (error) {
          failures.push(error);
        }
        // A later call stands for a new run, so a failure must not close the turns.
        shared.ended(step, true);
      });
      if (failures.length > 0) throw failures[0];
    },
  };
}
