import { publicHalvesIn } from '../model/trusted.ts';
import { type KeyAlgorithm, kindOfKey, publicKeyAlgorithm, tryParseCertificate } from '../model/x509.ts';
import type { KeyRotation } from '../ports/key-rotation.ts';
import { formerSigns } from '../ports/rotation.ts';
import type { CaName, ClusterKeyName } from '../ports/vault.ts';
import { paths } from './paths.ts';
import type { Desired } from './types.ts';

/** The names of Kubernetes' keys on the command line. */
export const keyWords = {
  'kubernetes-ca': 'kubernetes-ca',
  'front-proxy-ca': 'front-proxy-ca',
  'service-account': 'service-account-key',
} as const satisfies Record<ClusterKeyName, string>;

/** What messages call each of Kubernetes' keys. */
export const keyTitles: Readonly<Record<ClusterKeyName, string>> = {
  'kubernetes-ca': 'the Kubernetes CA',
  'front-proxy-ca': 'the front proxy’s CA',
  'service-account': 'the service accounts’ key',
};

export const caTitles: Readonly<Record<CaName, string>> = { ...keyTitles, 'etcd-ca': 'etcd’s CA' };

type Rotating = Pick<Desired, 'keyRotation' | 'anchored'>;

export function rotates({ keyRotation }: Rotating, name: ClusterKeyName): boolean {
  return keyRotation?.others.has(name) === true;
}

/** Returns the command that continues a rotation of Kubernetes' CAs or service account key. */
export function commandOf(rotation: KeyRotation): string {
  return ['keelson', ...argumentsOf(rotation)].join(' ');
}

export function argumentsOf({ others, back, stolen }: KeyRotation): readonly string[] {
  const flags = back === true ? ['--undo'] : stolen === true ? ['--stolen'] : [];
  return ['rotate', ...[...others.keys()].map((name) => keyWords[name]), ...flags];
}

/** Returns the public part of the key pair `name` that currently signs; empty when the vault has no such key. */
export function signerOf({ clusterKeys }: Pick<Desired, 'clusterKeys'>, name: ClusterKeyName): string {
  return publicHalvesIn(clusterKeys.get(name) ?? '')[0] ?? '';
}

/**
 * Returns the algorithm for a new service account key. Unless cluster.yaml names one, a rotation keeps the current key's: verifiers outside the cluster may
 * accept no other, and an adopted cluster's key may differ from its certificates.
 */
export function serviceAccountAlgorithm(desired: Pick<Desired, 'clusterKeys' | 'config'>): KeyAlgorithm {
  const { pki } = desired.config.spec;
  const current = kindOfKey(publicKeyAlgorithm(signerOf(desired, 'service-account')) ?? '');
  return pki.serviceAccountAlgorithm ?? current ?? pki.algorithm;
}

/** Returns the public parts of the signing key and, during a rotation, of the other trusted key. */
export function trustedPublicKeys(
  desired: Pick<Desired, 'clusterKeys' | 'keyRotation'>,
  name: ClusterKeyName,
): string[] {
  return [desired.clusterKeys.get(name), desired.keyRotation?.others.get(name)].filter((half) => half !== undefined);
}

/** Whether ca.crt contains both the old and the new Kubernetes CA in the current pass of a CA rotation. */
export function hasTwoCas(desired: Rotating): boolean {
  return rotates(desired, 'kubernetes-ca') && desired.keyRotation?.pass !== 'drop';
}

/**
 * Returns the controller manager's arguments while two Kubernetes CAs are trusted. They point it at two other files instead of ca.crt:
 * - signing-ca.crt has only the signing CA, because the controller manager refuses to sign with a file of two certificates
 *   (https://github.com/kubernetes/kubeadm/issues/1350).
 * - trusted-cas.crt has both CAs, and the controller manager publishes it for pods to trust. This is a separate file, so that the controller manager's restart
 *   need not wait until ca.crt has both CAs. With a company's CA, this file stays in use, and holds that CA's anchor.
 */
export function rotationArguments(desired: Rotating): readonly { name: string; value: string }[] {
  return TWO_CA_ARGUMENTS.filter(({ value }) => hasTwoCas(desired) || (desired.anchored && value === paths.trustedCas));
}

const TWO_CA_ARGUMENTS = [
  { name: 'cluster-signing-cert-file', value: paths.signingCa },
  { name: 'root-ca-file', value: paths.trustedCas },
];

/**
 * Returns the controller manager arguments that the current stage (`pass`) of a CA rotation will change, each as `--name=NEW-VALUE`. `manifest` is the
 * controller manager's manifest from before that stage.
 */
export function changedByPass(desired: Rotating, manifest: string): readonly string[] {
  return TWO_CA_ARGUMENTS.flatMap(({ name, value }) => {
    const isSet = rotationArguments(desired).some((one) => one.name === name);
    const [from, to] = isSet ? [paths.kubernetesCa, value] : [value, paths.kubernetesCa];
    return manifest.includes(`--${name}=${from}`) ? [`--${name}=${to}`] : [];
  });
}

/** Returns the cross-signed CA certificate that API servers send after their own during a CA rotation; empty when they send none. */
export function chainOf({ keyRotation }: Rotating): string {
  return keyRotation?.pass === 'issue' && !formerSigns(keyRotation) ? (keyRotation.cross ?? '') : '';
}

/**
 * Returns the time (ISO 8601) at which this CA was renewed, or a rotation created it. The time is read from the history, or from the CA's common name.
 * Returns an empty string if no rotation created the CA, or if the CA is being rotated now.
 */
export function replacedAt(
  desired: Pick<Desired, 'clusterKeys' | 'keyRotation' | 'rotatedAt'>,
  name: ClusterKeyName,
): string {
  if (rotates(desired, name)) return '';
  const commonName = tryParseCertificate(signerOf(desired, name))?.subject.commonName ?? '';
  const stamp = /^.*-(\d{4})(\d\d)(\d\d)t(\d\d)(\d\d)(\d\d)z$/;
  const named = stamp.test(commonName) ? commonName.replace(stamp, '$1-$2-$3T$4:$5:$6.000Z') : '';
  return desired.rotatedAt?.get(name) ?? named;
}
