import { commandOf } from '../desired/key-rotation.ts';
import type { View } from '../facts/types.ts';
import { type Finding, finding } from '../model/finding.ts';
import type { HostId } from '../model/ids.ts';
import { joinWords } from '../model/text.ts';
import { liveNodeNamed } from '../state/cluster-view.ts';
import { isKnown } from '../state/last-applied.ts';
import { isInMaintenance } from '../state/nodes/cordoned.ts';
import { situationOf } from '../state/situation.ts';
import { needsManualInstall } from '../state/software/awaited-programs.ts';
import { hasToJoinAgain, isControlPlaneAt, joinedControlPlanes } from '../state/software/upgrade.ts';
import { isUnfinished, workersBehind } from '../state/software/workers-behind.ts';
import type { Intent } from './types.ts';

/**
 * Returns the nodes that this run does not upgrade. Only `apply` upgrades nodes. Even `apply` upgrades none while it renews certificates, or during a rotation
 * of Kubernetes' keys.
 */
export function excludedNodes({ desired }: View, intent?: Intent): ReadonlySet<HostId> {
  const upgrades = intent?.kind === 'apply' && desired.renewal === undefined && desired.keyRotation === undefined;
  return new Set(upgrades ? intent.held : desired.nodes.map(({ host }) => host));
}

/**
 * Returns the control planes that are excluded from this run (`held`) and have not finished their upgrade. They block the upgrade of the cluster's settings and
 * of the workers. A control plane has finished when it is fully upgraded and uncordoned, and keelson has seen its pods ready.
 */
export function excludedControlPlanes(view: View, held: ReadonlySet<HostId>): readonly HostId[] {
  const { change } = situationOf(view);
  if (change === null) return [];
  return joinedControlPlanes(view)
    .map(({ host }) => host)
    .filter((on) => held.has(on) && (!isControlPlaneAt(view, on, change) || isInMaintenance(view, on)));
}

/**
 * Returns the nodes that will not get the version in cluster.yaml, because they are excluded from the upgrade (`held`), or must wait for an excluded control
 * plane.
 */
export function nodesNotUpgraded(view: View, intent: Intent): readonly HostId[] {
  const held = excludedNodes(view, intent);
  const servers = excludedControlPlanes(view, held);
  return [...servers, ...[...workersBehind(view).keys()].filter((on) => servers.length > 0 || held.has(on))];
}

/** Returns the warning about the nodes that are not upgraded. */
export function exclusionWarnings(view: View, intent: Intent): readonly Finding[] {
  const hosts = nodesNotUpgraded(view, intent);
  if (hosts.length === 0) return [];
  const { config, keyRotation } = view.desired;
  const stay = hosts.length === 1 ? 'stays' : 'stay';
  const message = `${joinWords(hosts, 8)} ${stay} behind: this run does not upgrade ${hosts.length === 1 ? 'this node' : 'these nodes'} to Kubernetes ${config.spec.kubernetesVersion}`;
  const action =
    keyRotation === undefined
      ? 'To continue the upgrade, run keelson apply without --only and --except.'
      : `Run ${commandOf(keyRotation)} until it finishes, and then keelson apply.`;
  return [finding('status.behind', 'warning', message, { action })];
}

/**
 * Returns the NotReady workers that the plan skips while it upgrades other nodes. A step on such a worker may fail, and would then block the other nodes. The
 * next plan repairs and upgrades the skipped workers.
 * Two kinds of NotReady worker are not skipped:
 * - A worker that has not recovered from its own upgrade, because the next worker would probably break in the same way. It is still skipped if this run
 *   excludes it from the upgrade (`held`).
 * - A worker that was reset, if the control planes already have the new version. It joins first, and provides capacity for the pods of the other workers.
 */
export function postponedWorkers(view: View, intent: Intent): readonly HostId[] {
  if (intent.kind !== 'apply') return [];
  const held = excludedNodes(view, intent);
  const ill = view.desired.nodes
    .filter(
      ({ role, name, host }) => role === 'worker' && liveNodeNamed(view, name)?.ready === false && isKnown(view, host),
    )
    .map(({ host }) => host)
    .filter((on) => held.has(on) || !isUnfinished(view, on));
  const isUpgraded = (on: HostId): boolean =>
    !held.has(on) && !ill.includes(on) && !needsManualInstall(view, on, 'kubelet');
  if (situationOf(view).goal === 'upgrade') return ill;
  return [...workersBehind(view).keys()].some(isUpgraded) ? ill.filter((on) => !hasToJoinAgain(view, on)) : [];
}

/** Returns the warning that the plan leaves out a worker that is not Ready: see {@link postponedWorkers}. */
export function postponedFinding(view: View, host: HostId): Finding {
  const message = `the node ${host} is not Ready: ${liveNodeNamed(view, host)?.why ?? ''}`;
  const action = `This plan skips ${host}, so that it cannot block the upgrade of the other nodes. keelson apply repairs and upgrades ${host} afterwards, in its next plan.`;
  return finding('upgrade.unhealthy', 'warning', message, { host, action });
}
