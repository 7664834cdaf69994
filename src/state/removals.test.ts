import { expect, it } from 'vitest';
import type { ClusterConfig } from '../config/schema.ts';
import { type Access, endingAdvice, keptAccess, nextRemovals } from './removals.ts';

const configOf = (admins: string[]) =>
  ({
    spec: { access: { admins }, vault: { recipients: [] }, backup: { to: [{ kind: 's3', bucket: 'b' }] } },
  }) as unknown as ClusterConfig;

/** A cluster whose only key is an encryption key. Its runs are killed right after the record. */
function team() {
  const vault = { clusterKeys: new Map(), reseal: null, applied: configOf(['dora']) } as unknown as Access['vault'];
  const useKey = (name: string) => Object.assign(vault, { encryption: { reads: [name] } });
  const begin = (admins: string[], bound: string[] = []) => {
    vault.removals = nextRemovals({ vault, config: configOf(admins), bound }, '2026-01-01') ?? vault.removals ?? [];
  };
  useKey('first');
  return { vault, useKey, begin, kept: (admins: string[] = []) => keptAccess({ vault, config: configOf(admins) }) };
}

it('records an administrator once, so that a rotation ends the access whatever an old record or binding says', () => {
  const { useKey, begin, kept } = team();
  begin([]);
  expect(kept()?.keys).toEqual(['encryption-key:first']);
  useKey('second');
  begin([], ['dora']);
  expect(kept()).toBeNull();
});

it('is silent only after an applied return, and covers the new keys at the next removal', () => {
  const { vault, useKey, begin, kept } = team();
  begin([]);
  vault.applied = configOf([]);
  expect(kept(['dora'])).not.toBeNull();
  begin(['dora']);
  delete vault.applied;
  expect(kept(['dora'])).toBeNull();
  useKey('second');
  begin([]);
  expect(kept()?.keys).toEqual(['encryption-key:second']);
});

it('goes on warning until the credentials of the backup targets are replaced too', () => {
  const { vault, useKey, begin, kept } = team();
  vault.backupAccess = new Map([['s3 /b', 'old']]);
  begin([]);
  useKey('second');
  const left = kept();
  expect(left && endingAdvice(left)).toMatch(/^run keelson backup access --replace/);
  vault.backupAccess = new Map([['s3 /b', 'new']]);
  expect(kept()).toBeNull();
});
