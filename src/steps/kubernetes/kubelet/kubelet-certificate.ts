import { goDurationSeconds } from '../../../config/fields/duration.ts';
import { KUBELET } from '../../../desired/units.ts';
import type { View } from '../../../facts/types.ts';
import type { HostId } from '../../../model/ids.ts';
import { tryParseCertificate } from '../../../model/x509.ts';
import { useKubeletCertificate } from '../../../ports/commands/kubeadm/kubeadm.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { wasEverComplete } from '../../../state/cluster-complete.ts';
import { desiredNode } from '../../../state/cluster-view.ts';
import { factOf } from '../../../state/fact.ts';
import { readAt } from '../../../state/keys/certificates.ts';
import { hasLostKubeletCertificate } from '../../../state/keys/lost-kubelet-certificate.ts';
import { restartReplacesPods } from '../../../state/nodes/pod-cgroup.ts';
import { restartRisk, verdictFor } from '../../lib/compare.ts';
import { runOrThrow } from '../../lib/run-or-throw.ts';
import { defineStep } from '../../lib/types.ts';
import { runningConfig } from './node-kubelet.ts';
import { restartKubelet } from './restart-kubelet.ts';

/**
 * Issues a new client certificate for a kubelet whose certificate is lost or has expired. It expires when the machine was off for too long, or when nobody
 * signed the kubelet's renewal request. Such a kubelet exits at each start, so a control plane starts no pods after a reboot. The step needs no API server,
 * because the CA's key is in the vault.
 */
export const kubeletCertificate = defineStep({
  kind: 'kubelet-certificate',
  traits: { putsBack: true },
  risk: 'safe',
  attempts: 2,
  settleMs: 60_000,
  title: (_params, on) => `issue the certificate of ${on}’s kubelet again`,
  reads: (_params, on) => [{ on, fact: 'files' }, { on, fact: 'units' }, { on, fact: 'node' }, 'vault'],
  judge: (_params, view, on) => {
    const fault = certificateFault(view, on);
    if (fault === null) return { is: 'satisfied' };
    const changes = [{ summary: `issue a client certificate for the kubelet: its own ${fault}` }];
    if (!runs(view, on)) return verdictFor(changes);
    const replaces = restartReplacesPods(view, on, runningConfig(view, on));
    changes.push({ summary: `restart ${KUBELET}${replaces ? ', which replaces the containers of its pods' : ''}` });
    return verdictFor(changes, replaces ? restartRisk(view, on) : 'safe');
  },
  apply: async (_params, ctx, view, on) => {
    await issueKubeletCertificate(ctx, view, on);
    // If the kubelet does not run, another step starts it.
    if (runs(view, on)) await restartKubelet(ctx, view, on, runningConfig(view, on));
  },
});

/** Gives a kubelet a client certificate from the Kubernetes CA that currently signs. The kubelet uses it from its next start on. */
export async function issueKubeletCertificate(ctx: StepContext, view: View, on: HostId): Promise<void> {
  const { algorithm, leafValidity } = view.desired.config.spec.pki;
  const ca = await ctx.vault.clusterKey('kubernetes-ca');
  const leaf = await ctx.pki.issue(
    {
      commonName: `system:node:${desiredNode(view, on).name}`,
      organizations: ['system:nodes'],
      ekus: ['clientAuth'],
      dns: [],
      ips: [],
      algorithm,
      validitySeconds: goDurationSeconds(leafValidity),
    },
    { certificate: ca.public, key: ca.key },
  );
  // The file name contains a timestamp, like the names that the kubelet gives to its own certificates.
  const stamp = ctx.clock.now().toISOString().slice(0, 19).replaceAll(/[T:]/g, '-');
  const path = `/var/lib/kubelet/pki/kubelet-client-${stamp}.pem`;
  await ctx.host.putFiles([{ path, content: leaf.key.after(leaf.certificate), mode: '600' }], ctx.signal);
  await runOrThrow(ctx, useKubeletCertificate(path));
}

function runs(view: View, on: HostId): boolean {
  return factOf(view, on, 'units').get(KUBELET)?.active === 'active';
}

/** Returns what is wrong with the certificate of a node's kubelet; null while the certificate is valid, or when kubeadm has not created the node yet. */
export function certificateFault(view: View, on: HostId): string | null {
  const node = factOf(view, on, 'node');
  if (node === null || !wasEverComplete(view) || !node.kubeletConfigured || node.kubeadmPids.length > 0) return null;
  if (hasLostKubeletCertificate(view, on)) return 'is missing';
  const certificate = tryParseCertificate(node.kubeconfigCertificates.get('kubelet') ?? '');
  return certificate !== null && Date.parse(certificate.notAfter) <= readAt(view, on)
    ? `expired at ${certificate.notAfter}`
    : null;
}
