import { formatIp, parseIp } from '../../model/ip.ts';
import { publicKeySha256, tryParseCertificate } from '../../model/x509.ts';
import { isCaNew, isOtherOutdated } from '../facts/certificates.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { leavesOf, type SetLeaf } from '../render/certificates.ts';
import { objectNames } from '../render/names.ts';
import { isSameIssuerTwice, KEELSON } from '../render/tls-form.ts';
import { etcdClusterFacts, keyOf } from './set.ts';

/** Returns the certificates that keelson issues itself. */
export function ownLeaves({ desired: { config, tls } }: EtcdClusterView): readonly SetLeaf[] {
  return leavesOf(config, tls).filter(({ issuer }) => issuer === KEELSON);
}

/** Returns why keelson must issue a certificate again; null when the existing one is still good. */
export function leafProblem(view: EtcdClusterView, { secret, dnsNames, ipAddresses = [] }: SetLeaf): string | null {
  const { secrets, ca, rotation } = etcdClusterFacts(view);
  const known = secrets.get(secret);
  const leaf = tryParseCertificate(known?.certificate ?? '');
  if (leaf === null) return 'there is none';
  if (ca !== null && publicKeySha256(known?.ca ?? '') !== publicKeySha256(ca)) return 'another CA has issued it';
  if (rotation !== null && known?.ca !== ca) return 'its ca.crt must list the CAs of this pass';
  const lacking = [
    ...dnsNames.filter((name) => !leaf.dns.includes(name)),
    ...ipAddresses.map(normalIp).filter((ip) => !leaf.ips.includes(ip)),
  ];
  if (lacking.length > 0) return `it lacks ${lacking.join(', ')}`;
  const [begin, end] = [Date.parse(leaf.notBefore), Date.parse(leaf.notAfter)];
  const now = view.facts.kube.is === 'known' ? Date.parse(view.facts.kube.at) : begin;
  return end - now < (end - begin) / 3 ? `it expires on ${leaf.notAfter.slice(0, 10)}` : null;
}

/**
 * Returns keelson's certificates that cert-manager has overwritten: somebody has applied old manifests, from the time when cert-manager was the issuer. As a
 * result, members reject each other's certificates.
 */
export function replacedLeaves(view: EtcdClusterView): readonly SetLeaf[] {
  const { others, pods } = etcdClusterFacts(view);
  // keelson does not look for certificates that cert-manager has overwritten while no member exists yet, or while the issuer is being changed. A certificate
  // from cert-manager is harmless in both cases.
  if (pods.length === 0 || view.desired.tls.issuers.length > 1) return [];
  const managed = others.map(keyOf);
  return ownLeaves(view).filter(
    (leaf) => managed.includes(`Certificate ${leaf.name}`) && leafProblem(view, leaf) !== null,
  );
}

function normalIp(text: string): string {
  const ip = parseIp(text);
  return ip === null ? text : formatIp(ip);
}

/** Whether members reject each other's certificates: the issuer has a new CA, and some members trust only the old one. */
export function refuseOneAnother(view: EtcdClusterView): boolean {
  return etcdClusterFacts(view).oldTrust.some(({ refuses }) => refuses.includes('peers'));
}

/**
 * Whether members reject new certificates of other members or of clients, because the CA that issued them has a new key. Nothing else can be changed until the
 * members trust the new key.
 */
export function isTrustCut(view: EtcdClusterView): boolean {
  return etcdClusterFacts(view).oldTrust.some(({ refuses }) => refuses.length > 0);
}

/** Whether the members use keelson's CA in cert-manager, and that CA has changed its key since it issued their certificates. */
export function haveFormerCa(view: EtcdClusterView): boolean {
  const { config, tls } = view.desired;
  return tls.issuers[0] === `Issuer/${objectNames(config).ca.name}` && isCaNew(config, etcdClusterFacts(view).secrets);
}

/**
 * While the issuer changes its CA, members trust both the old and the new CA. Returns the certificates that still come from the old CA. Returns none if the
 * issuer's CA has changed yet again, because members do not trust that third CA.
 */
export function outdatedLeaves(view: EtcdClusterView): readonly SetLeaf[] {
  const { config, tls } = view.desired;
  const { secrets } = etcdClusterFacts(view);
  if (!isSameIssuerTwice(tls) || isOtherOutdated(config, secrets)) return [];
  const { name, secret } = objectNames(config).otherCertificate;
  const keyOf = (one: string) => publicKeySha256(secrets.get(one)?.ca ?? '');
  return leavesOf(config, tls).filter((leaf) => leaf.name !== name && keyOf(leaf.secret) !== keyOf(secret));
}
