import { type HostId, hostId } from '../../../src/model/ids.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { membersOf } from '../life/edits.ts';
import { keepingData } from '../life/kept-data.ts';
import type { Life } from '../life/life.ts';
import { describeApplied } from '../sim/apply.ts';
import type { Mutation } from '../sim/commands.ts';
import { keelson } from './commands.ts';
import { checkEnd, type Played, playing, worksToEnd } from './play.ts';
import { type ClusterName, clusters, faults, keysOf } from './tables.ts';

const memberFaults = {
  ...faults,
  'loses its data': (sim, host) => sim.wipe(host, `${sim.options.config.spec.etcd.dataDir}/member`),
  'has damaged data': (sim, host) => {
    sim.etcd.corruption.damage(sim.etcd.data(host)?.memberId ?? '');
    sim.powerOff(host, 5_000);
  },
} satisfies Record<string, (sim: SimCluster, host: HostId) => void>;
type MemberFault = keyof typeof memberFaults;

/** The disk keeps its data during these faults, and a person can end them. */
const PASSING: readonly MemberFault[] = ['is down', 'has a read-only disk', 'has an unmounted disk'];
/** A client writes this key at the moment of the kill. */
const KEY = 'at the kill';

/** A restore is killed after one of its steps, and a fault then strikes a member. */
export interface KilledRestore {
  cluster: ClusterName;
  host: HostId;
  fault: MemberFault;
  /** The number of steps that have finished, with those of the `apply` that follows. By default each one is played. */
  step?: number;
}

export const killedRestores: readonly KilledRestore[] = (['local', 'external'] as const).flatMap((cluster) =>
  membersOf(clusters[cluster]).flatMap((host) =>
    keysOf(memberFaults).map((fault) => ({ cluster, host: hostId(host), fault })),
  ),
);

export function killedNameOf({ cluster, host, fault }: KilledRestore): string {
  return `${cluster}: ${host} ${fault} in an unfinished restore`;
}

/** Kills the restore after one step after the other. Returns the first play that fails, or else the last one. */
export async function playKilledRestores(pair: KilledRestore, seed: number, mutation: Mutation = {}): Promise<Played> {
  let last: Played | undefined;
  for (let step = pair.step ?? 1; ; step += 1) {
    const played = await playStep({ ...pair, step }, seed, mutation);
    if (played === null && last === undefined) throw new Error(`the restore has no step ${step}`);
    if (played === null) return last as Played;
    last = { ...played, violations: played.violations.map((one) => `${one} (step ${step})`) };
    if (last.violations.length > 0 || pair.step !== undefined) return last;
  }
}

/** Returns null if the restore has fewer steps. */
async function playStep(pair: Required<KilledRestore>, seed: number, mutation: Mutation): Promise<Played | null> {
  const { cluster, host, fault, step } = pair;
  let isReached = true;
  const played = await playing({ shape: clusters[cluster], seed }, mutation, async (life, operator) => {
    const { sim } = life;
    const before = sim.vault.identity?.etcd.clusterId;
    isReached = await killedAfter(life, step);
    if (!isReached) return;
    const through = sim.etcd.serving().find((one) => sim.etcd.clientPut(one, KEY, 'there'));
    const isOld = through !== undefined && sim.etcd.data(through)?.clusterId === before;
    const has = (one: HostId): boolean => sim.etcd.data(one)?.log.some(({ key }) => key === KEY) === true;
    const copies = [...sim.machines.keys()].filter((one) => has(one) && (one !== host || PASSING.includes(fault)));
    memberFaults[fault](sim, host);
    // The operator has forgotten the restore, and only asks `status`.
    if (PASSING.includes(fault)) await keepingData(sim, () => operator.works({ lasts: true }));
    await worksToEnd(life, operator);
    if (sim.check().length > 0) return;
    operator.wants(['apply']);
    await worksToEnd(life, operator);
    life.restores.over();
    if (sim.check().length > 0) return;
    await checkEnd(life, true);
    // A finished restore gives up the old cluster's writes on purpose.
    const mustStay = through !== undefined && copies.length > 0 && !(isOld && operator.hasRepeatedRestore);
    for (const one of mustStay ? sim.etcd.serving() : [])
      if (!has(one)) sim.violate('no-write-lost', `${one} lacks a write that ${copies.join(', ')} had kept`);
  });
  return isReached || played.violations.length > 0 ? played : null;
}

/** Returns false if the restore has ended first. */
async function killedAfter(life: Life, steps: number): Promise<boolean> {
  let left = steps;
  const ended = await keelson(life, ['restore', 'FILE'], ({ type }) => {
    if (type === 'step.finished' && --left === 0) life.sim.killOperators();
  });
  if (ended.is !== (left > 0 ? 'done' : 'died')) throw new Error(`the restore ends with ${describeApplied(ended)}`);
  return left <= 0;
}
