import type { Finding } from '../../model/finding.ts';
import { finding } from '../../model/finding.ts';
import { certificatesOf } from '../status/certificates.ts';
import { joinWords, span } from '../text.ts';
import type { UpgradeCheck } from './types.ts';

const DAY_MS = 86_400_000;

/** Finds certificates that have expired, or may expire during the upgrade. They do not block the upgrade, because `apply` renews them first. */
export const certificates: UpgradeCheck = ({ view, facts, now }) => {
  const ending = certificatesOf(view, now, facts.certificates).filter(
    ({ notAfter }) => Date.parse(notAfter) - now < DAY_MS,
  );
  return [...Map.groupBy(ending, ({ host }) => host)].map(([host, own]): Finding => {
    const left = Math.min(...own.map(({ notAfter }) => Date.parse(notAfter))) - now;
    const names = joinWords([...new Set(own.map(({ path }) => path.slice(path.lastIndexOf('/') + 1)))]);
    const when = left > 0 ? `expire in ${span(left)}` : `expired ${span(-left)} ago`;
    const action = `Run keelson apply, which renews them before it upgrades ${host}.`;
    return finding('upgrade.certificate', 'warning', `certificates on ${host} ${when}: ${names}`, { host, action });
  });
};
