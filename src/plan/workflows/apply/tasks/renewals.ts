import type { Node } from '../../../../desired/nodes.ts';
import type { View } from '../../../../facts/types.ts';
import type { HostId } from '../../../../model/ids.ts';
import { etcdCertificates } from '../../../../steps/etcd/etcd-certificates.ts';
import { kubeletCertificate } from '../../../../steps/kubernetes/kubelet/kubelet-certificate.ts';
import { nodeKubeconfig } from '../../../../steps/kubernetes/kubelet/node-kubeconfig.ts';
import type { AddStep, StepKeys } from '../../../candidate.ts';
import { keyPlacement } from '../phases/prepare-hosts.ts';
import { controlPlaneMaintenance } from './control-plane-maintenance.ts';
import { putBackKubeletFiles } from './machines.ts';

interface Renewals {
  /** The keys of the steps that put the control planes' missing and expired certificates in place. */
  readonly issued: StepKeys;
  /** Adds the steps that renew the certificates of these etcd members, and then the kubeconfigs. They run one at a time. */
  readonly renew: (members: readonly HostId[], after: StepKeys) => StepKeys;
}

/** Lists the renewals for plans that leave the control planes' manifests as they are. */
export function renewals(view: View, controlPlanes: readonly Node[], after: StepKeys, add: AddStep): Renewals {
  const place = keyPlacement(view, [], () => [], add);
  const maintenance = controlPlaneMaintenance(view, controlPlanes, place, add);
  const issued = maintenance.issue(after);
  const why = 'a kubelet needs it to start';
  const kubelets = controlPlanes.map(({ host }) =>
    add(kubeletCertificate, host, putBackKubeletFiles(view, host, [add(nodeKubeconfig, host, issued, why)], add), why),
  );
  return {
    issued: [...issued, ...kubelets],
    renew: (members, begin) =>
      maintenance.renew(
        members.reduce((last, on) => [add(etcdCertificates, on, last, 'renewals must not wait')], begin),
      ),
  };
}
