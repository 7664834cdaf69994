import type { ClusterFacts, FactRef, HostFacts, View } from '../facts/types.ts';
import type { Finding } from '../model/finding.ts';
import type { HostId } from '../model/ids.ts';
import { factProblem } from '../plan/facts.ts';
import type { PlannedStep } from '../plan/types.ts';
import { isBootstrapped } from '../ports/vault.ts';
import { liveCluster } from '../state/cluster-view.ts';
import { isControlPlane } from '../state/control-plane/control-plane.ts';
import { factIfKnown } from '../state/fact.ts';
import { downMinority } from '../state/minority.ts';
import { isOptional } from '../steps/registry.ts';
import { maybeUnreachable } from './connection.ts';

/** The engine's operations on a view (desired state and facts). There is one implementation for clusters on machines, and one for an etcd on Kubernetes. */
export interface Views<V> {
  /** Returns a copy of `old` in which the facts in `refs` are taken from `fresh`. */
  readonly merge: (old: V, fresh: V, refs: readonly FactRef[]) => V;
  readonly allRefs: (view: V) => readonly FactRef[];
  /** Returns the facts that must be read again before a disruptive step runs on the machine `on`. */
  readonly refsBefore: (view: V, on: HostId) => readonly FactRef[] | 'all';
  /** Returns a finding if a fact that a step needs could not be read; otherwise null. */
  readonly problem: (refs: readonly FactRef[], view: V, on: HostId) => Finding | null;
  /** Returns the machines that may be unreachable, judging by the unknown facts in the view. Leaves out those without which `first` was planned. */
  readonly suspects: (view: V, refs: readonly FactRef[] | 'all', first: V) => ReadonlySet<HostId>;
  /** Whether the cluster may already be in use. */
  readonly inUse: (view: V) => boolean;
  /** Whether the run that began with the view `first` bootstraps the cluster, and the cluster is not released for use yet. */
  readonly isBootstrapping: (first: V, now: V) => boolean;
  /** Whether a machine was rebooted between the two views. */
  readonly isRebooted: (first: V, now: V) => boolean;
  /** Whether an API server has reported the state of the cluster. */
  readonly seesCluster: (view: V) => boolean;
  /** Whether the run succeeds without this step. */
  readonly isOptional: (step: PlannedStep, view: V) => boolean;
}

export const machineViews: Views<View> = {
  merge,
  allRefs: ({ facts }) => allRefs(facts),
  refsBefore: (view, on) => {
    const idle = idleWorkers(view, on);
    if (idle.size === 0) return 'all';
    return allRefs(view.facts).filter((ref) => typeof ref === 'string' || !idle.has(ref.on));
  },
  problem: factProblem,
  suspects: (view, refs, first) => {
    const down = downMinority(first);
    return new Set([...maybeUnreachable(view, refs)].filter((id) => !down.includes(id)));
  },
  inUse: ({ desired }) => desired.cluster.phase === 'handed-over',
  isBootstrapping: (first, now) =>
    !isBootstrapped(first.desired.cluster.phase) && now.desired.cluster.phase !== 'handed-over',
  isRebooted: (first, now) =>
    [...first.facts.hosts].some(([id, { machine }]) => {
      const fact = factIfKnown(now.facts, id, 'machine');
      return machine.is === 'known' && fact !== undefined && fact.bootId !== machine.value.bootId;
    }),
  seesCluster: (view) => liveCluster(view) !== null,
  isOptional,
};

/**
 * Returns the workers other than `on`. No safety rule uses their facts, so these are not read again before a step. Otherwise each step on a worker would read
 * all other workers, and the cost would grow quadratically.
 */
function idleWorkers(view: View, on: HostId): ReadonlySet<HostId> {
  const workers = view.desired.nodes.filter(({ role, host }) => role === 'worker' && host !== on);
  const isKnown = (host: HostId): boolean => view.facts.hosts.get(host)?.node.is === 'known';
  return new Set(workers.map(({ host }) => host).filter((host) => isKnown(host) && !isControlPlane(view, host)));
}

function allRefs(facts: ClusterFacts): FactRef[] {
  const refs: FactRef[] = ['etcd', 'kube', 'vault'];
  for (const [on, host] of facts.hosts)
    for (const fact of Object.keys(host)) refs.push({ on, fact: fact as keyof HostFacts });
  return refs;
}

function merge(old: View, fresh: View, refs: readonly FactRef[]): View {
  let hosts: Map<HostId, HostFacts> | undefined;
  for (const ref of refs) {
    if (typeof ref === 'string') continue;
    hosts ??= new Map(old.facts.hosts);
    const from = fresh.facts.hosts.get(ref.on);
    if (from !== undefined) hosts.set(ref.on, { ...(hosts.get(ref.on) ?? from), [ref.fact]: from[ref.fact] });
  }
  // `desired` is computed from the vault, so both must come from the same view.
  const vault = refs.includes('vault') ? fresh : old;
  const etcd = refs.includes('etcd') ? fresh : old;
  const kube = refs.includes('kube') ? fresh : old;
  return {
    desired: vault.desired,
    facts: { hosts: hosts ?? old.facts.hosts, etcd: etcd.facts.etcd, kube: kube.facts.kube, vault: vault.facts.vault },
  };
}
