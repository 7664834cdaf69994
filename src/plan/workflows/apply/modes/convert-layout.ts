import type { HostId } from '../../../../model/ids.ts';
import {
  convertsKubelet,
  convertsSoftware,
  isConverting,
  isEtcdSystemdUnit,
} from '../../../../state/adoption/conversion.ts';
import { careOrder } from '../../../../state/etcd/quorum.ts';
import { directoriesConverted } from '../../../../steps/conversion/directories-converted.ts';
import { etcdConverted } from '../../../../steps/conversion/etcd-converted.ts';
import { kubeletConverted } from '../../../../steps/conversion/kubelet-converted.ts';
import { softwareConverted } from '../../../../steps/conversion/software-converted.ts';
import { etcdCertificates } from '../../../../steps/etcd/etcd-certificates.ts';
import { kubeletService } from '../../../../steps/etcd/kubelet-service.ts';
import type { ModeInput } from '../modes.ts';
import { installSoftware } from '../tasks/machines.ts';

/**
 * Lists the steps that convert a cluster from Kubespray or KubeKey to kubeadm's layout, with kubeadm's directories and kubelet files, and etcd as static pods.
 * These steps must run first, because all other steps expect that layout. The API servers and kubeadm's ConfigMap are updated only in the next plan.
 */
export function convertLayout({ view, after, add }: ModeInput): void {
  const { machines, controlPlanes } = view.desired;
  const owned = machines.flatMap(({ id }) => [
    add(directoriesConverted, id, after, 'only root may replace keys and manifests'),
    ...(convertsSoftware(view, id) ? [add(softwareConverted, id, after, 'keelson installs it from now on')] : []),
  ]);
  const services = careOrder(view).flatMap(({ host }) => (isEtcdSystemdUnit(view, host) ? [host] : []));
  // All members are prepared for their static pods before the first etcd service is stopped.
  let last = services.flatMap((on) => [
    add(etcdCertificates, on, owned, 'the static pod reads them at kubeadm’s paths'),
    ...(controlPlanes.has(on)
      ? []
      : [add(kubeletService, on, installSoftware(view, on, owned, add), 'it runs the pod')]),
  ]);
  const rank = (on: HostId): number => (isConverting(view, on) ? 0 : 1);
  for (const on of services.toSorted((a, b) => rank(a) - rank(b)))
    last = [add(etcdConverted, on, last, 'keelson manages etcd only as a static pod')];
  // Workers come first, because a kubelet that fails there does less harm.
  const kubelets = view.desired.nodes.flatMap(({ host }) => (convertsKubelet(view, host) ? host : []));
  for (const on of kubelets.toSorted((a, b) => Number(controlPlanes.has(a)) - Number(controlPlanes.has(b))))
    last = [
      add(kubeletConverted, on, last.length > 0 ? last : owned, 'upgrades and spec.kubelet change only these files'),
    ];
}
