import { ETCD_SERVICE, installerPaths, rootDirectories } from '../../desired/installers.ts';
import { paths } from '../../desired/paths.ts';
import { appliedInventory } from '../../facts/inventory.ts';
import type { View } from '../../facts/types.ts';
import type { FileFact } from '../../model/file.ts';
import type { HostId } from '../../model/ids.ts';
import { isBootstrapped } from '../../ports/vault.ts';
import { liveCluster } from '../cluster-view.ts';
import { factIfKnown } from '../fact.ts';
import { isAdopted, unitOn } from './adopted.ts';
import { convertedKubelet, isKubeletToConvert } from './adopted-kubelet.ts';
import { replacedSources, uncopiedPrograms } from './adopted-software.ts';

// These functions detect what an installer such as Kubespray has left on a machine of an adopted cluster. If a fact about the machine is unknown, they treat it
// as no sign of the installer.

function fileOn(view: View, on: HostId, path: string): FileFact | undefined {
  const files = factIfKnown(view.facts, on, 'files');
  return isAdopted(view) && files !== undefined ? (files.at.get(path) ?? { is: 'absent' }) : undefined;
}

/** Whether the machine's etcd is being converted from a systemd service to a static pod. This stays true until keelson has seen the static pod healthy. */
export function isConverting(view: View, on: HostId): boolean {
  return fileOn(view, on, installerPaths.converting)?.is === 'file';
}

/**
 * Whether the machine's etcd member is a systemd service. Also true during its conversion to a static pod, because a failed conversion returns to the service.
 */
export function isEtcdSystemdUnit(view: View, on: HostId): boolean {
  const { hosts, leaving } = view.desired;
  if (!hosts.has(on) && !leaving.some(({ member }) => member?.host === on)) return false;
  // If the machine has not joined the cluster yet, an etcd service on it is not one of the cluster's members.
  const isAdoptedMachine = appliedInventory(view)?.hosts.some(({ name }) => name === on) ?? true;
  // The unit counts only if it is enabled or running. A distribution's etcd package may have left an unused unit behind.
  const { enabled = false, active = '' } = unitOn(view, on, ETCD_SERVICE) ?? {};
  const hasUnit = isAdoptedMachine && (enabled || ['active', 'activating'].includes(active));
  return isConverting(view, on) || (hasUnit && fileOn(view, on, paths.manifest)?.is === 'absent');
}

/** Whether kubeadm's directory of certificates is only a link to Kubespray's. */
export function hasLinkedPki(view: View, on: HostId): boolean {
  const is = (path: string) => fileOn(view, on, path)?.is;
  return is(paths.pkiDirectory) === 'symlink' && is(installerPaths.ssl) === 'directory';
}

/** Returns kubeadm's directories that belong to another user than root. */
export function othersDirectories(view: View, on: HostId): readonly string[] {
  return rootDirectories.filter((path) => {
    const fact = fileOn(view, on, path);
    return fact?.is === 'directory' && fact.owner !== 'root';
  });
}

/** Whether keelson cannot write to kubeadm's directories yet, because `pki` is a link to Kubespray's directory or a directory is not owned by root. */
export function hasInstallersDirectories(view: View, on: HostId): boolean {
  return hasLinkedPki(view, on) || othersDirectories(view, on).length > 0;
}

/**
 * Whether `apply` must first convert an adopted machine to kubeadm's layout, for example from an etcd systemd service to a static pod. All other work waits for
 * that. Always false during a CA or key rotation, because each plan must then complete one pass of the rotation.
 */
export function needsConversion(view: View): boolean {
  if (!isAdopted(view) || isRotating(view)) return false;
  return view.desired.machines.some(
    ({ id }) =>
      isEtcdSystemdUnit(view, id) ||
      hasInstallersDirectories(view, id) ||
      convertsSoftware(view, id) ||
      convertsKubelet(view, id),
  );
}

function isRotating({ desired: { rotation, keyRotation, encryption } }: View): boolean {
  return (rotation ?? keyRotation ?? encryption?.rotation) !== undefined;
}

/** Whether kubelets and software may be converted now. Repairs, restores and renewals do not need that, so they come first. */
function isCalm(view: View): boolean {
  const { machines, renewal, cluster } = view.desired;
  if (isRotating(view) || renewal !== undefined || !isBootstrapped(cluster.phase) || liveCluster(view) === null)
    return false;
  return machines.every(({ id, role }) => role === 'worker' || view.facts.hosts.get(id)?.files.is === 'known');
}

/** Whether `apply` sets aside the machine's package source, or copies of its binaries. */
export function convertsSoftware(view: View, on: HostId): boolean {
  return replacedSources(view, on).length + uncopiedPrograms(view, on).length > 0 && isCalm(view);
}

/** Whether `apply` moves the flags and settings of the machine's kubelet into kubeadm's files. */
export function convertsKubelet(view: View, on: HostId): boolean {
  return isKubeletToConvert(view, on) && convertedKubelet(view, on) !== null && isCalm(view);
}
