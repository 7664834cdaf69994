import { encryptionFile } from '../../desired/encryption.ts';
import type { FactRef, View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { Secret } from '../../model/secret.ts';
import { joinWords } from '../../model/text.ts';
import type { EncryptionState } from '../../ports/encryption.ts';
import { serversBehind } from '../../state/keys/encrypting-servers.ts';
import {
  type EncryptionPass,
  encryptionPasses,
  nextPass,
  noteIn,
  recordedEncryption,
  switchedOff,
} from '../../state/keys/encryption.ts';
import { verdictFor } from '../lib/compare.ts';
import { hostsParam, textParams, wordParam } from '../lib/params.ts';
import { defineStep } from '../lib/types.ts';
import { keysFrom } from './note.ts';

const KEY_BYTES = 32;
const rotations = ['none', 'begins', 'stolen'] as const;
type Rotation = (typeof rotations)[number];
type Params = { to: EncryptionPass; serial: number; rotation: Rotation; hosts: readonly HostId[] };
type Stored = { to: EncryptionPass; serial: string; rotation: Rotation; hosts: string };

const titles: Readonly<Record<EncryptionPass, string>> = {
  read: 'encryption: add a key that all API servers can decrypt with',
  write: 'encryption: change how API servers write to etcd',
  drop: 'encryption: remove unused keys from the API servers',
};

function ofServers(hosts: readonly HostId[]): readonly FactRef[] {
  return hosts.flatMap((on) => (['files', 'node'] as const).map((fact) => ({ on, fact })));
}

/**
 * Encryption at rest is changed in several passes. This step begins the next pass by recording it in the vault. It first checks with fresh facts that the pass
 * may begin.
 */
export const encryptionMoved = defineStep<Params, Stored>({
  kind: 'encryption-moved',
  risk: 'safe',
  parse: (params) => ({
    to: wordParam(params, 'to', encryptionPasses),
    serial: Number(textParams('serial')(params).serial),
    rotation: wordParam(params, 'rotation', rotations),
    hosts: hostsParam(params),
  }),
  title: ({ to }) => titles[to],
  reads: ({ hosts }) => ['vault', 'etcd', ...ofServers(hosts)],
  judge: ({ serial }, view) => {
    if ((recordedEncryption(view)?.serial ?? 0) >= serial) return { is: 'satisfied' };
    const summaries = differences(view);
    return verdictFor(
      (summaries.length > 0 ? summaries : ['record the pass in the vault']).map((summary) => ({ summary })),
    );
  },
  apply: async ({ to, serial, rotation }, ctx, view) => {
    const begun = {
      begunAt: ctx.clock.now().toISOString(),
      ...(rotation === 'stolen' ? { stolen: true as const } : {}),
    };
    const next = nextPass(view, rotation === 'none' ? undefined : begun, ctx.random.hex(4));
    if (next?.pass !== to || next.state.serial !== serial)
      throw new KeelsonError(
        'plan.stale',
        'the control planes or etcd have changed since the plan was made, so the planned change to encryption at rest cannot begin',
      );
    const added = await keysFrom(ctx, noteIn(view), next.state);
    if (next.creates !== undefined)
      added.set(next.creates, new Secret(Buffer.from(ctx.random.hex(KEY_BYTES), 'hex').toString('base64')));
    await ctx.vault.storeEncryption(next.state, added);
  },
});

/** Describes how the planned encryption state differs from the one in the vault. */
function differences(view: View): readonly string[] {
  const [from, to] = [recordedEncryption(view), view.desired.encryption];
  if (to === undefined) return [];
  const only = <T>(one: readonly T[] = [], other: readonly T[] = []) => one.filter((item) => !other.includes(item));
  const inEtcd = Object.keys(noteIn(view)?.keys ?? {});
  const [clear, encrypted] = [only(from?.resources, to.resources), to.since === from?.since ? [] : to.resources];
  return [
    ...only(to.reads, from?.reads).map((name) =>
      inEtcd.includes(name) ? `restore ${name}, which etcd’s data needs` : 'create a key, sealed in the vault',
    ),
    ...(encrypted.length === 0 ? [] : [`encrypt ${joinWords(encrypted)} with the newest key`]),
    ...(clear.length === 0 ? [] : [`no longer encrypt ${joinWords(clear)}: whoever reads etcd’s disk can read them`]),
    ...only(from?.reads, to.reads).map((name) => `retire ${name}; the vault keeps it for older backups`),
  ];
}

/**
 * Verifies that every API server has loaded the encryption configuration that the vault records. Only after this step does keelson rewrite the stored objects,
 * and remove the old EncryptionConfiguration files.
 */
export const encryptionInUse = defineStep<readonly HostId[], { hosts: string }>({
  kind: 'encryption-in-use',
  traits: { onlyWaits: true },
  risk: 'safe',
  settleMs: 30_000,
  parse: hostsParam,
  title: () => 'verify that all API servers have the same encryption keys',
  reads: (hosts) => ['vault', ...ofServers(hosts)],
  judge: (_hosts, view) => verdictFor(serversBehind(view).map((summary) => ({ summary }))),
  apply: async () => {},
});

export const encryptionRotated = defineStep({
  kind: 'encryption-rotated',
  risk: 'safe',
  title: () => 'end the rotation of the encryption key',
  reads: () => ['vault'],
  judge: (_params, { desired }) =>
    verdictFor(desired.encryption?.rotation === undefined ? [] : [{ summary: 'record the end in the vault' }]),
  apply: async (_params, { vault }, { desired }) => {
    if (desired.encryption === undefined) return;
    const { rotation: _rotation, ...state }: EncryptionState = desired.encryption;
    await vault.storeEncryption(state, new Map());
  },
});

/**
 * Records that the user's own keys have replaced the vault's. `apply` does so when all API servers use the user's file. A restore does so when the backup's
 * objects are encrypted with the user's keys.
 */
export const encryptionGivenUp = defineStep({
  kind: 'encryption-given-up',
  risk: 'safe',
  title: () => 'encryption: hand over to your own keys',
  reads: () => ['vault'],
  judge: (_params, { desired }) =>
    verdictFor(
      encryptionFile(desired.encryption) === null ? [] : [{ summary: 'the vault keeps its keys for later backups' }],
    ),
  apply: async (_params, { vault }, { desired }) => {
    if (desired.encryption !== undefined) await vault.storeEncryption(switchedOff(desired.encryption), new Map());
  },
});
