import { isUnanswered } from '../../engine/connection.ts';
import { vaultCalls } from '../../engine/fenced-ports.ts';
import { ensureFence } from '../../engine/lock.ts';
import { adviceOf, advise, runAgain } from '../../model/advice.ts';
import { asKeelsonError, KeelsonError } from '../../model/errors.ts';
import type { HostId, StepId } from '../../model/ids.ts';
import { quorumOf } from '../../model/quorum.ts';
import { plainText } from '../../model/text.ts';
import { NO_COPY, storeVault } from '../../ports/commands/lock/vault-copy.ts';
import type { LockHolder } from '../../ports/host.ts';
import type { Vault } from '../../ports/vault.ts';
import { describeVersion, follows, type Keeper, markLine, type VaultVersion } from '../../ports/vault-versions.ts';
import { type Copy, copiesOfCluster, newestVersion } from '../../state/vault/newest-version.ts';
import { readCopies, type VaultPorts } from './copies.ts';
import { takeNewest } from './fetch.ts';

/** The step that a machine's record of the last write names for a version of the vault. */
export const STORE_STEP = 'vault' as StepId;
/** A version that was lost with all machines may have any higher serial, so the next one skips this many. */
const SKIPPED = 1_000;
const RETRY_MS = 2_000;

export interface Keeping {
  cluster: string;
  holder: LockHolder;
  /** The machines that count for the lock. One that is leaving does not `begin` to keep a copy. */
  keepers: readonly (Keeper & { begins: boolean })[];
  locked: readonly HostId[];
  /** How long a write waits for a majority. */
  waitMs: number;
  note: (text: string) => void;
  signal: AbortSignal;
}

export interface VaultKeeper {
  /** The vault for a run. A write ends only when a majority has it, and no read shows a change that they lack. */
  readonly vault: Vault;
  /** Stores the present files as a new version, with a serial above `above`. Does nothing without a vault. */
  readonly store: (above?: number) => Promise<void>;
  readonly mark: () => string | undefined;
}

