import { acquireLock, releaseLock } from '../../engine/lock.ts';
import { asKeelsonError, KeelsonError } from '../../model/errors.ts';
import type { LockHost } from '../../ports/host.ts';
import type { Context } from '../open/context.ts';
import { newRunId } from '../run/locked-run.ts';
import { keepersOf } from './fetch.ts';
import { keepVault } from './keeper.ts';

export type Sharing = Pick<Context, 'subject' | 'ports' | 'operator'>;

/**
 * Stores on the machines what a command without a plan has written to the vault, under the lock. Returns whether they have it. If not, the directory keeps the
 * change until the next run, and `note` gets a warning. A vault without a serial waits for a plan, whose refusals check that it is the newest.
 */
export async function shareVault(
  { subject, ports, operator }: Sharing,
  command: string,
  note: (text: string) => void = () => {},
  signal: AbortSignal = new AbortController().signal,
): Promise<boolean> {
  const { known, files, overrules } = await ports.vaultCache.state();
  if (files !== 'changed' || (known === null && overrules === 0)) return files === 'stored';
  const names = keepersOf(ports);
  const locks = names.flatMap((name) => ports.machines.get(name)?.lock ?? []).map(silentOnErrors);
  const run = newRunId(ports.clock, ports.random);
  try {
    const { owner, isDead } = await operator(command);
    const since = ports.clock.now().toISOString();
    const { holder, taken } = await acquireLock(locks, { ...owner, run, since }, { isDead }, signal);
    try {
      const { config } = subject;
      const addresses = new Map([...(known?.mark.keepers ?? []), ...config.spec.hosts].map((h) => [h.name, h.address]));
      // No plan has checked that these machines belong to the cluster.
      const keepers = names.map((name) => ({ name, address: addresses.get(name) ?? '', begins: false }));
      const keeping = { cluster: config.metadata.name, holder, keepers, locked: taken, waitMs: 0, note, signal };
      await (await keepVault(ports, keeping)).store();
      return true;
    } finally {
      await releaseLock(locks, run, new AbortController().signal);
    }
  } catch (error) {
    signal.throwIfAborted();
    const { message } = asKeelsonError(error);
    note(`Warning: only this directory has the change, until the next keelson apply from here: ${message}`);
    return false;
  }
}

/** A machine that refuses the login, such as one that was just replaced, only counts against the majority. */
function silentOnErrors(lock: LockHost): LockHost {
  const silent = (error: unknown): never => {
    throw new KeelsonError('host.unreachable', asKeelsonError(error).message, { host: lock.id });
  };
  return { ...lock, state: (signal) => lock.state(signal).catch(silent) };
}
