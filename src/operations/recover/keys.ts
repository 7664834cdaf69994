import { certificateFiles, etcdCa } from '../../desired/certificates.ts';
import { clusterKeyFiles, controlPlaneCertificateFiles } from '../../desired/cluster-keys.ts';
import type { View } from '../../facts/types.ts';
import { type Finding, refusal } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { publicHalvesIn } from '../../model/trusted.ts';
import { chainsTo, publicKeySha256, tryParseCertificate } from '../../model/x509.ts';
import { madeAt } from '../../plan/refusals/vault/outdated-etcd-ca.ts';
import type { ClusterKeyName } from '../../ports/vault.ts';
import { factIfKnown, textOn } from '../../state/fact.ts';
import { type BothKeys, type FoundRotation, rotationOf } from './key-rotation.ts';

/** A key pair of the cluster that was found on the machines. */
export interface FoundKey {
  name: ClusterKeyName | 'etcd-ca';
  /** PEM: the certificate, or the public key. */
  public: string;
  /** The private key's path. */
  path: string;
  /** The machine from which the private key can be taken; null when no machine has it. */
  on: HostId | null;
  /**
   * Only for etcd's CA. Set if an unfinished rotation has left certificates from several CAs on the machines, and no machine has the private key of any of
   * these CAs.
   */
  isSplit?: true;
}

interface Place {
  name: FoundKey['name'];
  public: string;
  key: string;
  on: readonly HostId[];
  /** The paths of certificates that should be signed with this key. */
  leaves: readonly string[];
}

/**
 * Finds the key pairs that the machines of a cluster share. All copies of a public key must match, because certificates from the wrong CA would break the
 * machines that do not trust it. `etcd` is etcd's CA, if it is not at kubeadm's path.
 */
export function keysOf(
  view: View,
  among: readonly HostId[],
  etcd?: FoundKey,
): { keys: readonly FoundKey[]; problems: readonly Finding[]; rotation: FoundRotation | null } {
  const rotation = rotationOf(view, among);
  const found = placesOf(view, among).map((place) => {
    if (place.name === etcd?.name) return { key: etcd, problems: [] };
    const both = place.name === 'etcd-ca' ? undefined : rotation?.keys.get(place.name);
    return both === undefined ? keyAt(view, place) : keyInRotation(view, place, both);
  });
  return {
    rotation,
    keys: found.flatMap(({ key }) => (key === null ? [] : [key])),
    problems: found.flatMap(({ problems }) => problems),
  };
}

function placesOf({ desired }: View, among: readonly HostId[]): readonly Place[] {
  const isAmong = (host: HostId): boolean => among.includes(host);
  const controlPlanes = [...desired.controlPlanes.keys()].filter(isAmong);
  const members = desired.members.map(({ host }) => host).filter(isAmong);
  const shared = clusterKeyFiles.map(({ name, public: path, key }) => ({
    name,
    public: path,
    key,
    on: controlPlanes,
    leaves: controlPlaneCertificateFiles.flatMap(({ issuer, certPath }) => (issuer === name ? [certPath] : [])),
  }));
  const ofEtcd = {
    name: 'etcd-ca',
    public: etcdCa.certPath,
    key: etcdCa.keyPath,
    on: [...new Set([...members, ...controlPlanes])],
    leaves: certificateFiles.map(({ certPath }) => certPath),
  } as const;
  return [...(desired.controlPlanes.size === 0 ? [] : shared), ofEtcd];
}

interface Copy {
  host: HostId;
  path: string;
  /** SHA-256 of the public key. */
  digest: string;
}

interface Found {
  key: FoundKey | null;
  problems: readonly Finding[];
}

function copiesOf(view: View, { public: path, key, on }: Place): { halves: readonly Copy[]; keys: readonly Copy[] } {
  const halves = on.flatMap((host): Copy[] => {
    const digest = publicKeySha256(textOn(view, host, path) ?? '');
    return digest === null ? [] : [{ host, path, digest }];
  });
  const keys = on.flatMap((host): Copy[] => {
    const digest = factIfKnown(view.facts, host, 'files')?.publicKeys.get(key);
    return digest === undefined ? [] : [{ host, path: key, digest }];
  });
  return { halves, keys };
}

