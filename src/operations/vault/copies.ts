import { paths } from '../../desired/paths.ts';
import type { Ports } from '../../engine/types.ts';
import { asKeelsonError, type KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { quorumOf } from '../../model/quorum.ts';
import { runRead } from '../../ports/answer.ts';
import { readVault } from '../../ports/commands/lock/vault-copy.ts';
import { markIn, type VaultVersion } from '../../ports/vault-versions.ts';
import type { Copy, Found } from '../../state/vault/newest-version.ts';

export type VaultPorts = Pick<Ports, 'machines' | 'vault' | 'vaultCache' | 'clock'>;

/** How long a command waits for the other machines once a majority has answered. */
const GRACE_MS = 1_000;

export interface Asked extends Found {
  answered: readonly HostId[];
  errors: readonly KeelsonError[];
}

/** Reads the directory, and the copy on each of these machines. Never rejects because of a machine. With `waits: 'majority'`, slow machines are left out. */
export async function readCopies(
  ports: VaultPorts,
  { cluster, asked, waits }: { cluster: string; asked: readonly HostId[]; waits: 'all' | 'majority' },
  signal: AbortSignal,
): Promise<Asked> {
  const cache = await ports.vaultCache.state();
  const texts = new Map<HostId, string>();
  const errors: KeelsonError[] = [];
  const majority = Promise.withResolvers<void>();
  const ask = async (host: HostId): Promise<void> => {
    texts.set(host, await textOn(ports, host, cache.known, signal));
    if (waits === 'majority' && texts.size >= quorumOf(asked.length)) majority.resolve();
  };
  const ended = new AbortController();
  await Promise.race([
    Promise.all(asked.map((host) => ask(host).catch((error: unknown) => errors.push(asKeelsonError(error))))),
    majority.promise.then(() => ports.clock.sleep(GRACE_MS, ended.signal)).catch(() => {}),
  ]);
  ended.abort();
  signal.throwIfAborted();
  const answered = asked.filter((host) => texts.has(host));
  const opened = new Map<string, Copy['version']>();
  const copies: Copy[] = [];
  for (const host of answered) {
    const [claim, ...lines] = texts.get(host)?.split('\n') ?? [];
    const text = lines.join('\n');
    const mark = markIn(text);
    if (mark === null) continue;
    const known = mark.id === cache.known?.mark.id ? cache.known : undefined;
    const version = known ?? opened.get(text) ?? (await ports.vaultCache.open(text));
    opened.set(text, version);
    copies.push({ host, isClaimed: claim === 'claimed', mark: known?.mark ?? mark, version });
  }
  return { cluster, cache, asked, copies, answered, errors: [...errors] };
}

async function textOn({ machines }: VaultPorts, host: HostId, known: VaultVersion | null, signal: AbortSignal) {
  const machine = machines.get(host);
  if (machine === undefined) throw new Error(`${host} is not one of the machines`);
  return (await runRead(machine.read, readVault(known?.mark.id ?? 'none', paths.record), signal)).stdout;
}
