import { clusterKeyFiles } from '../../desired/cluster-keys.ts';
import { crossSigns } from '../../desired/company-ca.ts';
import { commandOf, keyTitles } from '../../desired/key-rotation.ts';
import { API_SERVER_CERTIFICATE } from '../../desired/node-certificates.ts';
import type { Ports } from '../../engine/types.ts';
import type { View } from '../../facts/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { Secret } from '../../model/secret.ts';
import { joinWords } from '../../model/text.ts';
import { certificatesIn, publicHalvesIn } from '../../model/trusted.ts';
import { chainsTo, publicKeySha256 } from '../../model/x509.ts';
import type { KeyRotationRecord } from '../../ports/key-rotation.ts';
import { rankOf } from '../../ports/rotation.ts';
import type { ClusterKey, ClusterKeyName } from '../../ports/vault.ts';
import { factOf } from '../../state/fact.ts';
import { markOn } from '../../state/keys/key-files.ts';
import { secretOn } from './contents.ts';

/** The public half of a key pair, the path of its private key, and a control plane that has that key. */
interface Held {
  public: string;
  path: string;
  on: HostId | null;
}

export interface BothKeys {
  signs: Held;
  other: Held;
}

/**
 * A rotation of Kubernetes' keys, as found in the files on the control planes. It is in its `issue` pass, in which certificates are reissued with the new keys.
 */
export interface FoundRotation {
  begunAt: string;
  back?: true;
  stolen?: true;
  keys: ReadonlyMap<ClusterKeyName, BothKeys>;
  /**
   * The new Kubernetes CA's certificate, cross-signed by the old CA, as PEM. If keelson has to cross-sign it again, this is instead the old CA and the location
   * of its private key (`Held`). Null if neither is available.
   */
  cross: string | Held | null;
}

/**
 * Finds a key rotation that is in its `issue` pass, in which certificates are reissued with the new key. Only in this pass may the cluster use certificates and
 * tokens from both the old and the new key. The recovered vault must therefore trust both keys until the pass ends. Returns null in the other passes, because
 * one key has signed everything, and `apply` can drop the other key.
 */
export function rotationOf(view: View, among: readonly HostId[]): FoundRotation | null {
  const hosts = among.filter(
    (on) => view.desired.controlPlanes.has(on) && view.facts.hosts.get(on)?.files.is === 'known',
  );
  const [mark] = hosts
    .flatMap((on) => markOn(view, on) ?? [])
    .toSorted((a, b) => Date.parse(b.begunAt) - Date.parse(a.begunAt) || rankOf(b) - rankOf(a));
  if (mark?.pass !== 'issue') return null;
  const textsAt = (path: string) => hosts.flatMap((on) => factOf(view, on, 'files').text.get(path) ?? []);
  const keys = clusterKeyFiles.flatMap(({ name, public: path, key }) => {
    const halves = textsAt(path).flatMap(publicHalvesIn);
    const [first, second] = (mark.keys[name] ?? []).flatMap((digest): Held[] => {
      const half = halves.find((one) => publicKeySha256(one) === digest);
      const on = hosts.find((host) => factOf(view, host, 'files').publicKeys.get(key) === digest) ?? null;
      return half === undefined ? [] : [{ public: half, path: key, on }];
    });
    if (first === undefined || second === undefined) return [];
    if (first.on !== null) return [[name, { signs: first, other: second }] as const];
    // `first` is the key that should sign, but no control plane has its private key. Normally `first` is the new key, so it cannot have signed anything yet,
    // and the result omits this pair of keys. In a rollback (`mark.back`), both keys have signed already, so the result keeps both, with `second` as the
    // signer.
    return mark.back === true ? [[name, { signs: second, other: first }] as const] : [];
  });
  if (keys.length === 0) return null;
  const back = mark.back === true ? { back: true as const } : {};
  const ca = new Map(keys).get('kubernetes-ca');
  const stolen = mark.stolen === true ? { stolen: true as const } : {};
  const cross =
    ca === undefined || mark.stolen === true ? null : crossOf(ca, mark.back === true, textsAt(API_SERVER_CERTIFICATE));
  return { begunAt: mark.begunAt, ...back, ...stolen, keys: new Map(keys), cross };
}

/**
 * Finds the cross-signed certificate of the new Kubernetes CA. `served` holds the API servers' certificate chains. The function picks the chain of a server
 * certificate from the new CA, and looks for the cross-signed certificate in that chain.
 */
function crossOf({ signs, other }: BothKeys, isBack: boolean, served: readonly string[]): FoundRotation['cross'] {
  const next = isBack ? other : signs;
  const issued = served.find((text) => chainsTo(text, next.public));
  if (issued === undefined) return isBack || other.on === null || !crossSigns(other.public) ? null : other;
  const isCross = (one: string) => one !== next.public && publicKeySha256(one) === publicKeySha256(next.public);
  return certificatesIn(issued).find(isCross) ?? null;
}

/** Returns the `keelson rotate` command that finishes the key rotation that was found on the control planes. */
export function commandFor({ keys, cross: _cross, ...state }: FoundRotation): string {
  const others = new Map([...keys].map(([name, { other }]) => [name, other.public]));
  return commandOf({ ...state, pass: 'issue', others });
}

export function rotationFinding(found: FoundRotation): Finding {
  const what = joinWords([...found.keys.keys()].map((name) => keyTitles[name]));
  const message = `a rotation of ${what} is in progress: the new vault trusts both keys until the rotation has finished`;
  const isAlone = found.keys.has('kubernetes-ca') && found.back !== true && found.cross === null;
  const alone =
    ' The old CA cannot cross-sign the new one: people need new kubeconfigs at once, and pods of your own that use the API need a restart.';
  const action = `When the vault is recovered, run ${commandFor(found)} until it finishes.${isAlone ? alone : ''}`;
  return finding('recover.rotation', 'warning', message, { action });
}

/** Returns the new vault's record of an unfinished key rotation. `signers` has the key pairs that were read from the control planes. */
export async function rotationRecord(
  ports: Ports,
  found: FoundRotation,
  signers: ReadonlyMap<ClusterKeyName, ClusterKey>,
  signal: AbortSignal,
): Promise<KeyRotationRecord> {
  const { keys, cross: source, ...state } = found;
  const pairs = [...signers].flatMap(([name, signs]) => {
    const half = keys.get(name)?.other.public;
    if (half === undefined) return [];
    const other = { public: half, key: new Secret('') };
    return [[name, state.back === true ? { former: signs, next: other } : { former: other, next: signs }] as const];
  });
  const next = keys.get('kubernetes-ca')?.signs.public ?? '';
  const cross = source === null || typeof source === 'string' ? source : await crossSigned(ports, next, source, signal);
  return { ...state, pass: 'issue', keyLost: true, keys: new Map(pairs), ...(cross === null ? {} : { cross }) };
}

async function crossSigned(ports: Ports, next: string, former: Held, signal: AbortSignal): Promise<string | null> {
  if (former.on === null) return null;
  const key = await secretOn(ports, former.on, former.path, signal);
  return ports.pki.crossSign(next, { certificate: former.public, key });
}
