import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { errorCodes } from './codes.ts';
import { asKeelsonError, KeelsonError } from './errors.ts';

it('an ended wait fails for the reason that its signal gives', async () => {
  const reason = new KeelsonError('interrupted', 'interrupted');
  const error: unknown = await sleep(1, undefined, { signal: AbortSignal.abort(reason) }).catch((e: unknown) => e);
  expect(error).not.toBe(reason);
  expect(asKeelsonError(error)).toBe(reason);
});

it('who has lost data is sent to keelson’s own command, and not to etcd’s', () => {
  const advice = Object.entries(errorCodes).map(([code, { action }]) => `${code}: ${action}`);
  expect(advice.filter((text) => /snapshot|force-new-cluster/.test(text))).toEqual([]);
  expect(advice.filter((text) => /restore a backup\b/i.test(text) && !text.includes('keelson restore'))).toEqual([]);
});

it('no error ends a command with exit code 0', () => {
  const codes = Object.keys(errorCodes) as (keyof typeof errorCodes)[];
  expect(codes.filter((code) => new KeelsonError(code, 'it has failed').exitCode === 0)).toEqual([]);
});
