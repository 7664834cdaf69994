import type { EtcdClusterView } from '../../etcd-cluster/facts/view.ts';
import { leavesOf } from '../../etcd-cluster/render/certificates.ts';
import { objectNames } from '../../etcd-cluster/render/names.ts';
import { KEELSON } from '../../etcd-cluster/render/tls-form.ts';
import { isTrustCut } from '../../etcd-cluster/state/certificates.ts';
import { etcdClusterFacts } from '../../etcd-cluster/state/set.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { tryParseCertificate } from '../../model/x509.ts';

const DAY_MS = 86_400_000;
/** The longest CA validity for which keelson assumes that cert-manager renews the CA automatically. */
const RENEWED_BY_ITSELF_MS = 400 * DAY_MS;

/** Returns a finding if members still trust only the CA from before a renewal. Otherwise warns if an upcoming renewal of the CA may break the members' trust. */
export function caFindings(view: EtcdClusterView, now: Date): Finding[] {
  const { oldTrust, rotation } = etcdClusterFacts(view);
  // A CA rotation is reported by a separate finding, and the members keep working in each of its passes.
  if (rotation !== null) return [];
  if (oldTrust.length === 0) return renewalAhead(view, now);
  const who = oldTrust.map(({ pod }) => pod).join(' and ');
  const isCut = isTrustCut(view);
  const why = isCut ? 'and refuse certificates from the new one' : 'whose certificate expires earlier';
  return [finding('set.ca-renewed', isCut ? 'error' : 'warning', `${who} still trust the old CA, ${why}`)];
}

/** Warns if the CA of the user's own issuer will soon be renewed, because it may get a new key. keelson's own CA keeps its key, so it needs no warning. */
function renewalAhead(view: EtcdClusterView, now: Date): Finding[] {
  const { config, tls } = view.desired;
  const [issuer] = tls.issuers;
  if (issuer === undefined || issuer === KEELSON || issuer === `Issuer/${objectNames(config).ca.name}`) return [];
  const [leaf] = leavesOf(config, tls);
  const ca = tryParseCertificate(etcdClusterFacts(view).secrets.get(leaf?.secret ?? '')?.ca ?? '');
  if (ca === null) return [];
  const [begin, end] = [Date.parse(ca.notBefore), Date.parse(ca.notAfter)];
  const life = end - begin;
  // cert-manager renews a certificate when a third of its validity is left.
  const due = life > RENEWED_BY_ITSELF_MS ? end : end - life / 3;
  if (now.getTime() < due - Math.min(life / 9, 30 * DAY_MS)) return [];
  const day = new Date(due).toISOString().slice(0, 10);
  return [
    finding(
      'set.ca-ends',
      'warning',
      `the CA of ${issuer} will be renewed by ${day}. If the CA then gets a new key, the etcd members will reject each other’s new certificates`,
    ),
  ];
}
