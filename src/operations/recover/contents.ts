import { accessFilesOf } from '../../desired/backup.ts';
import type { Ports } from '../../engine/types.ts';
import { parseTexts } from '../../facts/files.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { Secret } from '../../model/secret.ts';
import { runRead } from '../../ports/answer.ts';
import { readSecretFiles } from '../../ports/commands/files/files.ts';
import { factIfKnown } from '../../state/fact.ts';
import type { RecoveredVault, VaultRemains } from '../../vault/recover.ts';
import { recoverEncryption } from './encryption.ts';
import type { Recovery } from './judge.ts';

/** Assembles the contents of the new vault. The private keys are read from the machines. */
export async function contentsOf(
  view: View,
  ports: Ports,
  { identity, inventory, keys }: Recovery,
  remains: VaultRemains,
  signal: AbortSignal,
): Promise<RecoveredVault> {
  const read = await Promise.all(
    keys.map(async ({ name, public: half, path, on }) => {
      const key = on === null ? null : await secretOn(ports, on, path, signal);
      return { name, public: half, key };
    }),
  );
  const etcdCa = read.find(({ name }) => name === 'etcd-ca');
  if (etcdCa === undefined) throw new Error('etcd has no CA');
  return {
    identity,
    inventory,
    etcdCa: { certificate: etcdCa.public, key: etcdCa.key ?? remains.etcdCa?.key ?? null },
    clusterKeys: new Map(
      read.flatMap(({ name, public: half, key }) =>
        name === 'etcd-ca' || key === null ? [] : [[name, { public: half, key }]],
      ),
    ),
    ...(await recoverEncryption(view, ports, remains.encryption, signal)),
    joining: remains.joining,
    told: remains.told,
    ...(remains.removals === undefined ? {} : { removals: remains.removals }),
    // Credentials from the machines take precedence, because they are in use. Credentials from the old vault may be outdated.
    backupAccess: new Map([...remains.backupAccess, ...(await accessOn(view, ports, signal))]),
  };
}

export async function secretOn({ machines }: Ports, on: HostId, path: string, signal: AbortSignal): Promise<Secret> {
  const machine = machines.get(on);
  const { stdout } =
    machine === undefined ? { stdout: '' } : await runRead(machine.read, readSecretFiles([path]), signal);
  const text = parseTexts(stdout).get(path);
  if (text === undefined) throw new KeelsonError('recover.key-missing', `${path} has gone from ${on}`, { host: on });
  return new Secret(text);
}

/** Reads the keys and credentials with which the machines save backups. */
async function accessOn(view: View, ports: Ports, signal: AbortSignal): Promise<ReadonlyMap<string, Secret>> {
  const found = await Promise.all(
    accessFilesOf(view.desired.config).map(async ({ path, name }): Promise<[string, Secret][]> => {
      const holder = view.desired.members.find(({ host }) => {
        return factIfKnown(view.facts, host, 'files')?.at.get(path)?.is === 'file';
      });
      return holder === undefined ? [] : [[name, await secretOn(ports, holder.host, path, signal)]];
    }),
  );
  return new Map(found.flat());
}