/** Begins to keep the vault on the machines, for the holder of the lock. Rejects unless the directory had the newest version. */
export async function keepVault(ports: VaultPorts, keeping: Keeping): Promise<VaultKeeper> {
  const { cluster, holder, keepers, note, signal } = keeping;
  const { vaultCache: cache, clock } = ports;
  const names = keepers.map(({ name }) => name);
  const read = (asked: readonly HostId[]) => readCopies(ports, { cluster, asked, waits: 'all' }, signal);
  const found = await read(names.filter((name) => keeping.locked.includes(name)));
  if (found.answered.length < quorumOf(names.length)) throw found.errors[0] ?? noMajority(names);
  await mustBeNewest(ports, { ...found, asked: names }, note);

  /** The map has the copy of each machine that takes part. A machine that fails is dropped, and is read again only when the majority needs it. */
  const held = new Map(found.answered.map((host) => [host, found.copies.find((copy) => copy.host === host)]));
  const ours = copiesOfCluster({ ...found, asked: names });
  let floor = Math.max(found.cache.overrules, ...found.copies.map((copy) => serialIn(copy, found.cache.clusterUid)));
  if (found.cache.known !== null && ours.length === 0) floor = Math.max(floor, found.cache.known.mark.serial + SKIPPED);
  let rivals = ours.flatMap(({ version }) =>
    typeof version === 'string' || found.cache.overrules === 0 ? [] : version,
  );
  let stored: VaultVersion | undefined;
  let isChanged = false;
  let last: Promise<unknown> = Promise.resolve();

  /** Resolves to false for a leaving machine that has no copy any more. */
  async function storeOn({ name, begins }: Keeping['keepers'][number], version: VaultVersion): Promise<boolean> {
    const machine = ports.machines.get(name);
    if (machine === undefined) throw new Error(`${name} is not one of the machines`);
    if (!held.has(name)) {
      await ensureFence(machine.lock, holder, signal);
      const { copies, errors } = await read([name]);
      if (errors[0] !== undefined) throw errors[0];
      held.set(name, copies[0]);
    }
    const present = held.get(name);
    // Another cluster's vault stays where it is, unless a plan has found that the machine belongs to this one.
    if (!begins && present !== undefined && present.mark.clusterUid !== version.mark.clusterUid) return false;
    held.delete(name);
    const isAncestor = typeof present?.version === 'object' && follows(version, present.version);
    const isKept = present !== undefined && (!isAncestor || version.overruled.has(present.mark.id));
    const command = storeVault(version.text, {
      serial: version.mark.serial,
      begins,
      aside: isKept ? present.mark.id : '',
    });
    const host = machine.bind({ run: holder.run, step: STORE_STEP, fence: holder.fence });
    const { exitCode, stderr } = await host.run(command, signal);
    if (exitCode !== 0 && exitCode !== NO_COPY)
      throw new KeelsonError('host.command-failed', `${name} could not store the vault`, {
        host: name,
        output: plainText(stderr),
      });
    held.set(name, exitCode === 0 ? { host: name, isClaimed: true, mark: version.mark, version } : undefined);
    return exitCode === 0;
  }

  async function storeOnMajority(version: VaultVersion): Promise<void> {
    const end = clock.monotonicMs() + keeping.waitMs;
    const has = new Map<HostId, boolean>();
    for (let next = keepers.filter(({ name }) => held.has(name)), round = 0; ; round += 1) {
      const errors: KeelsonError[] = [];
      const one = async (keeper: (typeof keepers)[number]) => has.set(keeper.name, await storeOn(keeper, version));
      await Promise.all(next.map((keeper) => one(keeper).catch((error) => errors.push(asKeelsonError(error)))));
      const left = names.filter((name) => has.get(name) !== false);
      const lost = errors.find(({ code }) => code === 'lock.lost');
      if (left.length === 0 || left.filter((name) => has.has(name)).length >= quorumOf(left.length)) return;
      signal.throwIfAborted();
      const mayReturn = round === 0 || (errors.some(isUnanswered) && clock.monotonicMs() < end);
      if (lost !== undefined || !mayReturn) throw lost ?? errors[0] ?? noMajority(names);
      if (round === 1) note('waiting for a majority of the machines, to store the vault');
      if (round > 0) await clock.sleep(RETRY_MS, signal);
      next = keepers.filter(({ name }) => !has.has(name));
    }
  }

  async function store(): Promise<void> {
    const { known, files } = await cache.state();
    if (files !== 'absent') {
      // A version that has missed its majority may still lie on a machine, so its serial is not used again.
      floor = Math.max(floor, known?.mark.serial ?? 0) + 1;
      const by = `${holder.user}@${holder.operator}`;
      const places = keepers.map(({ name, address }) => ({ name, address }));
      const next = { serial: floor, by, at: clock.now().toISOString(), command: holder.command, keepers: places };
      const version = await cache.seal(next, rivals);
      rivals = [...rivals, version];
      await storeOnMajority(version);
      await cache.stored(version);
      [stored, rivals] = [version, []];
    }
    isChanged = false;
  }

  function inTurn<T>(work: () => Promise<T>): Promise<T> {
    const mine = last.then(work);
    last = mine.catch(() => {});
    return mine;
  }

  type Method = (...args: readonly unknown[]) => Promise<unknown>;
  const methods = ports.vault as unknown as Readonly<Record<keyof Vault, Method>>;
  const writing =
    (method: Method): Method =>
    (...args) =>
      inTurn(async () => {
        isChanged = true;
        const result = await method(...args);
        await store();
        return result;
      });
  const reading =
    (method: Method): Method =>
    (...args) =>
      isChanged ? inTurn(async () => isChanged && store()).then(() => method(...args)) : method(...args);
  const wrapped = Object.entries(vaultCalls).map(([name, does]) => {
    const method = methods[name as keyof Vault];
    return [name, does === 'writes' ? writing(method) : reading(method)];
  });
  // The host keys are in no version, and the stream of a backup is no part of the vault.
  const { forgetHostKeys, backupDatabase } = ports.vault;
  return {
    vault: { ...(Object.fromEntries(wrapped) as Vault), forgetHostKeys, backupDatabase },
    store: (above = 0) => {
      floor = Math.max(floor, above);
      return inTurn(store);
    },
    mark: () => (stored === undefined ? undefined : markLine(stored.mark)),
  };
}

function serialIn({ mark }: Copy, clusterUid: string | undefined): number {
  return mark.clusterUid === clusterUid ? mark.serial : 0;
}

/** The command has chosen its machines from the vault that it found at its start, so it cannot go on with a newer one. */
async function mustBeNewest(ports: VaultPorts, found: Parameters<typeof takeNewest>[1], note: Keeping['note']) {
  const { problem, isChanged } = await takeNewest(ports, found, note);
  if (problem !== undefined) throw new KeelsonError(problem.code, problem.message, adviceOf(problem));
  const newest = newestVersion(found);
  if (isChanged && newest.is === 'found' && newest.version !== null)
    throw new KeelsonError(
      'vault.changed',
      `the vault has changed since this command began: it is now ${describeVersion(newest.version.mark)}`,
      advise`Nothing was changed. ${runAgain}.`,
    );
}

function noMajority(names: readonly HostId[]): KeelsonError {
  const message = `keelson must reach ${quorumOf(names.length)} of ${names.join(', ')} to store the vault`;
  return new KeelsonError('lock.no-majority', message);
}
