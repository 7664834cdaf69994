import { servedChain } from '../../../desired/company-ca.ts';
import { componentKubeconfigs } from '../../../desired/components.ts';
import type { View } from '../../../facts/types.ts';
import type { HostId } from '../../../model/ids.ts';
import type { World } from '../../../ports/world.ts';
import { issueCertificates } from '../control-plane/api-server-certificate.ts';
import { shortValidity } from '../control-plane/company-ca.ts';
import { makeKubeconfigs } from '../control-plane/control-plane-kubeconfigs.ts';

/** Issues the certificates that kubeadm would make without a chain, or valid for longer than their CA. kubeadm keeps those that exist. */
export async function issueAhead(world: World, view: View, on: HostId, of: 'init' | 'join'): Promise<void> {
  const { desired } = view;
  const endsFirst = shortValidity(world, desired, 'kubernetes-ca') !== null;
  await issueCertificates(world, view, on, [
    ...(endsFirst || servedChain(desired) !== '' ? ['apiserver'] : []),
    ...(endsFirst ? ['apiserver-kubelet-client'] : []),
    ...(shortValidity(world, desired, 'front-proxy-ca') === null ? [] : ['front-proxy-client']),
  ]);
  const missing = [...componentKubeconfigs, ...(of === 'init' ? ['super-admin'] : [])];
  if (endsFirst) await makeKubeconfigs(world, view, on, { missing, replaced: [] });
}