/**
 * Checks the control planes' copies of a key pair that is being rotated, and returns the pair that currently signs. Each copy may be the old or the new key;
 * any other key causes a refusal.
 */
function keyInRotation(view: View, place: Place, { signs, other }: BothKeys): Found {
  const { halves, keys } = copiesOf(view, place);
  const known = [signs, other].map((held) => publicKeySha256(held.public));
  const problems = [...halves, ...keys]
    .filter(({ digest }) => !known.includes(digest))
    .map(({ host, path }) =>
      refusal('recover.keys-differ', `${path} on ${host} has neither key of the rotation`, host),
    );
  if (signs.on === null) problems.push(refusal('recover.key-missing', `no control plane has the key in ${place.key}`));
  return { key: { name: place.name, ...signs }, problems };
}

function keyAt(view: View, place: Place): Found {
  const { name, public: path, key } = place;
  const { halves, keys } = copiesOf(view, place);
  const usual = mostFrequent([...halves, ...keys]);
  const half = halves.find(({ digest }) => digest === usual?.digest);
  if (usual === undefined || half === undefined)
    return { key: null, problems: [refusal('recover.key-missing', `no machine of the cluster has ${path}`)] };
  const different = [...halves, ...keys].filter(({ digest }) => digest !== usual.digest);
  const source = keys.find(({ digest }) => digest === usual.digest)?.host ?? null;
  const text = textOn(view, half.host, path) ?? '';
  const problems = different.map((copy) =>
    refusal(
      'recover.keys-differ',
      `${copy.path} on ${copy.host} has a different public key from ${usual.path} on ${usual.host}`,
      copy.host,
    ),
  );
  // An external etcd can run without the private key of its CA, so only that key may be missing. Control planes need all their keys.
  if (source === null && name !== 'etcd-ca')
    problems.push(refusal('recover.key-missing', `no control plane has the key in ${key}`));
  const trusted = publicHalvesIn(text);
  const isOne = trusted.length < 2;
  const found = { name, public: isOne ? text : (trusted[0] ?? text), path: key, on: source };
  const wrong = problems.length > 0 ? problems : otherIssuer(view, place, { ca: text, host: half.host, isOne });
  const isSplit = wrong.length > 0 && keys.length === 0 && name === 'etcd-ca' && hasRotatedCa(view, place);
  return isSplit ? { key: { ...found, isSplit }, problems: [] } : { key: found, problems: wrong };
}

/** Whether a CA rotation explains why the machines' CA files differ: together they contain several CAs, and a rotation has created one of them. */
function hasRotatedCa(view: View, { public: path, on }: Place): boolean {
  const trusted = new Set(on.flatMap((host) => publicHalvesIn(textOn(view, host, path) ?? '')));
  return trusted.size > 1 && [...trusted].some((ca) => madeAt(ca) !== '');
}

/**
 * Returns a refusal if the CA file does not match the certificates in use. If the file has one CA, at least one certificate must be signed by it. If the file
 * has several CAs, a rotation is in progress. All certificates must then be signed by the first CA, because the new vault keeps only that CA.
 */
function otherIssuer(
  view: View,
  { public: path, on, leaves }: Place,
  { ca, host, isOne }: { ca: string; host: HostId; isOne: boolean },
): readonly Finding[] {
  const issued = on.flatMap((machine) =>
    leaves.flatMap((leaf) => {
      const text = textOn(view, machine, leaf);
      return text === undefined || tryParseCertificate(text) === null ? [] : [{ machine, leaf, text }];
    }),
  );
  const others = issued.filter(({ text }) => !chainsTo(text, ca));
  const [first] = others;
  if (first === undefined || (isOne && others.length < issued.length)) return [];
  const message = `${first.leaf} on ${first.machine} was not issued by the ${isOne ? '' : 'first '}CA in ${path} on ${host}`;
  return [refusal('recover.keys-differ', message, first.machine)];
}

/** Returns the most common of the machines' copies of a key, compared by digest. */
function mostFrequent(copies: readonly Copy[]): Copy | undefined {
  const count = ({ digest }: Copy): number => copies.filter((copy) => copy.digest === digest).length;
  return copies.toSorted((a, b) => count(b) - count(a))[0];
}
