import { paths } from '../../desired/paths.ts';
import { readyServers } from '../../facts/ready-servers.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { wasEverComplete } from '../cluster-complete.ts';
import { memberHealth } from '../etcd/member-health.ts';
import { voters } from '../etcd/new-member.ts';
import { quorumMargin } from '../etcd/quorum.ts';
import { factIfKnown, textOn } from '../fact.ts';

/** A machine records how far its rebuild has come, so that any `apply` continues it. */
export type RebuildPhase = 'clearing' | 'cleared';

/** Returns the phase of the machine's rebuild; null if none has begun. */
export function rebuildPhase(view: View, on: HostId): RebuildPhase | null {
  const text = textOn(view, on, paths.rebuild)?.trim();
  if (text === undefined) return null;
  return text === 'cleared' ? text : 'clearing';
}

/**
 * Returns the nodes to rebuild, in their order: those whose rebuild has begun, then the `named` control planes, then the `named` workers. A machine that
 * keelson has never set up, or that takes the place of a lost one, is left out, because it has nothing to clear.
 */
export function toRebuild(view: View, named: readonly HostId[] = []): readonly HostId[] {
  if (!wasEverComplete(view)) return [];
  const isSetUp = (on: HostId): boolean =>
    factIfKnown(view.facts, on, 'record')?.is !== 'absent' && !view.desired.leaving.some(({ host }) => host === on);
  const rank = (on: HostId): number => (rebuildPhase(view, on) ? 0 : view.desired.controlPlanes.has(on) ? 1 : 2);
  return view.desired.nodes
    .map(({ host }) => host)
    .filter((on) => rebuildPhase(view, on) !== null || (named.includes(on) && isSetUp(on)))
    .toSorted((a, b) => rank(a) - rank(b));
}

/**
 * Whether the node can leave the cluster and join it again. A control plane needs another API server for that. Its stacked member needs a quorum of the
 * others, and all of them healthy, because etcd adds no member while a voter is down.
 */
export function canRejoin(view: View, on: HostId): boolean {
  const { controlPlanes, config } = view.desired;
  if (!controlPlanes.has(on)) return true;
  if (readyServers(view).every((host) => host === on)) return false;
  if (config.spec.etcd.topology !== 'stacked') return true;
  const { stay, need } = quorumMargin(view, on);
  return stay >= need && voters(view).every(({ host }) => host === on || memberHealth(view, host) === null);
}
