import { DNS } from '../../facts/kube-dns.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { makeDirectory } from '../../ports/commands/files.ts';
import type { World } from '../../ports/world.ts';
import { DNS_PATCH_FILE, dnsUpgradePatch } from '../../render/dns.ts';
import { clusterOf } from '../../state/cluster-view.ts';
import { must } from '../lib/must.ts';
import { folderOf } from './new-manifests.ts';

/**
 * Writes the present settings of CoreDNS as a patch for `kubeadm upgrade`, and returns the patch's folder; null when there are no settings to keep. kubeadm
 * applies the patch before it writes the Deployment, so no interruption can lose the settings, and no pod starts without them.
 */
export async function keepDnsSettings(world: World, view: View, on: HostId, version: string): Promise<string | null> {
  const got = await world.kube.get({ on: clusterOf(view)?.through ?? on, signal: world.signal }, DNS);
  if (got.is === 'absent') return null;
  if (got.is !== 'ok')
    throw new KeelsonError('kube.refused', `the API server does not return the settings of CoreDNS: ${got.message}`);
  const content = dnsUpgradePatch(got.object);
  if (content === null) return null;
  const folder = `${folderOf(version)}/patches`;
  await must(world, makeDirectory(folder, '700'));
  await world.host.putFiles([{ path: `${folder}/${DNS_PATCH_FILE}`, mode: '600', content }], world.signal);
  return folder;
}
