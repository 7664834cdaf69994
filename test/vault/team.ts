import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { paths } from '../../src/desired/paths.ts';
import { acquireLock, releaseLock } from '../../src/engine/lock.ts';
import { fenced } from '../../src/host/fence.ts';
import { KeelsonError } from '../../src/model/errors.ts';
import { type HostId, hostId, type RunId } from '../../src/model/ids.ts';
import { Secret } from '../../src/model/secret.ts';
import { fetchVault } from '../../src/operations/vault/fetch.ts';
import { keepVault, type VaultKeeper } from '../../src/operations/vault/keeper.ts';
import type { ReadCommand, WriteCommand } from '../../src/ports/command.ts';
import type { CommandResult } from '../../src/ports/host.ts';
import { lockHostOver } from '../../src/ports/lock-host.ts';
import type { Machine } from '../../src/ports/machine.ts';
import { markIn } from '../../src/ports/vault-versions.ts';
import { portWith } from '../../src/testing/world.ts';
import { type FileSystem, realFileSystem } from '../../src/vault/files.ts';
import { ensureIdentity } from '../../src/vault/identity.ts';
import { createVault } from '../../src/vault/vault.ts';
import { clock } from './scenarios.ts';

// People with real vaults, and three machines. A machine is a directory, in which keelson's own scripts run.

export const never = new AbortController().signal;
export const NAMES = ['cp-0', 'cp-1', 'cp-2'].map(hostId);

export function team() {
  const top = mkdtempSync(join(tmpdir(), 'keelson-team-'));
  onTestFinished(() => rmSync(top, { recursive: true }));
  const down = new Set<string>();
  const stateOf = (host: string) => join(top, host);
  let runs = 0;

  function machineAt(id: HostId): Machine {
    mkdirSync(stateOf(id));
    writeFileSync(join(stateOf(id), 'host.json'), '{}');
    const places: Record<string, string> = {
      [paths.stateDirectory]: stateOf(id),
      [paths.record]: join(stateOf(id), 'host.json'),
    };
    const run = async (command: ReadCommand | WriteCommand, argv = command.argv): Promise<CommandResult> => {
      if (down.has(id)) throw new KeelsonError('host.unreachable', `${id} does not answer`, { host: id });
      const [program = '', ...args] = argv.map((word) => places[word] ?? word);
      const { status, stdout, stderr } = spawnSync(program, args, { input: String(command.stdin), encoding: 'utf8' });
      return { exitCode: status ?? 1, stdout, stderr };
    };
    return {
      id,
      read: { id, runAll: (commands) => Promise.all(commands.map((command) => run(command))) },
      lock: lockHostOver(id, (command) => run(command), clock),
      bind: (binding) =>
        portWith('machine', {
          run: async (command: WriteCommand) => {
            const { argv, resultOf } = fenced(id, binding, stateOf(id), command.argv);
            return resultOf(await run(command, argv));
          },
        }),
    };
  }
  const machines = new Map(NAMES.map((id) => [id, machineAt(id)]));

  const keyOf = async (name: string) =>
    (await ensureIdentity(realFileSystem, join(top, `${name}.txt`), clock)).identity.recipients[0] ?? '';

  /** Returns a person's checkout, whose cluster.yaml lists these people. */
  async function checkout(name: string, listed: readonly string[], directory = name, fs?: FileSystem) {
    await keyOf(name);
    const folder = join(top, 'checkouts', directory);
    const recipients = await Promise.all(listed.map(keyOf));
    const identityFile = join(top, `${name}.txt`);
    const { cache, ...vault } = createVault({
      folder,
      cluster: 'lab',
      identityFile,
      recipients,
      clock,
      ...(fs && { fs }),
    });
    const ports = { machines, vault, vaultCache: cache, clock };
    const notes: string[] = [];
    const note = (text: string) => void notes.push(text);
    const owner = {
      command: 'apply',
      user: name,
      operator: 'desk',
      operatorMachineId: '',
      operatorBootId: '',
      pid: 1,
      pidStart: '',
    };
    const fetch = () => fetchVault(ports, 'lab', note, never);

    /** Runs `work` under the lock of these machines, as a run does. */
    async function run(work: (keeper: VaultKeeper) => Promise<unknown>, on: readonly HostId[] = NAMES) {
      const locks = on.flatMap((id) => machines.get(id)?.lock ?? []);
      const mine = { ...owner, run: `run-${++runs}` as RunId, since: '' };
      const { holder, taken } = await acquireLock(locks, mine, { isDead: () => true }, never);
      try {
        const keepers = on.map((id) => ({ name: id, address: `10.0.0.${NAMES.indexOf(id)}`, begins: true }));
        await work(
          await keepVault(ports, { cluster: 'lab', holder, keepers, locked: taken, waitMs: 0, note, signal: never }),
        );
      } finally {
        await releaseLock(locks, mine.run, never);
      }
    }

    return {
      folder,
      ports,
      vault,
      notes,
      fetch,
      run,
      owner,
      /** Fetches the vault, and stores a secret in a run. */
      stores: async (secret: string, on?: readonly HostId[]) => {
        await fetch();
        await run((keeper) => keeper.vault.storeBackupAccess(secret, new Secret(`key ${secret}`)), on);
      },
      secrets: async () => [...(await vault.backupAccess()).keys()],
      serial: async () => (await cache.state()).known?.mark.serial,
    };
  }

  const copyOn = (host: string) => join(stateOf(host), 'vault');
  const serialOn = (host: string) =>
    existsSync(copyOn(host)) ? markIn(readFileSync(copyOn(host), 'utf8'))?.serial : 0;
  return { top, down, machines, checkout, keyOf, stateOf, copyOn, serials: () => NAMES.map(serialOn) };
}
