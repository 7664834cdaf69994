import { ETCD_SERVICE, installerPaths, rootDirectories } from '../desired/installers.ts';
import { paths } from '../desired/paths.ts';
import { inventoryIn } from '../facts/inventory.ts';
import type { View } from '../facts/types.ts';
import type { FileFact } from '../model/file.ts';
import type { HostId } from '../model/ids.ts';
import { isAdopted, unitOn } from './adopted.ts';

// These functions say what is left of an installer's layout on a machine of an adopted cluster. An unknown fact shows nothing.

function fileOn(view: View, on: HostId, path: string): FileFact | undefined {
  const files = view.facts.hosts.get(on)?.files;
  return isAdopted(view) && files?.is === 'known' ? (files.value.at.get(path) ?? { is: 'absent' }) : undefined;
}

/** Whether a run has begun to convert the machine's etcd, and has not seen a healthy static pod yet. */
export function isConverting(view: View, on: HostId): boolean {
  return fileOn(view, on, installerPaths.converting)?.is === 'file';
}

/** Whether the machine's etcd member is a systemd service, or may have to become one again. */
export function isService(view: View, on: HostId): boolean {
  const { hosts, leaving } = view.desired;
  if (!hosts.has(on) && !leaving.some(({ member }) => member?.host === on)) return false;
  // A service on a machine that has yet to join is somebody else's.
  const isAdoptedMachine = inventoryIn(view)?.hosts.some(({ name }) => name === on) ?? true;
  // A distribution's package may have left a unit that nothing starts.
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

/** Whether keelson cannot write to kubeadm's directories on the machine yet. */
export function hasInstallersDirectories(view: View, on: HostId): boolean {
  return hasLinkedPki(view, on) || othersDirectories(view, on).length > 0;
}

/** Whether all other work of `apply` waits for a conversion. A rotation never waits, because each of its plans has to complete a pass. */
export function needsConversion(view: View): boolean {
  const { machines, rotation, keyRotation, encryption } = view.desired;
  if ((rotation ?? keyRotation ?? encryption?.rotation) !== undefined) return false;
  return machines.some(({ id }) => isService(view, id) || hasInstallersDirectories(view, id));
}
