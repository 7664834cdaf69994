import { type AcquiredLock, majorityHosts } from '../../engine/lock.ts';
import type { EngineLimits } from '../../engine/types.ts';
import type { View } from '../../facts/types.ts';
import type { Intent } from '../../plan/types.ts';
import type { LockHost } from '../../ports/host.ts';
import type { Subject } from '../run/run.ts';
import type { VaultPorts } from './copies.ts';
import { type Keeping, keepVault, type VaultKeeper } from './keeper.ts';

interface Run extends Pick<Keeping, 'locked' | 'note' | 'signal'> {
  subject: Subject;
  intent: Intent;
  seen: View | undefined;
  locks: readonly LockHost[];
  lock: AcquiredLock;
  limits: EngineLimits;
}

/** Returns the keeper of the vault for a run that has just taken the lock. A reset and a release remove the machines' copies, and must leave no new trace. */
export async function keeperOfRun(ports: VaultPorts, run: Run): Promise<VaultKeeper> {
  const { subject, intent, seen, locks, lock, limits, locked, note, signal } = run;
  if (intent.kind === 'reset') return { vault: ports.vault, store: async () => {}, mark: () => undefined };
  const { metadata, spec } = subject.config;
  const listed = new Map(spec.hosts.map(({ name, address }) => [name, address]));
  const keepers = majorityHosts(locks).map(({ id: name }) => ({
    name,
    address: listed.get(name) ?? seen?.desired.leaving.find(({ host }) => host === name)?.address ?? '',
    begins: listed.has(name) && intent.kind !== 'release',
  }));
  const { holder } = lock;
  const keeping = { cluster: metadata.name, holder, keepers, locked, waitMs: limits.hostReturnMs, note, signal };
  const keeper = await keepVault(ports, keeping);
  return intent.kind === 'release' ? { ...keeper, mark: () => undefined } : keeper;
}
