import type { View } from '../../../facts/types.ts';
import { advise, revert, runAgain } from '../../../model/advice.ts';
import { type Finding, refusal } from '../../../model/finding.ts';
import { OPERATOR } from '../../../model/ids.ts';
import { compareVersions } from '../../../model/version.ts';
import { liveCluster } from '../../../state/cluster-view.ts';
import { replacements } from '../../../state/control-plane/lost-control-plane.ts';
import { votersLeft } from '../../../state/etcd/leaving-members.ts';
import { restoredOn } from '../../../state/etcd/restored-on.ts';
import {
  intermediateMinors,
  isControlPlaneAt,
  joinedControlPlanes,
  versionChangeOf,
  versionsOfManifests,
} from '../../../state/software/upgrade.ts';
import { intermediateBundle, intermediateVersion } from '../../../steps/upgrade/new-programs.ts';
import type { PlanRefusal } from '../types.ts';

/** Refuses an upgrade if the loss of control planes makes it impossible to upgrade the remaining ones one at a time. */
export const upgradeMembers: PlanRefusal = (view, intent) => {
  const change = versionChangeOf(view);
  if (change === null) return [];
  const late = restoredOn(view) !== undefined && liveCluster(view) === null ? upgradeAfterRestore(view, intent) : [];
  if (late.length > 0) return late;
  const joining = replacements(view);
  const [next] = intermediateMinors(view, change);
  if (joining.length > 0 && next !== undefined) return [joinsWithNext(view, joining.join(', '), next)];
  const { etcd } = view.desired.config.spec;
  const isDone = joinedControlPlanes(view).every(({ host }) => isControlPlaneAt(view, host, change));
  if (joining.length > 0 || isDone || etcd.topology !== 'stacked' || votersLeft(view) !== 2) return [];
  const message = `etcd has only 2 members left, and would lose its quorum while a control plane changes to ${change.to}`;
  const action =
    'Write a new machine with the role control-plane into cluster.yaml, and run the same command again: it joins first, and then the upgrade goes on.';
  return [{ ...refusal('safety.quorum', message, OPERATOR), action }];
};

/**
 * Refuses to restore a stacked etcd and upgrade Kubernetes in one go, if all control planes still have the old version.
 * A restore stops all API servers. The upgrade could not start them again, because it changes a control plane only while the others work. And without an API
 * server, a control plane that is not in the cluster yet could not join.
 */
export const upgradeAfterRestore: PlanRefusal = (view) => {
  const change = versionChangeOf(view);
  const { config, controlPlanes, leaving } = view.desired;
  if (change === null || config.spec.etcd.topology !== 'stacked' || compareVersions(change.from, change.to) > 0)
    return [];
  const standing = joinedControlPlanes(view).map(({ host }) => host);
  const isOnlyOne = controlPlanes.size === 1 && !leaving.some(({ role }) => role === 'control-plane');
  const isOld = standing.every((host) => versionsOfManifests(view, host).every((one) => one === change.from));
  if (isOnlyOne || !isOld || standing.length === 0) return [];
  const message = `the control planes run Kubernetes ${change.from}, and cannot get ${change.to} before all of them are back after the restore`;
  const advice = advise`${revert('kubernetesVersion', change.from)}, with its software, and ${runAgain}. If a colleague has begun the upgrade, confirm that rollback with --revert. Afterwards keelson apply can upgrade.`;
  return [{ ...refusal('change.kubernetes-version', message, OPERATOR), ...advice }];
};

/**
 * Returns the refusal to replace a control plane during an upgrade across several minor versions. A new control plane can join only if it is at most one minor
 * version ahead of the cluster.
 */
function joinsWithNext(view: View, names: string, minor: number): Finding {
  const version = intermediateVersion(view, minor) ?? `a version of v1.${minor}`;
  const folder = intermediateBundle(view, version)?.directory;
  const bundle = folder === undefined ? '' : `, and ${folder} into spec.software.bundle`;
  const message = `${names} would take the place of a lost control plane, and can join only with v1.${minor}, the next minor version`;
  const action = `Write ${version} into spec.kubernetesVersion${bundle}. Apply that, and then continue with the current values.`;
  return { ...refusal('change.kubernetes-version', message, OPERATOR), action };
}
