import { goDurationSeconds } from '../../config/fields/duration.ts';
import { CERTIFICATE_MODE, etcdCa, KEY_MODE } from '../../desired/certificates.ts';
import { paths } from '../../desired/paths.ts';
import type { FilesFact, View } from '../../facts/types.ts';
import type { FileSpec } from '../../model/file.ts';
import { verifyPair } from '../../model/x509.ts';
import { removePaths } from '../../ports/commands/files/files.ts';
import { endStaticPod } from '../../ports/commands/reset/reset.ts';
import { isBootstrapped } from '../../ports/vault.ts';
import { awaitsLastRestart, isCutOff } from '../../state/etcd/cut-off-member.ts';
import { lossOf } from '../../state/etcd/lost-member.ts';
import { factOf, fileExists } from '../../state/fact.ts';
import { hostOf, knowsFormerCa, leafProblems, repairsOnly } from '../../state/keys/certificates.ts';
import { attributeChanges, fileChanges, pemChanges, verdictFor, writing } from '../lib/compare.ts';
import { placeFiles } from '../lib/place-files.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { type Change, defineStep } from '../lib/types.ts';

const NO_QUORUM = 'etcd serves no client until most members have restarted with the new CA. Its data stays.';

/**
 * Writes etcd's leaf certificates, their keys and the CA certificate to one machine. The private keys exist only on that machine. etcd reads its leaf
 * certificates from disk at every handshake, so it needs no restart, and connections stay open.
 *
 * A broken certificate, which fails every handshake, is replaced at once, even while another member is down. This can only help, and the broken certificate may
 * be the reason for that outage. Working certificates are replaced on one member at a time, so that a rejected new certificate affects only one member.
 */
export const etcdCertificates = defineStep({
  kind: 'etcd-certificates',
  traits: { sparesEtcd: true, renews: true },
  risk: 'safe',
  attempts: 2,
  title: (_params, on) => `issue and place etcd’s certificates on ${on}`,
  reads: (_params, on) => [{ on, fact: 'files' }, 'vault'],
  judge: (_params, view, on) => {
    const files = factOf(view, on, 'files');
    const host = hostOf(view, on);
    const changes: Change[] = host.certificates.flatMap((spec) => {
      const verb = fileExists(files, spec.certPath) ? 'replace' : 'issue';
      return [
        ...leafProblems(view, on, spec).map(({ why }) => writing(spec.certPath, `${verb} ${spec.certPath}: ${why}`)),
        ...attributeChanges(files, spec.certPath, CERTIFICATE_MODE),
      ];
    });
    changes.push(...caChanges(view, files, host.holdsCaKey));
    const check = verdictFor(changes);
    if (check.is !== 'needed' || !isBootstrapped(view.desired.cluster.phase)) return check;
    // A member that has lost its data is replaced by another step. Until then, nothing on this machine uses the certificates.
    const isUsed = lossOf(view, on) !== 'data';
    return {
      ...check,
      risk: repairsOnly(view, on) || !isUsed ? 'safe' : 'disruptive',
      effect: isCutOff(view, on) ? NO_QUORUM : 'nothing is restarted: etcd reads the files at its next handshake',
    };
  },
  apply: async (_params, ctx, view, on) => {
    const files = factOf(view, on, 'files');
    const host = hostOf(view, on);
    const ca = await ctx.vault.etcdCa();
    const { algorithm, leafValidity } = view.desired.config.spec.pki;
    // If etcd still runs with a previous CA, it is stopped before the files are replaced. Only the old files show keelson that etcd needs a restart. In the
    // opposite order, an interrupted run would leave etcd running with the old CA, unnoticed.
    if (knowsFormerCa(view, on))
      await runOrThrow(ctx, endStaticPod(paths.manifest, view.desired.config.spec.etcd.dataDir));
    const manifest = files.text.get(paths.manifest);
    // A copy of the manifest is left as a marker. It tells every later run that the member has not restarted with the new CA yet.
    if (awaitsLastRestart(view, on) && manifest !== undefined)
      await placeFiles(ctx, view, on, [{ path: paths.preparedManifest, content: manifest, mode: '600' }]);
    const put: FileSpec[] = [{ path: etcdCa.certPath, content: ca.certificate, mode: CERTIFICATE_MODE }];
    if (host.holdsCaKey) put.push({ path: etcdCa.keyPath, content: ca.key, mode: KEY_MODE });
    for (const spec of host.certificates) {
      const problems = leafProblems(view, on, spec);
      if (problems.length === 0) {
        // Only the certificate file's mode or owner is wrong, so the same content is written again with the correct mode and owner.
        put.push({ path: spec.certPath, content: files.text.get(spec.certPath) ?? '', mode: CERTIFICATE_MODE });
        continue;
      }
      const { commonName, ekus, dns, ips } = spec;
      const leaf = await ctx.pki.issue(
        { commonName, ekus, dns, ips, algorithm, validitySeconds: goDurationSeconds(leafValidity) },
        ca,
      );
      put.push(
        { path: spec.keyPath, content: leaf.key, mode: KEY_MODE },
        { path: spec.certPath, content: leaf.certificate, mode: CERTIFICATE_MODE },
      );
    }
    await placeFiles(ctx, view, on, put);
    if (!host.holdsCaKey && fileExists(files, etcdCa.keyPath)) await runOrThrow(ctx, removePaths([etcdCa.keyPath]));
  },
});

function caChanges(view: View, files: FilesFact, holdsKey: boolean): Change[] {
  const ca = view.desired.caCertificate;
  // The diff of a new file would only repeat its content.
  const changes =
    ca !== null && fileExists(files, etcdCa.certPath)
      ? fileChanges(files, { path: etcdCa.certPath, content: ca, mode: CERTIFICATE_MODE })
      : pemChanges(files, etcdCa.certPath, ca, CERTIFICATE_MODE);
  if (!holdsKey && fileExists(files, etcdCa.keyPath))
    changes.push({ summary: `remove ${etcdCa.keyPath}: the CA’s key belongs in the vault alone` });
  if (holdsKey) changes.push(...caKeyChanges(ca, files));
  return changes;
}

function caKeyChanges(ca: string | null, files: FilesFact): Change[] {
  if (!fileExists(files, etcdCa.keyPath)) return [{ summary: `create ${etcdCa.keyPath} (${KEY_MODE})` }];
  const publicKey = files.publicKeys.get(etcdCa.keyPath);
  const pair = ca !== null && publicKey !== undefined && verifyPair(ca, publicKey);
  return [
    ...(pair ? [] : [{ summary: `change ${etcdCa.keyPath}: it is not the CA’s key` }]),
    ...attributeChanges(files, etcdCa.keyPath, KEY_MODE),
  ];
}
