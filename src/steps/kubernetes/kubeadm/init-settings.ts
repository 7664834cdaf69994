import { nodeKubeletSettings } from '../../../desired/hardening.ts';
import { API_SERVER_PORT, kubeadmClusterOf } from '../../../desired/kubeadm-cluster.ts';
import type { View } from '../../../facts/types.ts';
import type { HostId } from '../../../model/ids.ts';
import type { KubeadmInit } from '../../../render/kubeadm-cluster.ts';
import { desiredNode } from '../../../state/cluster-view.ts';
import { factOf } from '../../../state/fact.ts';

/** Returns the settings that `kubeadm init` and the dry runs of its phases share. */
export function initSettings(view: View, on: HostId): Omit<KubeadmInit, 'node'> {
  const { config } = view.desired;
  const { spec } = config;
  const runtime = factOf(view, on, 'runtime');
  return {
    advertiseAddress: desiredNode(view, on).address,
    bindPort: spec.controlPlane?.apiServerPort ?? API_SERVER_PORT,
    cluster: kubeadmClusterOf(config, view.desired),
    cgroupDriver: spec.runtime.cgroupDriver ?? (runtime.is === 'containerd' ? runtime.cgroupDriver : 'systemd'),
    kubelet: nodeKubeletSettings(config),
    kubeProxy: spec.kubeProxy,
  };
}
