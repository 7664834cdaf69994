import { API_SERVER_CERTIFICATE } from '../../../desired/node-certificates.ts';
import { paths } from '../../../desired/paths.ts';
import type { View } from '../../../facts/types.ts';
import { refusal } from '../../../model/finding.ts';
import type { HostId } from '../../../model/ids.ts';
import { tryParseCertificate } from '../../../model/x509.ts';
import { kubeadmBegan, wasEverComplete } from '../../../state/cluster-complete.ts';
import { isControlPlane } from '../../../state/control-plane/control-plane.ts';
import { holdsData } from '../../../state/etcd/new-member.ts';
import { readAt } from '../../../state/keys/certificates.ts';
import { isKnownMachine } from '../../../state/nodes/known-machine.ts';
import { trustsOurs } from '../../../state/nodes/node-remains.ts';
import type { PlanRefusal } from '../types.ts';

/**
 * Refuses a plan if an unfinished `kubeadm init` or `join` has left certificates that are now expired. kubeadm keeps the certificates that it finds, so each
 * run would wait for an API server whose certificate no client accepts.
 */
export const expiredKubeadmCertificates: PlanRefusal = (view) =>
  [...view.desired.controlPlanes.keys()].flatMap((host, place) => {
    const end = expiryOn(view, host);
    if (end === null || isKnownMachine(view, host)) return [];
    // If kubeadm has finished on a control plane, other steps renew its certificates, so no refusal is needed. The exception is the first control plane of a
    // new cluster: there, the plan runs `kubeadm init` before the renewal.
    if (isControlPlane(view, host) && (wasEverComplete(view) || place > 0)) return [];
    const message = `kubeadm has yet to finish on ${host}, and would keep the certificates there, which expired at ${end}`;
    return [{ ...refusal('kubeadm.expired', message, host), action: actionFor(view, host) }];
  });

function actionFor(view: View, host: HostId): string {
  // `kubeadm reset` is advised only for a machine without etcd data, because it deletes that data, which the quorum may need.
  if (wasEverComplete(view) && !holdsData(view, host))
    return `Run kubeadm reset on ${host}, and then the same command again.`;
  const renew = `Run kubeadm certs renew all on ${host}, reboot it, and run the same command again.`;
  const anew =
    'If the cluster has nothing of value, you can instead start over: run keelson reset, and then keelson apply.';
  return wasEverComplete(view) || view.desired.cluster.seed !== null ? renew : `${renew} ${anew}`;
}

/** Returns when the certificate of the API server or of a stacked member expired; null if both are valid, or kubeadm has not run on the machine. */
function expiryOn(view: View, host: HostId): string | null {
  const { files, node } = view.facts.hosts.get(host) ?? {};
  if (files?.is !== 'known' || node?.is !== 'known' || !trustsOurs(view, host)) return null;
  if (!kubeadmBegan(node.value) && node.value?.kubeletConfigured !== true) return null;
  const ends = [API_SERVER_CERTIFICATE, `${paths.etcdPkiDirectory}/server.crt`].flatMap(
    (path) => tryParseCertificate(files.value.text.get(path) ?? '')?.notAfter ?? [],
  );
  return ends.find((end) => Date.parse(end) <= readAt(view, host)) ?? null;
}
