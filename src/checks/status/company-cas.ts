import { companyChain } from '../../desired/company-ca.ts';
import { unusedCas } from '../../desired/company-ca-problems.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { certificatesIn } from '../../model/trusted.ts';
import { parseCertificate } from '../../model/x509.ts';
import { historyOf } from '../../state/history.ts';
import type { StatusCheck } from './types.ts';

const DAY_MS = 86_400_000;

/** Returns the severity of the coming expiry of a CA. It is a warning early, because a rotation needs planning, and a company may need weeks to sign a successor. */
export function severityBefore(notAfter: string, now: number): 'warning' | 'info' {
  return Date.parse(notAfter) - now < 90 * DAY_MS ? 'warning' : 'info';
}

/** Finds CAs in cluster.yaml that the cluster does not use, and CAs above the Kubernetes CA that expire before it, within a year. */
export const companyCas: StatusCheck = ({ view, now }) => [
  ...unusedCas(view.desired, historyOf(view), 'info'),
  ...expiringIssuers(companyChain(view.desired), now),
];

/** Finds CAs in the Kubernetes CA's chain that expire before it, within a year. */
export function expiringIssuers(chain: string, now: number): Finding[] {
  const [own, ...above] = certificatesIn(chain).map((one) => parseCertificate(one));
  return above
    .filter(({ notAfter }) => notAfter < (own?.notAfter ?? '') && Date.parse(notAfter) - now < 365 * DAY_MS)
    .map(({ subject, notAfter }) => {
      const message = `${subject.text} in the Kubernetes CA’s chain is valid only until ${notAfter.slice(0, 10)}; after that, clients that trust only the root refuse the API servers`;
      const action = 'Put its renewed certificate into the file of spec.pki.kubernetesCa, and run keelson apply.';
      return finding('status.ca-ends-first', severityBefore(notAfter, now), message, { action });
    });
}
