import { staticPodComponents } from '../../desired/components.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { compareVersions, minorOf, parseVersion } from '../../model/version.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { settingIn } from '../../render/cluster-configuration.ts';
import { liveCluster, liveNodeNamed } from '../../state/cluster-view.ts';
import { unhealthyInstances } from '../../state/control-plane/component-health.ts';
import { runsOtherContainerd } from '../../state/software/bundle-runtime.ts';
import {
  hasReached,
  joinedControlPlanes,
  type VersionChange,
  versionsOfManifests,
} from '../../state/software/upgrade.ts';
import { skipsDns } from '../../state/software/upgrade-images.ts';
import { runKubeadmUpgrade } from './kubeadm-upgrade.ts';

// The `kubeadm upgrade` commands run after the last control plane is upgraded, when a rollback is no longer possible. So keelson runs their preflight checks
// earlier. It skips these early checks during a rollback or while a control plane is broken, so that they cannot block the rollback or the repair.

const JOB_IS_LATE = /\[ERROR CreateJob\].* did not complete in /;

/** Runs the preflight checks of `kubeadm upgrade node`. */
export async function tryKubeadmOnNode(ctx: StepContext, view: View, on: HostId, hop: VersionChange): Promise<void> {
  const node = view.desired.nodes.find(({ host }) => host === on);
  // A node that is not Ready is skipped here, so that it does not stop the upgrade of the other nodes. The step that upgrades this node runs the checks later,
  // before it drains the node.
  if (node === undefined || liveNodeNamed(view, node.name)?.ready !== true || !canTry(view, hop)) return;
  // The checks are skipped, because they would test a containerd that the upgrade is about to replace.
  if (runsOtherContainerd(view, on)) return;
  ctx.note('trying kubeadm on the node');
  await runKubeadmUpgrade(ctx, view, on, { part: 'node-preflight', version: hop.to });
}

/**
 * Runs the preflight checks of `kubeadm upgrade apply` before the first control plane stops for a new version. They check the Corefile, the version of CoreDNS
 * and the version skew, and run a test Job. They must wait until the machines have been prepared for the upgrade, because the Job may need the new pause image
 * on any node.
 */
export async function tryKubeadmOnCluster(ctx: StepContext, view: View, on: HostId, hop: VersionChange): Promise<void> {
  if (!triesCluster(view, hop)) return;
  const ownDns = skipsDns(view);
  // kubeadm's check `ControlPlaneNodesReady` is ignored, because keelson's own safety rules decide whether the control planes are healthy enough.
  const ignored = ['ControlPlaneNodesReady', ...(ownDns ? ['CoreDNSUnsupportedPlugins', 'CoreDNSMigration'] : [])];
  ctx.note('running kubeadm’s preflight checks');
  const check = () => runKubeadmUpgrade(ctx, view, on, { part: 'apply-preflight', version: hop.to, ignored });
  await check().catch((error: unknown) => {
    // kubeadm's preflight check gives a test Job one minute to finish. If etcd has just restarted, controllers and kubelets can need longer than that to
    // recover. So the checks are repeated once after this timeout.
    if (!(error instanceof KeelsonError && JOB_IS_LATE.test(error.details.output ?? ''))) throw error;
    ctx.note('kubeadm’s test Job has not finished in time; trying once more', 'important');
    return check();
  });
}

function triesCluster(view: View, hop: VersionChange): boolean {
  const versions = joinedControlPlanes(view).flatMap(({ host }) => versionsOfManifests(view, host));
  return canTry(view, hop) && !versions.some((version) => hasReached(version, hop));
}

function canTry(view: View, { from, to }: VersionChange): boolean {
  const told = settingIn(liveCluster(view)?.kubeadmConfig ?? '', ['kubernetesVersion']);
  // kubeadm cannot read the configuration of a cluster that is more than one minor version behind.
  const canRead = typeof told === 'string' && parseVersion(told) !== null && minorOf(told) >= minorOf(to) - 1;
  return (
    canRead &&
    compareVersions(to, from) > 0 &&
    staticPodComponents.every((name) => unhealthyInstances(view, name).length === 0)
  );
}
