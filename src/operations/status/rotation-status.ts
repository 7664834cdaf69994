import { commandOf, keyWords, signerOf } from '../../desired/key-rotation.ts';
import type { Ports } from '../../engine/types.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { Finding } from '../../model/finding.ts';
import { tokenKeyId } from '../../model/token-key.ts';
import { certificatesIn } from '../../model/trusted.ts';
import { parseCertificate } from '../../model/x509.ts';
import type { Rotation, RotationPass } from '../../ports/rotation.ts';
import { clusterKeyNames, sealedError } from '../../ports/vault.ts';
import { keysLacking } from '../../state/keys/key-rotation.ts';
import { rotationWorkLeft } from '../../state/keys/rotation.ts';
import { findLeftBehind } from '../findings/left-behind.ts';
import { makePlan, refused, type Subject } from '../run/run.ts';
import { type EncryptionReport, encryptionReport } from './encryption-status.ts';

/** The progress of a CA rotation. */
export interface RotationReport {
  cluster: string;
  /** The etcd CA that currently signs certificates. */
  etcdCa: { subject: string; notAfter: string };
  /** The Kubernetes CAs and the service account key that currently sign. Absent for an etcd without control planes. */
  kubernetes?: {
    ca: { subject: string; notAfter: string };
    frontProxyCa: { subject: string; notAfter: string };
    /** The key that signs service account tokens. `id` is the key ID (`kid`) in these tokens. */
    serviceAccountKey: { id: string };
  };
  /** Absent when no rotation of Kubernetes' keys is in progress. */
  keyRotation?: {
    /** The keys that are being replaced, as the command line names them. */
    names: readonly string[];
    pass: RotationPass;
    undoing: boolean;
    begunAt: string;
    missing: readonly string[];
    /**
     * Unmanaged clients that a later pass may break, such as pods that started before the new CA was published. The list is empty until the current pass is
     * complete.
     */
    leftBehind: readonly Finding[];
    /** The command that continues the rotation. */
    next: string;
  };
  /** Absent when keelson manages no key for encryption at rest (`spec.encryption`). */
  encryption?: EncryptionReport;
  /** Absent when no rotation of etcd's CA is in progress. */
  rotation?: {
    pass: RotationPass;
    undoing: boolean;
    /** The start time of the rotation, in ISO 8601. */
    begunAt: string;
    /** The subject of the second CA in the rotation, which currently does not sign certificates. */
    other: string;
    /** Descriptions of the work that is left in this pass. The next pass can begin when the list is empty. */
    missing: readonly string[];
  };
}

/** Reads the progress of a CA rotation. Changes nothing. Rejects if the vault is an old copy. */
export async function readRotation(
  { subject, ports }: { subject: Subject; ports: Ports },
  signal: AbortSignal,
): Promise<RotationReport> {
  const { result, planned: view } = await makePlan(subject, ports, { kind: 'apply' }, signal);
  const { vault } = view.facts;
  if (vault.is === 'unknown') throw new KeelsonError(vault.code ?? 'vault.unreadable', vault.because);
  if (vault.value.is === 'sealed') throw sealedError(vault.value);
  const old = result.ok ? [] : result.refusals.filter(({ code }) => code === 'safety.vault-old');
  if (old.length > 0) throw refused(old);
  const { cluster, caCertificate, rotation } = view.desired;
  if (caCertificate === null) throw new KeelsonError('vault.absent', `${cluster.name} has no CA of etcd yet`);
  const report = {
    cluster: cluster.name,
    etcdCa: caOf(caCertificate),
    ...(await ofKubernetes(view, ports, signal)),
    ...encryptionReport(view),
  };
  return rotation === undefined ? report : { ...report, rotation: progressOf(rotation, rotationWorkLeft(view)) };
}

export function progressOf(rotation: Rotation, missing: readonly string[]): NonNullable<RotationReport['rotation']> {
  const { pass, back, begunAt } = rotation;
  const [other = ''] = certificatesIn(rotation.other);
  return { pass, undoing: back === true, begunAt, other: parseCertificate(other).subject.text, missing };
}

export function caOf(certificate: string): { subject: string; notAfter: string } {
  const { subject, notAfter } = parseCertificate(certificate);
  return { subject: subject.text, notAfter };
}

async function ofKubernetes(
  view: View,
  { kube }: Ports,
  signal: AbortSignal,
): Promise<Pick<RotationReport, 'kubernetes' | 'keyRotation'>> {
  const { desired } = view;
  if (desired.clusterKeys.size < clusterKeyNames.length) return {};
  const kubernetes = {
    ca: caOf(signerOf(desired, 'kubernetes-ca')),
    frontProxyCa: caOf(signerOf(desired, 'front-proxy-ca')),
    serviceAccountKey: { id: tokenKeyId(signerOf(desired, 'service-account')) },
  };
  if (desired.keyRotation === undefined) return { kubernetes };
  const { pass, back, begunAt, others } = desired.keyRotation;
  const missing = keysLacking(view);
  const leftBehind = missing.length === 0 ? await findLeftBehind(view, kube, signal) : [];
  const names = [...others.keys()].map((name) => keyWords[name]);
  const next = commandOf(desired.keyRotation);
  return { kubernetes, keyRotation: { names, pass, undoing: back === true, begunAt, missing, leftBehind, next } };
}
