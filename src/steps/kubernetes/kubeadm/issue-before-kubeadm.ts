import { certificatesFor } from '../../../desired/certificates.ts';
import { servedChain } from '../../../desired/company-ca.ts';
import { componentKubeconfigs } from '../../../desired/components.ts';
import type { View } from '../../../facts/types.ts';
import type { HostId } from '../../../model/ids.ts';
import { certificatesIn } from '../../../model/trusted.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { settingIn } from '../../../render/cluster-configuration.ts';
import { liveCluster } from '../../../state/cluster-view.ts';
import { factOf, fileExists } from '../../../state/fact.ts';
import { hostOf } from '../../../state/keys/certificates.ts';
import { etcdCertificates } from '../../etcd/etcd-certificates.ts';
import { issueCertificates } from '../control-plane/api-server-certificate.ts';
import { shortValidity, validityUnder } from '../control-plane/company-ca.ts';
import { makeKubeconfigs } from '../control-plane/control-plane-kubeconfigs.ts';

/** Issues the certificates that kubeadm would make without a chain, or valid for longer than their CA. kubeadm keeps those that exist. */
export async function issueBeforeKubeadm(ctx: StepContext, view: View, on: HostId, of: 'init' | 'join'): Promise<void> {
  const { desired } = view;
  const endsFirst = shortValidity(ctx, desired, 'kubernetes-ca') !== null;
  await issueCertificates(ctx, view, on, [
    ...(endsFirst || servedChain(desired) !== '' ? ['apiserver'] : []),
    ...(endsFirst ? ['apiserver-kubelet-client'] : []),
    ...(shortValidity(ctx, desired, 'front-proxy-ca') === null ? [] : ['front-proxy-client']),
  ]);
  const missing = [...componentKubeconfigs, ...(of === 'init' ? ['super-admin'] : [])];
  if (endsFirst) await makeKubeconfigs(ctx, view, on, { missing, replaced: [] });
  // Before `kubeadm init`, the bootstrap of etcd has issued these.
  if (of === 'join' && wouldOutliveEtcdCa(ctx, view, on) && hasKubeadmsNames(view, on))
    await etcdCertificates.bind({}, on).apply(ctx, view);
}

/** Whether kubeadm would issue a certificate for a stacked member that is valid for longer than etcd's CA. */
function wouldOutliveEtcdCa(ctx: StepContext, view: View, on: HostId): boolean {
  const { desired } = view;
  // During a rotation, the first of the two CAs signs.
  const [ca] = certificatesIn(desired.caCertificate ?? '');
  if (desired.config.spec.etcd.topology !== 'stacked' || ca === undefined) return false;
  const leaves = desired.hosts.get(on)?.certificates ?? [];
  return (
    validityUnder(ctx, desired, ca) !== null &&
    leaves.some(({ certPath }) => !fileExists(factOf(view, on, 'files'), certPath))
  );
}

/**
 * Whether keelson's certificates for this member have all SANs in kubeadm's ConfigMap. `kubeadm join` refuses an existing certificate that lacks one. The
 * ConfigMap of an adopted cluster may list more than cluster.yaml, such as the first control plane's address.
 */
function hasKubeadmsNames(view: View, on: HostId): boolean {
  const listed = (field: string): string[] =>
    [settingIn(liveCluster(view)?.kubeadmConfig ?? '', ['etcd', 'local', field]) ?? []].flat().map(String);
  const { member, certificates } = hostOf(view, on);
  const own = new Map(certificates.map(({ name, dns, ips }) => [name, [...dns, ...ips]]));
  return certificatesFor(member, { server: listed('serverCertSANs'), peer: listed('peerCertSANs') }).every(
    ({ name, dns, ips }) => [...dns, ...ips].every((san) => own.get(name)?.includes(san)),
  );
}
