import { goDurationSeconds } from '../../../config/fields/duration.ts';
import { CERTIFICATE_MODE, KEY_MODE } from '../../../desired/certificates.ts';
import { chainOf, signerOf } from '../../../desired/key-rotation.ts';
import { KUBELET_SERVING } from '../../../desired/kubelet-serving.ts';
import type { View } from '../../../facts/types.ts';
import type { HostId } from '../../../model/ids.ts';
import { certificatesIn } from '../../../model/trusted.ts';
import { chainsTo, tryParseCertificate } from '../../../model/x509.ts';
import type { LeafSpec } from '../../../ports/issuer.ts';
import { readAt } from '../../../state/certificates.ts';
import { nodeOf } from '../../../state/cluster-view.ts';
import { factOf } from '../../../state/fact.ts';
import { endsSoon } from '../../../state/renewal.ts';
import { needed } from '../../lib/compare.ts';
import { noParams } from '../../lib/params.ts';
import { placeFiles } from '../../lib/place-files.ts';
import { defineStep } from '../../lib/types.ts';

const { certPath, keyPath } = KUBELET_SERVING;

/**
 * Signs a kubelet's serving certificate with the Kubernetes CA, so that API servers, metrics-server and Prometheus can verify it. The kubelet needs no restart.
 * An existing private key is normally kept, so that only one file changes. It is replaced in two cases: during a rotation of stolen keys, and when the user
 * runs `certificates renew`.
 */
export const kubeletServing = defineStep({
  kind: 'kubelet-serving',
  traits: { besideEtcd: true, mayWait: true },
  risk: 'safe',
  attempts: 2,
  settleMs: 5_000,
  parse: noParams,
  title: (_params, on) => `sign the serving certificate of ${on}’s kubelet`,
  reads: (_params, on) => [{ on, fact: 'files' }, 'vault'],
  judge: (_params, view, on) => {
    const why = problemOf(view, on);
    return needed(why === null ? [] : [{ summary: `issue ${certPath}: ${why}` }]);
  },
  apply: async (_params, world, view, on) => {
    const { public: certificate, key } = await world.vault.clusterKey('kubernetes-ca');
    const [ca, spec] = [{ certificate, key }, specOf(view, on)];
    const present = factOf(view, on, 'files').text.get(certPath) ?? '';
    const chain = chainOf(view.desired);
    const { keyRotation, renewal } = view.desired;
    if (tryParseCertificate(present) !== null && keyRotation?.stolen !== true && renewal === undefined) {
      const content = `${await world.pki.certify(spec, present, ca)}${chain}`;
      return placeFiles(world, view, on, [{ path: certPath, content, mode: CERTIFICATE_MODE }]);
    }
    const leaf = await world.pki.issue(spec, ca);
    await placeFiles(world, view, on, [
      { path: keyPath, content: leaf.key, mode: KEY_MODE },
      { path: certPath, content: `${leaf.certificate}${chain}`, mode: CERTIFICATE_MODE },
    ]);
  },
});

function specOf(view: View, on: HostId): LeafSpec {
  const { name, address } = nodeOf(view, on);
  const { algorithm, autoRenew, leafValidity, caValidity } = view.desired.config.spec.pki;
  // `autoRenew` promises that no certificate expires between two runs of keelson. A worker cannot renew this certificate itself, so the certificate is valid as
  // long as the CA.
  const validitySeconds = goDurationSeconds(autoRenew === true ? caValidity : leafValidity);
  return { commonName: name, ekus: ['serverAuth'], dns: [name], ips: [address], algorithm, validitySeconds };
}

/** Returns why the certificate must be issued; null when it is right. */
function problemOf(view: View, on: HostId): string | null {
  const pem = factOf(view, on, 'files').text.get(certPath) ?? '';
  const [certificate, ca] = [tryParseCertificate(pem), signerOf(view.desired, 'kubernetes-ca')];
  if (certificate === null || !chainsTo(pem, ca)) return 'the current Kubernetes CA has not signed it';
  if (!pem.includes(chainOf(view.desired))) return 'clients of the old CA would refuse it';
  if (chainOf(view.desired) === '' && certificatesIn(pem).length > 1)
    return 'it no longer needs the chain to the old CA';
  const { name, address } = nodeOf(view, on);
  if (!certificate.dns.includes(name) || !certificate.ips.includes(address))
    return `it is not for ${name} at ${address}`;
  const ends = endsSoon(view, on, certificate, ca, readAt(view, on));
  if (ends !== null) return `it expires on ${ends}`;
  const caEnd = Date.parse(tryParseCertificate(ca)?.notAfter ?? '');
  const { autoRenew, caValidity } = view.desired.config.spec.pki;
  const lasts = Math.min(caEnd, Date.parse(certificate.notBefore) + goDurationSeconds(caValidity) * 1000);
  return autoRenew === true && Date.parse(certificate.notAfter) < lasts - DAY_MS ? 'no machine can renew it' : null;
}

const DAY_MS = 86_400_000;
