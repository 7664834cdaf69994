import type { CertificateSpec } from '../../../desired/certificates.ts';
import { expiredCaAdvice } from '../../../desired/company-ca-problems.ts';
import type { DesiredHost } from '../../../desired/types.ts';
import type { View } from '../../../facts/types.ts';
import { advise, run } from '../../../model/advice.ts';
import { authorityProblems, hasExpired } from '../../../model/authority.ts';
import { refusal } from '../../../model/finding.ts';
import { certificatesIn } from '../../../model/trusted.ts';
import { formerSigns } from '../../../ports/rotation.ts';
import { isBootstrapped } from '../../../ports/vault.ts';
import { isDue } from '../../../state/keys/ca-renewal.ts';
import { leafProblems } from '../../../state/keys/certificates.ts';
import type { PlanRefusal } from '../types.ts';

/**
 * Refuses a CA that cannot issue certificates that etcd accepts. The check runs before anything is stored or written, because members would refuse connections
 * from a machine with such a certificate. After the bootstrap, only certificates that must be issued now are checked.
 */
export const unusableEtcdCa: PlanRefusal = (view) => {
  const { desired, facts } = view;
  if (facts.vault.is === 'unknown' || isDue(view, 'etcd-ca')) return [];
  const { ca: files } = desired.config.spec.pki;
  const founded = isBootstrapped(desired.cluster.phase);
  // Takes the first certificate, because during a CA rotation `caCertificate` holds two CAs, with the signing CA first. The code does not look for a record of
  // the rotation: a copy of the vault may hold both CAs without that record.
  const [held = null] = certificatesIn(founded ? (desired.caCertificate ?? '') : '');
  const signing = held ?? desired.caCertificate ?? desired.configuredCa;
  const leaves = [...desired.hosts.values()].flatMap((host) => (founded ? toIssue(view, host) : host.certificates));
  if (signing === null || leaves.length === 0) return [];
  if (needsLostKey(view)) {
    const action = 'Run keelson vault recover again, which replaces the CA in one pass.';
    return [
      {
        ...refusal(
          'pki.ca-unusable',
          'a member of etcd needs certificates, but the key of the CA that all members trust is lost',
        ),
        action,
      },
    ];
  }
  const problems = authorityProblems(signing, leaves, new Date(facts.vault.at));
  if (problems.length === 0) return [];
  const named = files !== undefined && !founded;
  const message = `the CA${named ? ` in ${files.certificate}` : ''} cannot sign certificates for etcd: ${problems.join('; ')}`;
  const advice = named
    ? {
        action:
          'Get a CA that allows this, and set spec.pki.ca to its files. Or remove spec.pki.ca: keelson then creates a CA.',
      }
    : hasExpired(signing, new Date(facts.vault.at))
      ? expiredCaAdvice(desired.config, 'etcd-ca')
      : advise`Remove names that the CA does not allow from cluster.yaml. While etcd is down, as after a move, you can instead have the CA’s key signed again with the same subject and wider constraints. Name that certificate in spec.pki.ca, and ${run('apply')}. While etcd works, change to another CA with keelson rotate etcd-ca.`;
  return [{ ...refusal('pki.ca-unusable', message), ...advice }];
};

/** Whether a member needs a new certificate from the old CA, although that CA's private key is lost. A vault can lack the key after `keelson vault recover`. */
export function needsLostKey(view: View): boolean {
  const { rotation, hosts } = view.desired;
  return (
    rotation?.keyLost === true &&
    formerSigns(rotation) &&
    [...hosts.values()].some((host) => toIssue(view, host).length > 0)
  );
}

function toIssue(view: View, { id, certificates }: DesiredHost): readonly CertificateSpec[] {
  if (view.facts.hosts.get(id)?.files.is !== 'known') return [];
  return certificates.filter((spec) => leafProblems(view, id, spec).length > 0);
}
