import { API_SERVER_PORT, controlPlaneEndpoint } from '../../../desired/kubeadm-cluster.ts';
import { paths } from '../../../desired/paths.ts';
import type { View } from '../../../facts/types.ts';
import type { FileSpec } from '../../../model/file.ts';
import type { HostId } from '../../../model/ids.ts';
import { urlHost } from '../../../model/ip.ts';
import { kubeletKubeconfig } from '../../../render/kubelet-kubeconfig.ts';
import { isAdopted } from '../../../state/adoption/adopted.ts';
import { kubeletServerOn } from '../../../state/adoption/holds.ts';
import { wasEverComplete } from '../../../state/cluster-complete.ts';
import { desiredNode, liveNodeNamed } from '../../../state/cluster-view.ts';
import { factOf, fileExists } from '../../../state/fact.ts';
import { hasLostKubeletCertificate } from '../../../state/keys/lost-kubelet-certificate.ts';
import { isKnownMachine } from '../../../state/nodes/known-machine.ts';
import { hasKubeletKubeconfig } from '../../../state/nodes/lost-kubelet-files.ts';
import { verdictFor } from '../../lib/compare.ts';
import { defineStep } from '../../lib/types.ts';
import { putBack, putBackChange } from './damaged-files.ts';

const PATH = paths.kubeletKubeconfig;

/**
 * Recreates a node's kubelet.conf that is missing, empty or damaged. kubeadm could recreate it only with another join, and refuses that join while the node is Ready. keelson can write
 * the file itself, because the kubelet's certificate is stored in a separate file, and kubelet.conf only refers to it. A worker also gets a lost ca.crt back.
 */
export const nodeKubeconfig = defineStep({
  kind: 'node-kubeconfig',
  risk: 'safe',
  attempts: 2,
  title: (_params, on) => `give the kubelet of ${on} its kubeconfig back`,
  reads: (_params, on) => [{ on, fact: 'node' }, { on, fact: 'files' }, 'kube', 'vault'],
  judge: (_params, view, on) => {
    const verdict = verdictFor(lostFiles(view, on).map((file) => putBackChange(view, on, file)));
    const isCaAlone = verdict.is === 'needed' && !kubeconfigLost(view, on);
    return isCaAlone ? { ...verdict, title: `give the kubelet of ${on} the cluster’s CA back` } : verdict;
  },
  apply: async (_params, ctx, view, on) => {
    await putBack(ctx, view, on, lostFiles(view, on));
  },
});

function lostFiles(view: View, on: HostId): readonly FileSpec[] {
  const ca = { path: paths.kubernetesCa, content: view.desired.clusterKeys.get('kubernetes-ca') ?? '', mode: '644' };
  return [...(kubeconfigLost(view, on) ? [kubeconfigOf(view, on)] : []), ...(caLost(view, on, ca.content) ? [ca] : [])];
}

/** Whether a worker lacks ca.crt, although its kubelet.conf trusts these CAs. An adopted worker may keep the file elsewhere. */
function caLost(view: View, on: HostId, cas: string): boolean {
  if (view.desired.controlPlanes.has(on) || isAdopted(view) || !wasEverComplete(view)) return false;
  const state = factOf(view, on, 'node');
  if (state === null || state.kubeadmPids.length > 0 || state.kubeconfigAuthorities?.get('kubelet') !== cas)
    return false;
  return !fileExists(factOf(view, on, 'files'), paths.kubernetesCa);
}

/**
 * Whether the kubelet's kubeconfig is to be put back: the kubelet has a certificate or gets one, and the node exists in the cluster, or did at the last apply.
 */
export function kubeconfigLost(view: View, on: HostId): boolean {
  const state = factOf(view, on, 'node');
  if (state === null || !wasEverComplete(view) || !state.kubeletConfigured || state.kubeadmPids.length > 0)
    return false;
  if (hasKubeletKubeconfig(state) || state.kubeconfigs.has('bootstrap-kubelet')) return false;
  const isNode = liveNodeNamed(view, desiredNode(view, on).name) !== undefined || isKnownMachine(view, on);
  return state.kubeletCertificate ? isNode : hasLostKubeletCertificate(view, on);
}

/** Returns a node's kubelet.conf. */
export function kubeconfigOf(view: View, on: HostId): FileSpec {
  const { config, clusterKeys } = view.desired;
  const { name, address, role } = desiredNode(view, on);
  const port = config.spec.controlPlane?.apiServerPort ?? API_SERVER_PORT;
  // The kubelet of a control plane uses the API server of its own machine, as in kubeadm's own kubelet.conf.
  const usual = role === 'control-plane' ? `${urlHost(address)}:${port}` : controlPlaneEndpoint(config);
  // A kubelet of an adopted cluster keeps its server, which may be a load balancer on the node.
  const server = kubeletServerOn(view, on) ?? usual;
  const content = kubeletKubeconfig({ nodeName: name, server, ca: clusterKeys.get('kubernetes-ca') ?? '' });
  return { path: PATH, content, mode: '600' };
}
