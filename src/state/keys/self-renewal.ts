import { KUBELET_SERVING, signsKubelets } from '../../desired/kubelet-serving.ts';
import { certificatesOfVault, dutiesOf, successorOf } from '../../desired/upkeep.ts';
import type { View } from '../../facts/types.ts';
import { tryParseCertificate } from '../../model/x509.ts';
import { factIfKnown, textOn } from '../fact.ts';

/**
 * Returns the time (ISO 8601) until which the machines can renew their certificates without an apply. That is the earliest expiry of the Kubernetes CA, of a
 * kubelet's signed certificate, or of a replacement certificate that keelson has put on a machine in advance. Returns null when the machines do not renew
 * certificates themselves, or when this is unknown.
 */
export function renewedUntil(view: View): string | null {
  const { desired, facts } = view;
  const ends: string[] = [];
  for (const { id } of desired.machines) {
    if (!dutiesOf(desired, id).includes('renewal')) continue;
    const files = factIfKnown(facts, id, 'files');
    if (files === undefined) return null;
    const endOf = (path: string): string => tryParseCertificate(files.text.get(path) ?? '')?.notAfter ?? '';
    for (const spec of certificatesOfVault(desired, id))
      ends.push([endOf(spec.certPath), endOf(successorOf(spec).certPath)].toSorted().at(-1) ?? '');
    const ca = desired.controlPlanes.has(id)
      ? tryParseCertificate(desired.clusterKeys.get('kubernetes-ca') ?? '')
      : null;
    if (ca !== null) ends.push(ca.notAfter);
  }
  for (const { host } of ends.length > 0 && signsKubelets(desired.config) ? desired.nodes : []) {
    const serving = tryParseCertificate(textOn(view, host, KUBELET_SERVING.certPath) ?? '');
    if (serving !== null) ends.push(serving.notAfter);
  }
  const first = ends.toSorted()[0] ?? '';
  return first === '' ? null : first;
}
