import { finding, type Severity } from '../../model/finding.ts';
import type { Validity } from '../../state/keys/renewal.ts';
import type { Symptom } from '../causes.ts';
import type { CertificateReport } from '../status/types.ts';
import { joinWords, plural, span } from '../text.ts';

const DAY_MS = 86_400_000;

/**
 * Returns how urgent a certificate's expiry is. Each limit in `days` is capped at a share of the certificate's lifetime. Without the cap, a short-lived
 * certificate would be urgent from its first day.
 */
export function urgencyOf(
  { notBefore, notAfter }: Validity,
  now: number,
  days: { warning: number; error: number },
  isKubelets = false,
): Severity | null {
  const [begin, end] = [Date.parse(notBefore), Date.parse(notAfter)];
  // The kubelet renews its own certificate when 30% to 10% of the validity is left.
  const share = isKubelets ? { warning: 1 / 10, error: 1 / 20 } : { warning: 1 / 3, error: 1 / 10 };
  const within = (is: keyof typeof days): boolean =>
    end - now <= Math.min(days[is] * DAY_MS, share[is] * (end - begin));
  if (now < begin || within('error')) return 'error';
  return within('warning') ? 'warning' : null;
}

/** Returns a text such as `expires in 20 days, on 2026-02-01`. */
export function expiryText({ notBefore, notAfter }: Validity, now: number, many = false): string {
  if (now < Date.parse(notBefore)) return `${many ? 'are' : 'is'} valid only from ${notBefore}`;
  const left = Date.parse(notAfter) - now;
  const time = Math.abs(left) < 2 * DAY_MS ? span(left) : plural(Math.floor(Math.abs(left) / DAY_MS), 'day');
  return `${left > 0 ? `${many ? 'expire' : 'expires'} in ${time}` : `expired ${time} ago`}, on ${notAfter.slice(0, 10)}`;
}

export interface JudgedCertificate extends Validity, Pick<CertificateReport, 'host'> {
  name: string;
  /** Null if there is nothing to report. */
  severity: Severity | null;
  /** Certificates of one group share a finding if they are equally urgent and need the same action. */
  group: string;
  action: string | undefined;
  /** The words for a certificate of the whole cluster. Its finding names no machine. */
  title?: string | undefined;
  /** Says what else is wrong with the certificate, after its name. */
  fault?: string | undefined;
}

/** Reports certificates that expire soon, have expired, or are not valid yet. */
export function expiryFindings(all: readonly JudgedCertificate[], now: number): readonly Symptom[] {
  const stateOf = ({ notBefore, notAfter }: Validity): string =>
    now >= Date.parse(notAfter) ? 'expired' : now < Date.parse(notBefore) ? 'early' : 'valid';
  const groups = Map.groupBy(all, (one) => [one.group, one.action, one.severity, stateOf(one)].join());
  return [...groups.values()].flatMap((same) => {
    const [first] = same.toSorted((a, b) => a.notAfter.localeCompare(b.notAfter));
    if (!first?.severity) return [];
    const { severity, action, title, fault } = first;
    const [names, hosts] = [[...new Set(same.map(({ name }) => name))], [...new Set(same.map(({ host }) => host))]];
    const what = title ?? `${joinWords(names, 4)} on ${joinWords(hosts)}`;
    const isSameDay = same.every(({ notAfter }) => notAfter.slice(0, 10) === first.notAfter.slice(0, 10));
    const end = `${isSameDay ? '' : 'first '}${expiryText(first, now, isSameDay && !fault && names.length > 1)}`;
    const message = `${what}${fault ? ` ${fault}. It` : isSameDay ? '' : ': the'} ${end}`;
    const code = stateOf(first) === 'valid' ? 'status.certificate-expiring' : 'status.certificate-invalid';
    // A finding about one machine explains nothing on the others.
    const place = title !== undefined ? {} : hosts.length === 1 ? { host: first.host } : { on: hosts };
    return [{ ...finding(code, severity, message, { action }), ...place }];
  });
}
