import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { factIfKnown } from '../fact.ts';
import { isKnownMachine } from '../nodes/known-machine.ts';

/** Whether the client certificate that a node's kubelet.conf names is missing or empty, although the node has finished its join. */
export function lacksKubeletCertificate(view: View, host: HostId): boolean {
  const node = factIfKnown(view.facts, host, 'node');
  if (node === undefined || node === null) return false;
  const { kubeletCertificateLost, kubeletConfigured, kubeconfigs, kubeadmPids } = node;
  // A control plane may have lost kubelet.conf too. A worker then joins again, which the only control plane cannot.
  const lacksBoth = !node.kubeletCertificate && !kubeconfigs.has('kubelet') && node.manifests.has('kube-apiserver');
  if (!(kubeletCertificateLost || lacksBoth) || !kubeletConfigured) return false;
  return kubeadmPids.length === 0 && !kubeconfigs.has('bootstrap-kubelet');
}

/** Whether a machine that is known to be this cluster's lacks that certificate. */
export function hasLostKubeletCertificate(view: View, host: HostId): boolean {
  return lacksKubeletCertificate(view, host) && isKnownMachine(view, host);
}
