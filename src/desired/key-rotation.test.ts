import { expect, it } from 'vitest';
import type { KeyRotation } from '../ports/key-rotation.ts';
import { changedByPass } from './key-rotation.ts';

const PKI = '/etc/kubernetes/pki';
const usual = [`--cluster-signing-cert-file=${PKI}/ca.crt`, `--root-ca-file=${PKI}/ca.crt`];
const withTwoCas = [`--cluster-signing-cert-file=${PKI}/signing-ca.crt`, `--root-ca-file=${PKI}/trusted-cas.crt`];
const at = (pass: KeyRotation['pass']) => ({
  keyRotation: { pass, begunAt: 'now', others: new Map([['kubernetes-ca' as const, 'the other CA']]) },
});

it('the first and the last pass change the controller manager’s arguments, and nothing else does', () => {
  expect(changedByPass(at('trust'), usual.join('\n'))).toEqual(withTwoCas);
  expect(changedByPass(at('issue'), withTwoCas.join('\n'))).toEqual([]);
  expect(changedByPass(at('drop'), withTwoCas.join('\n'))).toEqual(usual);
  expect(changedByPass({}, usual.join('\n'))).toEqual([]);
});
