import { authorityFiles } from '../desired/node-certificates.ts';
import type { View } from '../facts/types.ts';
import { type Finding, finding } from '../model/finding.ts';
import { joinWords } from '../model/text.ts';
import { tryParseCertificate } from '../model/x509.ts';
import { factIfKnown } from '../state/fact.ts';

/** Says on which machines `certificates renew` skips certificates because they are new. */
export function justIssued({ desired: { renewal, machines }, facts }: View): readonly Finding[] {
  if (renewal === undefined) return [];
  const isNew = ([path, text]: readonly [string, string]): boolean => {
    const leaf = path.endsWith('.crt') && !authorityFiles.has(path) ? tryParseCertificate(text) : null;
    return leaf !== null && Date.parse(leaf.notBefore) >= Date.parse(renewal.issuedBefore);
  };
  const asked = renewal.hosts.length === 0 ? machines.map(({ id }) => id) : renewal.hosts;
  const hosts = asked.filter((on) => [...(factIfKnown(facts, on, 'files')?.text ?? [])].some(isNew));
  if (hosts.length === 0) return [];
  const message = `the certificates on ${joinWords(hosts)} that were issued in the last hour are not renewed again`;
  return [finding('pki.just-issued', 'warning', message)];
}
