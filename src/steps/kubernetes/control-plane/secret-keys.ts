import { posix } from 'node:path';
import { SECRET_KEYS, secretKeysFile } from '../../../desired/secret-keys.ts';
import type { Member } from '../../../desired/types.ts';
import { clientEndpoint } from '../../../facts/etcd.ts';
import { parseTexts } from '../../../facts/files.ts';
import type { View } from '../../../facts/types.ts';
import { digestOf } from '../../../model/canonical-json.ts';
import { KeelsonError } from '../../../model/errors.ts';
import { finding } from '../../../model/finding.ts';
import type { HostId } from '../../../model/ids.ts';
import { Secret } from '../../../model/secret.ts';
import { runRead } from '../../../ports/answer.ts';
import { makeDirectory, readSecretFiles } from '../../../ports/commands/files/files.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { isControlPlane } from '../../../state/control-plane/control-plane.ts';
import { memberHealth } from '../../../state/etcd/member-health.ts';
import { factIfKnown, factOf, fileExists } from '../../../state/fact.ts';
import { replyOrThrow } from '../../etcd/member-reply.ts';
import { verdictFor } from '../../lib/compare.ts';
import { placeFiles } from '../../lib/place-files.ts';
import { runOrThrow } from '../../lib/run-or-throw.ts';
import { defineStep } from '../../lib/types.ts';

/**
 * Ensures that every control plane has the keys with which Secrets are encrypted, and that every backup contains these keys. A copy is stored in etcd,
 * encrypted like the vault. New control planes get the keys from this copy, also after a restore to new machines.
 */
export const secretKeys = defineStep({
  kind: 'secret-keys',
  risk: 'safe',
  attempts: 2,
  title: (_params, on) => `give ${on} the keys that encrypt Secrets`,
  reads: (_params, on) => [{ on, fact: 'files' }, { on, fact: 'node' }, 'etcd', 'vault'],
  judge: (_params, view, on) => {
    const path = secretKeysFile(view.desired.config);
    if (path === null) return { is: 'satisfied' };
    const file = factOf(view, on, 'files').at.get(path);
    const kept = keptKeys(view);
    if (file !== undefined && file.is !== 'absent') {
      // A link or a directory at this path was set up by somebody on purpose, so keelson leaves it alone.
      const { sha256 } = file.is === 'file' ? file : {};
      if (sha256 === undefined || secretKeysHost(view) !== on || kept === digestFor(view, sha256))
        return { is: 'satisfied' };
      const changes = [{ summary: `store ${path} in etcd, encrypted so that only the vault’s recipients can read it` }];
      return { is: 'needed', changes, title: 'include the keys that encrypt Secrets in backups, sealed' };
    }
    if (kept !== undefined || secretKeysHost(view) !== null || comesFromBackup(view))
      return verdictFor([{ summary: `create ${path} (600)` }]);
    // The missing file is no error on an existing control plane, because its API server may use another key file.
    if (isControlPlane(view, on)) return { is: 'satisfied' };
    return { is: 'blocked', finding: finding('kube.secret-keys', 'error', lacks(on, path), { host: on }) };
  },
  apply: async (_params, ctx, view, on) => {
    const path = secretKeysFile(view.desired.config);
    const member =
      view.desired.members.find(({ host }) => memberHealth(view, host) === null) ?? view.desired.members[0];
    if (path === null || member === undefined) throw new Error('there are no keys, or there is no etcd');
    if (fileExists(factOf(view, on, 'files'), path)) await save(ctx, view, member, path);
    else await place(ctx, view, member, path);
  },
});

async function save(ctx: StepContext, view: View, member: Member, path: string): Promise<void> {
  const { stdout } = await runRead(ctx.host, readSecretFiles([path]), ctx.signal);
  const text = parseTexts(stdout).get(path);
  const sha256 = factOf(view, ctx.host.id, 'files').at.get(path);
  if (text === undefined || sha256?.is !== 'file') throw new Error(`${path} has gone`);
  const sealed = await ctx.vault.seal(new Secret(text));
  const value = `${digestFor(view, sha256.sha256 ?? '')}\n${sealed}`;
  replyOrThrow(member, await ctx.etcd.put(clientEndpoint(view.desired, member), SECRET_KEYS, value, ctx.signal));
}

async function place(ctx: StepContext, view: View, member: Member, path: string): Promise<void> {
  const on = ctx.host.id;
  const endpoint = clientEndpoint(view.desired, member);
  const { value } = replyOrThrow(member, await ctx.etcd.get(endpoint, SECRET_KEYS, ctx.signal, { linearizable: true }));
  if (value === null) throw new KeelsonError('kube.secret-keys', lacks(on, path), { host: on });
  const folder = posix.dirname(path);
  if (!fileExists(factOf(view, on, 'files'), folder)) await runOrThrow(ctx, makeDirectory(folder, '700'));
  const content = await ctx.vault.unseal(value.slice(value.indexOf('\n') + 1));
  await placeFiles(ctx, view, on, [{ path, content, mode: '600' }]);
}

function lacks(on: HostId, path: string): string {
  return `${on} has no ${path}, which contains the keys that encrypt Secrets`;
}

/**
 * Returns the first control plane that has the file with the Secret encryption keys. Only this machine's file is compared with the copy in etcd, because the
 * control planes' files differ during a key rotation.
 */
export function secretKeysHost({ desired, facts }: View): HostId | null {
  const path = secretKeysFile(desired.config);
  const has = (on: HostId): boolean => {
    return path !== null && factIfKnown(facts, on, 'files')?.at.get(path)?.is === 'file';
  };
  return desired.nodes.find(({ host, role }) => role === 'control-plane' && has(host))?.host ?? null;
}

/** Returns the digest of the copy of the Secret encryption keys in etcd; undefined when there is no copy, or etcd does not answer. */
function keptKeys({ facts }: View): string | undefined {
  if (facts.etcd.is !== 'known') return undefined;
  return [...facts.etcd.value.endpoints.values()].find(({ secretKeys: kept }) => kept !== undefined)?.secretKeys;
}

/** Returns a digest that changes when the key file or the vault's recipients change. */
function digestFor({ facts }: View, sha256: string): string {
  const recipients = facts.vault.is === 'known' && facts.vault.value.is === 'open' ? facts.vault.value.recipients : [];
  return digestOf([sha256, (recipients ?? []).toSorted((a, b) => (a < b ? -1 : 1))]);
}

function comesFromBackup({ facts }: View): boolean {
  return facts.vault.is === 'known' && facts.vault.value.is === 'open' && facts.vault.value.identity.seed !== undefined;
}
