import type { RotationReport } from '../../../operations/status/rotation-status.ts';
import { joinAllWords } from './text.ts';

type RotationPass = NonNullable<RotationReport['rotation']>['pass'];

const NEXT: Readonly<Record<RotationPass, string>> = {
  trust: 'The next pass issues all certificates of etcd again. Nothing restarts.',
  issue:
    'The next pass drops the other CA: members and API servers restart one by one, and refuse its certificates from then on. Before that, give the new ca.crt and new certificates to other clients of etcd: keelson certificates client.',
  drop: 'The rotation ends when every member refuses the other CA.',
};

const NEXT_FOR_PODS: Readonly<Record<RotationPass, string>> = {
  trust:
    'The next pass issues all certificates again. Nothing restarts. Before that, clients must load ca.crt from their Secret again.',
  issue:
    'The next pass drops the other CA: members restart one by one, and refuse its certificates from then on. Before that, clients must load their certificate from their Secret again.',
  drop: NEXT.drop,
};

const PASSES: Readonly<Record<RotationPass, string>> = {
  trust: 'pass 1 of 3: all components trust the old key and the new one',
  issue: 'pass 2 of 3: the new key signs',
  drop: 'pass 3 of 3: only the new key is trusted',
};

const BACK: Readonly<Record<RotationPass, string>> = {
  trust: '',
  issue: 'the old key signs again',
  drop: 'only the old key is trusted',
};

const NEXT_FOR_KEYS: Readonly<Record<RotationPass, string>> = {
  trust: 'In the next pass the new keys sign. Kubeconfigs and tokens of the old keys keep working.',
  issue:
    'After the next pass kubeconfigs and tokens of the old keys are refused. Before that, give people new ones: keelson kubeconfig.',
  drop: 'The rotation ends when every API server and kubelet refuses the old keys.',
};

export function rotationLines(
  { etcdCa, kubernetes, rotation, keyRotation, encryption }: RotationReport,
  kind: 'cluster' | 'etcd',
): string[] {
  const signing = [
    caLine('etcd’s CA', etcdCa),
    ...(kubernetes === undefined
      ? []
      : [
          caLine('The Kubernetes CA', kubernetes.ca),
          caLine('The front proxy’s CA', kubernetes.frontProxyCa),
          `The service accounts’ key has the id ${kubernetes.serviceAccountKey.id}.`,
        ]),
    ...(encryption === undefined ? [] : encryptionLines(encryption)),
  ];
  if (keyRotation !== undefined) {
    const { names, pass, undoing, begunAt, leftBehind, next } = keyRotation;
    return [
      ...signing,
      `A rotation of ${joinAllWords(names)} began on ${begunAt.slice(0, 10)}.`,
      ...progress(keyRotation),
      ...(undoing ? [] : [NEXT_FOR_KEYS[pass]]),
      ...leftBehind.map(({ message, action }) => `  ${message}. ${action}`),
      `To continue, run ${next}.`,
    ];
  }
  if (rotation === undefined && encryption?.rotation !== undefined) return signing;
  if (rotation === undefined) return [...signing, 'No rotation is in progress.'];
  return [
    ...signing,
    `A rotation of etcd’s CA began on ${rotation.begunAt.slice(0, 10)}. The other CA is ${rotation.other}.`,
    ...progress(rotation),
    rotation.undoing
      ? 'To continue, run keelson rotate etcd-ca --undo.'
      : (kind === 'etcd' ? NEXT_FOR_PODS : NEXT)[rotation.pass],
  ];
}

const ENCRYPTION_PASSES = {
  read: 'pass 1 of 3: all API servers read with the new key',
  write: 'pass 2 of 3: the new key encrypts, and all objects are written again',
  drop: 'pass 3 of 3: the old key leaves the control planes',
};

function encryptionLines({ key, resources, missing, rotation }: NonNullable<RotationReport['encryption']>): string[] {
  const state =
    key === null ? 'No encryption key is in use.' : `The encryption key for ${joinAllWords(resources)} is ${key}.`;
  const lacks = missing.length === 0 ? [] : ['This pass still lacks:', ...missing.map((one) => `  ${one}`)];
  if (rotation === undefined)
    return [state, ...lacks, ...(lacks.length === 0 ? [] : ['To continue, run keelson apply.'])];
  return [
    state,
    `A rotation of the encryption key began on ${rotation.begunAt.slice(0, 10)}.`,
    `It is at ${ENCRYPTION_PASSES[rotation.pass]}.`,
    ...(lacks.length === 0 ? ['This pass is complete.'] : lacks),
    'To continue, run keelson rotate encryption-key.',
  ];
}

function caLine(what: string, { subject, notAfter }: RotationReport['etcdCa']): string {
  return `${what} is ${subject}, and expires on ${notAfter.slice(0, 10)}.`;
}

function progress({
  pass,
  undoing,
  missing,
}: {
  pass: RotationPass;
  undoing: boolean;
  missing: readonly string[];
}): string[] {
  return [
    undoing ? `It is being undone: ${BACK[pass]}.` : `It is at ${PASSES[pass]}.`,
    ...(missing.length === 0
      ? ['This pass is complete.']
      : ['This pass still lacks:', ...missing.map((one) => `  ${one}`)]),
  ];
}
