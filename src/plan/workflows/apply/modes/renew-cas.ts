import type { View } from '../../../../facts/types.ts';
import { OPERATOR } from '../../../../model/ids.ts';
import { dueCas, nodesWithEarlierCas, renewsEtcdCa } from '../../../../state/keys/ca-renewal.ts';
import { rotationWorkLeft } from '../../../../state/keys/rotation.ts';
import { kubeletCertificate } from '../../../../steps/kubernetes/kubelet/kubelet-certificate.ts';
import { caCertificates } from '../../../../steps/rotation/ca-certificates.ts';
import { casRenewed } from '../../../../steps/rotation/cas-renewed.ts';
import { kubeletKeys } from '../../../../steps/rotation/kubelet-keys.ts';
import { rotationEnded } from '../../../../steps/rotation/rotation-ended.ts';
import type { StepKeys } from '../../../candidate.ts';
import type { ModeInput } from '../modes.ts';

export function isRenewingCas(view: View): boolean {
  return dueCas(view).length > 0 || nodesWithEarlierCas(view).length > 0 || hasEtcdRenewed(view);
}

function hasEtcdRenewed(view: View): boolean {
  return renewsEtcdCa(view) && rotationWorkLeft(view).length === 0;
}

/**
 * Lists the steps that give CAs new certificates for the same keys: in the vault, and in the next plan on the nodes. They need neither etcd nor an API server.
 * The other modes then renew the leaves, restart etcd and the control plane, and update the cluster's objects.
 */
export function renewCas({ view, after, add }: ModeInput): void {
  if (dueCas(view).length > 0) {
    add(casRenewed, OPERATOR, after, 'nothing can be issued without them');
    return;
  }
  const { members, controlPlanes } = view.desired;
  let last: StepKeys = after;
  for (const on of nodesWithEarlierCas(view)) {
    const placed = add(caCertificates, on, last, 'the earlier certificate may refuse the API servers');
    const issued = add(kubeletCertificate, on, [placed], 'a kubelet does not start with an expired certificate');
    const restarted = add(kubeletKeys, on, [issued], 'it reads the CA only when it starts');
    // No machine waits for a worker.
    if (controlPlanes.has(on)) last = [restarted];
  }
  if (!hasEtcdRenewed(view)) return;
  const hosts = [...new Set([...members.map(({ host }) => host), ...controlPlanes.keys()])];
  add(rotationEnded, OPERATOR, after, 'all members have the new certificate', { hosts: hosts.join(',') });
}
