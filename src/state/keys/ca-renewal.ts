import { clusterKeyFiles } from '../../desired/cluster-keys.ts';
import { type CompanyCaName, caFilesOf, companyCaNames, namedCa } from '../../desired/company-ca.ts';
import { leavesOfAll } from '../../desired/desire.ts';
import { rotates, signerOf } from '../../desired/key-rotation.ts';
import { appliedInventory } from '../../facts/inventory.ts';
import type { View } from '../../facts/types.ts';
import { authorityProblems, hasExpired, isRenewalOf } from '../../model/authority.ts';
import type { HostId } from '../../model/ids.ts';
import { certificatesIn } from '../../model/trusted.ts';
import { isRenewal, keyIds } from '../../ports/history.ts';
import type { CaName } from '../../ports/vault.ts';
import { memberLists } from '../etcd/member-lists.ts';
import { factIfKnown } from '../fact.ts';
import { historyOf } from '../history.ts';
import { isKnown } from '../last-applied.ts';

// To renew a CA is to give its key a new certificate. Unlike a rotation, that needs no working cluster.

export interface CaRenewal {
  name: CaName;
  /** The certificate in the vault. */
  held: string;
  /** The certificate that cluster.yaml names; null if keelson signs the new one itself. */
  named: string | null;
}

/** A cluster's CAs are created one after another. So when one has expired, those that follow within this time are renewed with it. */
const TOGETHER_MS = 86_400_000;

/** Returns the CAs that get a new certificate: those for which cluster.yaml names one, and expired ones that cluster.yaml does not name. */
export function dueCas(view: View): readonly CaRenewal[] {
  const { desired, facts } = view;
  if (facts.vault.is !== 'known' || facts.vault.value.is !== 'open' || appliedInventory(view) === undefined) return [];
  const { config, configuredCa, caCertificate, rotation } = desired;
  const now = agreedTime(view, facts.vault.at);
  const cas = companyCaNames
    .filter((name) => !rotates(desired, name))
    .map((name) => ({
      name: name as CaName,
      held: signerOf(desired, name),
      named: caFilesOf(config, name) === undefined ? null : (namedCa(desired, name) ?? ''),
    }));
  if (rotation === undefined && caCertificate !== null) {
    const named = config.spec.pki.ca === undefined ? null : (certificatesIn(configuredCa ?? '')[0] ?? '');
    if (named === null || restartsEtcd(view, caCertificate, named, now))
      cas.push({ name: 'etcd-ca', held: caCertificate, named });
  }
  const isOver = cas.some(({ held }) => hasExpired(held, now));
  return cas.filter(({ held, named }) =>
    named === null ? isOver && hasExpired(held, new Date(now.getTime() + TOGETHER_MS)) : isRenewalOf(named, held),
  );
}

export function isDue(view: View, name: CaName): boolean {
  return dueCas(view).some((one) => one.name === name);
}

/** Returns a time that the user's computer and at least one machine have reached, so that one wrong clock renews nothing. */
function agreedTime({ desired, facts }: View, at: string): Date {
  const skews = desired.machines.flatMap(({ id }) => factIfKnown(facts, id, 'machine')?.clockSkewMs ?? []);
  return new Date(skews.length === 0 ? 0 : Date.parse(at) + Math.min(0, Math.max(...skews)));
}

/** Whether only the named certificate can bring etcd back. All members restart for it, so an etcd that works must be rotated instead. */
function restartsEtcd(view: View, held: string, named: string, now: Date): boolean {
  const canSign = (ca: string): boolean => authorityProblems(ca, leavesOfAll(view.desired.hosts), now).length === 0;
  return isRenewalOf(named, held) && memberLists(view).length === 0 && !canSign(held) && canSign(named);
}

/** Whether etcd's CA has a new certificate that may not have reached all members. The vault records that as a rotation without a transition period. */
export function renewsEtcdCa({ desired: { rotation, caCertificate } }: View): boolean {
  return rotation?.outright === true && isRenewalOf(caCertificate ?? '', rotation.other);
}

/** Whether `text` is an earlier certificate of one of Kubernetes' CAs, which the vault has renewed. */
function isEarlier(view: View, name: CompanyCaName, text = ''): boolean {
  const held = signerOf(view.desired, name);
  if (rotates(view.desired, name) || !isRenewalOf(held, text)) return false;
  const [id = ''] = keyIds(name, held);
  return historyOf(view).rotations.some((one) => isRenewal(one) && one.to.includes(id));
}

/** Returns the CA files and the kubeconfigs of a node that have an earlier certificate of a renewed CA. */
export function earlierCasOn(view: View, on: HostId) {
  const [text, node] = [factIfKnown(view.facts, on, 'files')?.text, factIfKnown(view.facts, on, 'node')];
  const files = clusterKeyFiles.flatMap(({ name, public: path }) =>
    name !== 'service-account' && isEarlier(view, name, text?.get(path)) ? [{ name, path }] : [],
  );
  const kubeconfigs = [...(node?.kubeconfigAuthorities ?? [])].flatMap(([name, ca]) =>
    isEarlier(view, 'kubernetes-ca', ca) ? [name] : [],
  );
  const hasKubernetesCa = kubeconfigs.length > 0 || files.some(({ name }) => name === 'kubernetes-ca');
  return { files, kubeconfigs, hasKubernetesCa };
}

export function nodesWithEarlierCas(view: View): readonly HostId[] {
  return view.desired.nodes.flatMap(({ host }) => {
    const { files, kubeconfigs } = earlierCasOn(view, host);
    return files.length + kubeconfigs.length > 0 && isKnown(view, host) ? [host] : [];
  });
}
