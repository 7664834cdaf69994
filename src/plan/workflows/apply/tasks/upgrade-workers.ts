import type { View } from '../../../../facts/types.ts';
import type { HostId } from '../../../../model/ids.ts';
import { compareVersions } from '../../../../model/version.ts';
import { isInMaintenance } from '../../../../state/nodes/cordoned.ts';
import { workersAtOnce } from '../../../../state/nodes/worker-budget.ts';
import { situationOf } from '../../../../state/situation.ts';
import { needsManualInstall } from '../../../../state/software/awaited-programs.ts';
import { hasReached, isDowngrade, kubeletVersion, type VersionChange } from '../../../../state/software/upgrade.ts';
import { isUnfinished, workersBehind, workersChangeOf } from '../../../../state/software/workers-behind.ts';
import { packagesUpgraded } from '../../../../steps/upgrade/next-packages.ts';
import { upgradePrepared } from '../../../../steps/upgrade/upgrade-prepared.ts';
import { upgradeRemoved } from '../../../../steps/upgrade/upgrade-removed.ts';
import { workerUpgraded } from '../../../../steps/upgrade/worker-upgraded.ts';
import type { AddStep, StepKey, StepKeys } from '../../../candidate.ts';
import { inBatches } from '../../batches.ts';
import { needsNewRuntime, upgradeRuntime } from './machines.ts';

/** Lists the upgrades of the workers that still run an older version. They come last, so that no other work waits for a drain. */
export function upgradeOutdatedWorkers(view: View, held: ReadonlySet<HostId>, after: StepKeys, add: AddStep): void {
  const hop = workersChangeOf(view, held);
  const { etcd, api } = situationOf(view);
  // No worker is upgraded while the API or etcd is unusable, or during a rebuild from a backup. A further plan follows in these cases, and repairs come first.
  if (hop === null || api !== 'answers' || etcd !== 'usable' || view.desired.cluster.seed !== null) return;
  const hosts = [...workersBehind(view).keys()].filter((on) => !held.has(on) && canChange(view, on, hop));
  const prepared = new Map(hosts.map((on) => [on, prepare(on, [hop], after, add)]));
  for (const [on, key] of upgradeWorkers(view, hop, prepared, after, add)) removeStaged(on, [key], add);
}

/**
 * Adds the steps that upgrade the workers to the plan. `prepared` maps each worker to the key of the step that prepares its upgrade. Returns the key of each
 * worker's last step.
 */
export function upgradeWorkers(
  view: View,
  hop: VersionChange,
  prepared: ReadonlyMap<HostId, StepKeys>,
  after: StepKeys,
  add: AddStep,
): ReadonlyMap<HostId, StepKey> {
  // A worker whose upgrade was interrupted comes first, so that no other worker is disturbed until this one works again.
  const rank = (on: HostId): number => (isUnfinished(view, on) || isInMaintenance(view, on) ? 0 : 1);
  const hosts = [...prepared.keys()].filter((on) => canChange(view, on, hop)).toSorted((a, b) => rank(a) - rank(b));
  const atOnce = workersAtOnce(view);
  // A faulty containerd must not reach all workers, but the disruption budget does not limit the steps that replace containerd. So the first `atOnce` workers
  // get the new containerd, and each further worker waits until an earlier one is upgraded. In a downgrade, containerd changes in the next plan.
  const renewed: StepKey[] = [];
  const addWorker = (on: HostId, before: StepKeys): StepKey => {
    const isRenewed = !isDowngrade(hop) && needsNewRuntime(view, on);
    const begin = [...(prepared.get(on) ?? []), ...before];
    const needs = isRenewed
      ? upgradeRuntime(view, on, begin.concat(renewed[renewed.length - atOnce] ?? []), add)
      : begin;
    const key = add(workerUpgraded, on, needs, 'a kubelet must not be newer than an API server', hop);
    if (isRenewed) renewed.push(key);
    return key;
  };
  const isDue = (on: HostId): boolean => !hasReached(kubeletVersion(view, on) ?? hop.from, hop);
  const upgraded = inBatches(view, { hosts, isDue, addWorker }, after, add);
  return new Map([...upgraded].map(([on, key]) => [on, installPackages(view, on, hop, key, add)]));
}

/**
 * Whether a worker can change to the target version now. It cannot while the user has yet to install that version's kubelet or kubeadm. Also, a downgrade of
 * the cluster never upgrades a worker, and an upgrade never downgrades one. For example, a worker at 1.36.1 stays there when the control planes go down from
 * 1.36.3 to 1.36.2.
 */
function canChange(view: View, on: HostId, hop: VersionChange): boolean {
  if (needsManualInstall(view, on, 'kubelet') || needsManualInstall(view, on, 'kubeadm')) return false;
  const present = view.desired.software.source === 'preinstalled' ? null : kubeletVersion(view, on);
  return present === null || compareVersions(present, hop.to) === 0 || !hasReached(present, hop);
}

/** Lists the steps that prepare a node for each version on the upgrade path (`hops`). */
export function prepare(on: HostId, hops: readonly VersionChange[], after: StepKeys, add: AddStep): StepKeys {
  const why = 'settings that the new components reject are found before anything is stopped';
  return hops.reduce((before, hop) => [add(upgradePrepared, on, before, why, hop)], after);
}

/**
 * Lists the step that installs a node's new packages, so that the package manager knows the new version. The step waits for the step with the key `upgraded`.
 * That earlier step switches the node to the new binaries without installing packages. Returns the new step's key, or `upgraded` if the cluster does not use
 * packages.
 */
export function installPackages(view: View, on: HostId, hop: VersionChange, upgraded: StepKey, add: AddStep): StepKey {
  if (view.desired.software.source !== 'packages') return upgraded;
  return add(packagesUpgraded, on, [upgraded], 'the machine already runs their binaries by then', hop);
}

export function removeStaged(on: HostId, after: StepKeys, add: AddStep): void {
  add(upgradeRemoved, on, after, 'the disk may need the space');
}
