import { goDurationSeconds } from '../../../config/fields/duration.ts';
import {
  CERTIFICATE_MODE,
  type CertificateSpec,
  etcdCa,
  etcdClientCertificateOf,
  KEY_MODE,
} from '../../../desired/certificates.ts';
import type { View } from '../../../facts/types.ts';
import type { FileSpec } from '../../../model/file.ts';
import type { HostId } from '../../../model/ids.ts';
import { desiredNode } from '../../../state/cluster-view.ts';
import { factOf, fileExists } from '../../../state/fact.ts';
import { leafProblems } from '../../../state/keys/certificates.ts';
import { attributeChanges, pemChanges, verdictFor, writing } from '../../lib/compare.ts';
import { placeFiles } from '../../lib/place-files.ts';
import { defineStep } from '../../lib/types.ts';

/**
 * Writes the files that an API server needs as a client of an external etcd: the CA certificate, and a client certificate with its key. That key exists only on
 * this machine, and the CA's key stays in the vault. The API server reads the files at each handshake, so a new certificate needs no restart.
 */
export const etcdClientCertificate = defineStep({
  kind: 'etcd-client-certificate',
  risk: 'safe',
  attempts: 2,
  title: (_params, on) => `issue and place ${on}’s client certificate for etcd`,
  reads: (_params, on) => [{ on, fact: 'files' }, 'vault'],
  judge: (_params, view, on) => {
    const files = factOf(view, on, 'files');
    const spec = specOf(view, on);
    const verb = fileExists(files, spec.certPath) ? 'replace' : 'issue';
    return verdictFor([
      ...leafProblems(view, on, spec).map(({ why }) => writing(spec.certPath, `${verb} ${spec.certPath}: ${why}`)),
      ...attributeChanges(files, spec.certPath, CERTIFICATE_MODE),
      ...pemChanges(files, etcdCa.certPath, view.desired.caCertificate, CERTIFICATE_MODE),
    ]);
  },
  apply: async (_params, ctx, view, on) => {
    const ca = await ctx.vault.etcdCa();
    const put: FileSpec[] = [{ path: etcdCa.certPath, content: ca.certificate, mode: CERTIFICATE_MODE }];
    const { certPath, keyPath, commonName, ekus, dns, ips } = specOf(view, on);
    if (leafProblems(view, on, specOf(view, on)).length === 0) {
      const { text } = factOf(view, on, 'files');
      put.push({ path: certPath, content: text.get(certPath) ?? '', mode: CERTIFICATE_MODE });
    } else {
      const { algorithm, leafValidity } = view.desired.config.spec.pki;
      const validitySeconds = goDurationSeconds(leafValidity);
      const leaf = await ctx.pki.issue({ commonName, ekus, dns, ips, algorithm, validitySeconds }, ca);
      put.push({ path: keyPath, content: leaf.key, mode: KEY_MODE });
      put.push({ path: certPath, content: leaf.certificate, mode: CERTIFICATE_MODE });
    }
    await placeFiles(ctx, view, on, put);
  },
});

function specOf(view: View, on: HostId): CertificateSpec {
  return etcdClientCertificateOf(desiredNode(view, on));
}
