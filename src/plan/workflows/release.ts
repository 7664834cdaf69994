import { paths } from '../../desired/paths.ts';
import { appliedInventory } from '../../facts/inventory.ts';
import type { View } from '../../facts/types.ts';
import { OPERATOR } from '../../model/ids.ts';
import { isReleased, movedComponents } from '../../state/adoption/release.ts';
import { careOrder } from '../../state/etcd/quorum.ts';
import { factOf } from '../../state/fact.ts';
import { isMarked } from '../../state/owner.ts';
import { kubeletService } from '../../steps/etcd/kubelet-service.ts';
import { controlPlaneComponent } from '../../steps/kubernetes/control-plane/control-plane-component.ts';
import { kubeadmConfigSettings } from '../../steps/kubernetes/kubeadm/kubeadm-config-settings.ts';
import { etcdKeysRemoved, releaseRecorded } from '../../steps/release/cluster-released.ts';
import { machineReleased } from '../../steps/release/machine-released.ts';
import { vaultRetire } from '../../steps/vault/vault-retire.ts';
import { type AddStep, type Candidate, candidateList, type StepKeys } from '../candidate.ts';
import { writeComponentFiles } from './apply/tasks/component-files.ts';

/**
 * Lists the steps of `keelson release`, which hands the cluster back to kubeadm.
 * For this command, the desired state has the files at kubeadm's own paths, so the ordinary steps of `apply` move them there. All restarts happen before the
 * vault records the cluster as released. If a restart breaks a component, only `apply` can repair it, and `apply` needs a cluster that keelson still manages.
 */
export function releaseCandidates(view: View): readonly Candidate[] {
  const { found, add } = candidateList();
  const hosts = view.desired.machines.map(({ id }) => id);
  if (view.desired.cluster.uid === null) return [];
  const moved = isReleased(view) ? [] : moveFiles(view, add);
  const recorded = add(releaseRecorded, OPERATOR, moved, 'nothing that runs needs keelson any more');
  const left = hosts.map((on) => add(machineReleased, on, [recorded], 'kubeadm takes over'));
  // If the inventory is missing, an earlier run was interrupted during `vaultRetire`. That run has already deleted keelson's keys from etcd. The deletion is
  // not repeated, because the vault may no longer have etcd's CA.
  if (appliedInventory(view) !== undefined)
    left.push(add(etcdKeysRemoved, OPERATOR, [...left], 'no timer writes them any more'));
  add(vaultRetire, OPERATOR, left, 'older backups may need its keys', { hosts: hosts.join(',') });
  return found;
}

function moveFiles(view: View, add: AddStep): StepKeys {
  const controlPlanes = [...view.desired.controlPlanes.keys()];
  const why = 'keelson’s directories are removed';
  const placed = controlPlanes.flatMap((on) => writeComponentFiles(view, on, [], add));
  let last =
    controlPlanes.length === 0 ? [] : [add(kubeadmConfigSettings, OPERATOR, placed, 'kubeadm upgrade reads it')];
  for (const on of controlPlanes)
    for (const component of movedComponents(view)) last = [add(controlPlaneComponent, on, last, why, { component })];
  for (const { host } of careOrder(view))
    if (isMarked(factOf(view, host, 'files'), paths.kubeletDropIn)) last = [add(kubeletService, host, last, why)];
  return last;
}
