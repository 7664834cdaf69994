import {
  type CompanyCaName,
  caFilesOf,
  companyCaFields,
  companyCaNames,
  companyChain,
  hasNewChain,
  namedCa,
} from '../../../desired/company-ca.ts';
import {
  expiredCaAdvice,
  namedCaProblems,
  pastProblem,
  servedNames,
  sharedWithEtcd,
  unusableCa,
} from '../../../desired/company-ca-problems.ts';
import { keyTitles, rotates, signerOf } from '../../../desired/key-rotation.ts';
import type { View } from '../../../facts/types.ts';
import { advise, run } from '../../../model/advice.ts';
import { excludedNames, hasExpired } from '../../../model/authority.ts';
import { covers } from '../../../model/ca-chain.ts';
import { type Finding, refusal } from '../../../model/finding.ts';
import { joinWords } from '../../../model/text.ts';
import { certificatesIn } from '../../../model/trusted.ts';
import { tryParseCertificate } from '../../../model/x509.ts';
import type { ClusterKeyName } from '../../../ports/vault.ts';
import { historyOf } from '../../../state/history.ts';
import { isDue } from '../../../state/keys/ca-renewal.ts';
import type { PlanRefusal } from '../types.ts';

/** Refuses a company's CA that this plan would store but that Kubernetes cannot use, and SANs that the Kubernetes CA may not sign. */
export const companyCas: PlanRefusal = (view) => {
  const { desired } = view;
  const { vault } = view.facts;
  if (vault.is === 'unknown' || vault.value.is === 'sealed' || desired.nodes.length === 0) return [];
  const found = companyCaNames.flatMap((name) => {
    const isNew = !desired.clusterKeys.has(name);
    return isNew || isDue(view, name) || (name === 'kubernetes-ca' && hasNewChain(desired))
      ? unusableCa(desired.config, name, namedCaProblems(desired, name, new Date(vault.at), isNew))
      : [];
  });
  // Until the bootstrap has ended, `apply` may change etcd's CA.
  if (found.length === 0 && vault.value.is === 'open' && vault.value.caCertificate !== desired.caCertificate)
    found.push(...sharedWithEtcd(desired));
  if (found.length > 0 || hasNewChain(desired) || isDue(view, 'kubernetes-ca')) return found;
  const files = caFilesOf(desired.config, 'kubernetes-ca');
  const isOver = hasExpired(signerOf(desired, 'kubernetes-ca'), new Date(vault.at));
  if (isOver && files !== undefined && !rotates(desired, 'kubernetes-ca'))
    return [
      {
        ...refusal('pki.ca-unusable', 'the Kubernetes CA has expired'),
        ...expiredCaAdvice(desired.config, 'kubernetes-ca'),
      },
    ];
  // Either CA of a rotation may sign next.
  const other = desired.keyRotation?.pass === 'drop' ? undefined : desired.keyRotation?.others;
  const chains = [desired.clusterKeys, other ?? new Map()].map((clusterKeys) =>
    companyChain({ ...desired, clusterKeys }),
  );
  const names = new Set(
    chains.flatMap(certificatesIn).flatMap((ca) => excludedNames(ca, [servedNames(desired.config)])),
  );
  if (names.size === 0) return [];
  const message = `the name constraints of the Kubernetes CA’s chain do not allow ${[...names].join(', ')}`;
  const place = files?.certificate ?? 'a file that spec.pki.kubernetesCa names';
  const advice =
    desired.keyRotation === undefined
      ? advise`Have your company sign the CA’s key again, with the same subject and with constraints that allow these names. Put the new chain into ${place}, and ${run('apply')}. That also works while the cluster is down. Or remove these names from cluster.yaml.`
      : { action: 'Remove these names from cluster.yaml until the rotation has ended.' };
  return [{ ...refusal('pki.ca-unusable', message), ...advice }];
};

/** Refuses to begin a rotation to a company's CA that cannot replace the current one. */
export function unusableSuccessors(view: View, keys: readonly ClusterKeyName[], stolen: boolean): Finding[] {
  const { desired, facts } = view;
  const now = new Date(facts.vault.is === 'known' ? facts.vault.at : 0);
  const found = companyCaNames.flatMap((name) => {
    const files = caFilesOf(desired.config, name);
    if (files === undefined || !keys.includes(name)) return [];
    if (namedCa(desired, name) !== signerOf(desired, name))
      return unusableCa(desired.config, name, [...namedCaProblems(desired, name, now, true), ...likeness(view, name)]);
    const action = `Set spec.pki.${companyCaFields[name]} to the files of the new CA. Or remove the field: keelson then creates a new CA.`;
    return [{ ...refusal('rotate.own-ca', `${keyTitles[name]} is the one in ${files.certificate} already`), action }];
  });
  if (!stolen) return found;
  const fields = companyCaNames
    .filter((name) => keys.includes(name) && caFilesOf(desired.config, name) !== undefined)
    .map((name) => `spec.pki.${companyCaFields[name]}`);
  const action = `To go on now, remove ${joinWords(fields)} from cluster.yaml, and run the same command: keelson then creates its own CAs. Until then the thief can still use ${joinWords(keys.map((name) => keyTitles[name]))}. You can change to a new CA of your company later.`;
  return found.map((one) => ({ ...one, action }));
}

/** Returns why the new CA is too close to an earlier one. */
function likeness(view: View, name: CompanyCaName): readonly string[] {
  const [chain, current] = [view.desired.files.cas?.[name]?.chain ?? '', signerOf(view.desired, name)];
  const [next, former] = [tryParseCertificate(chain), tryParseCertificate(current)];
  if (next === null || former === null) return [];
  if (next.publicKeySpkiSha256 === former.publicKeySpkiSha256)
    return ['it has the key of the current CA, and a rotation needs a new key'];
  const past = pastProblem(view.desired, historyOf(view), name);
  if (past !== undefined) return [past];
  if (covers(chain, current) || covers(chain, name === 'kubernetes-ca' ? companyChain(view.desired) : ''))
    return ['it is above the current CA, whose clients would still be accepted'];
  return next.subject.text === former.subject.text && (next.ski === null || former.ski === null)
    ? ['it has the name of the current CA, and clients cannot tell the two apart without subject key identifiers']
    : [];
}
