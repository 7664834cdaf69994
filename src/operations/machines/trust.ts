import { type ScannedHost, scanHostKeys } from '../../host/host-keys.ts';
import { readKnownHosts, recordHostKeys } from '../../host/known-hosts.ts';
import { swappedAddress } from '../../host/swapped-address.ts';
import { KeelsonError } from '../../model/errors.ts';
import { formerOf, hostTargets, type Located, locate, type OpenOptions } from '../open/context.ts';
import { type FormerHost, nameIn } from '../reset.ts';

export type { ScannedHost };

export interface TrustRequest {
  /**
   * The names of the machines to scan; empty for all machines in the configuration. A machine outside the configuration is given as `NAME=ADDRESS`, or by its
   * name in the last inventory.
   */
  hosts: readonly string[];
  /** Expected fingerprints by machine, in addition to those in the configuration. */
  fingerprints: ReadonlyMap<string, string>;
  /** Machines that were replaced. Their host keys may differ from the recorded ones. */
  replace: readonly string[];
}

export interface HostKeyScan {
  cluster: string;
  knownHostsFile: string;
  /** Jump hosts first, then machines in the configuration's order. */
  scanned: readonly ScannedHost[];
  /** One error for each address that answered with the host key of another machine of the cluster. */
  swapped?: readonly KeelsonError[];
}

/** Scans the host keys of machines and of their jump hosts. Does not log in, and records nothing. */
export async function scanCluster(
  options: OpenOptions,
  request: TrustRequest,
  signal: AbortSignal,
): Promise<HostKeyScan> {
  const located = await locate(options);
  const all = hostTargets(located, await unlisted(located, request.hosts));
  const named = [...request.hosts.map(nameIn), ...request.replace];
  refuseUnlisted(named, all);
  const hosts = all
    .filter((t) => named.length === 0 || named.includes(t.id))
    .map((t) => {
      const hostKey = request.fingerprints.get(t.id) ?? t.hostKey;
      return { ...t, ...(hostKey === undefined ? {} : { hostKey }) };
    });
  const { knownHostsFile, config } = located;
  const { concurrency } = config.spec;
  const scanned = await scanHostKeys({ hosts, knownHostsFile, concurrency }, signal);
  // A jump host has no name, so its fingerprint is given for its address.
  if (scanned.every(({ host }) => host !== null)) refuseUnlisted([...request.fingerprints.keys()], all);
  const recorded = await readKnownHosts(knownHostsFile);
  const swapped = scanned.flatMap(({ host, result }) => {
    if (host === null || result.is !== 'seen' || result.recorded !== 'changed') return [];
    return swappedAddress(host, result.keys.map((key) => key.fingerprint).join(' '), { hosts: all, recorded }) ?? [];
  });
  return { cluster: config.metadata.name, knownHostsFile, scanned, ...(swapped.length === 0 ? {} : { swapped }) };
}

function refuseUnlisted(names: readonly string[], all: readonly { id: string }[]): void {
  const unknown = names.filter((name) => !all.some(({ id }) => id === name));
  if (unknown.length === 0) return;
  throw new KeelsonError('usage', `cluster.yaml lists no machine named ${unknown.join(' or ')}`, {
    action: `The machines are ${all.map(({ id }) => id).join(', ')}.`,
  });
}

/**
 * Returns the machines that the command's arguments (`hosts`) name, but cluster.yaml does not list. keelson needs their host keys to reset them, for example
 * when a removed etcd member comes back with its old disk.
 */
async function unlisted(located: Located, hosts: readonly string[]): Promise<readonly FormerHost[]> {
  const listed = new Set<string>(located.config.spec.hosts.map(({ name }) => name));
  const named = hosts.filter((argument) => !listed.has(argument));
  if (named.length === 0) return [];
  const names = named.map(nameIn);
  return (await formerOf(located, named)).filter(({ id }) => names.includes(id));
}

/**
 * Throws if a machine's host key differs from the recorded or expected key. This may be a man-in-the-middle attack, so the caller must then record no keys at
 * all.
 */
export function refuseChangedKeys(
  { scanned, knownHostsFile, swapped = [] }: HostKeyScan,
  replaced: readonly string[] = [],
): void {
  // Not even --replace accepts a host key that belongs to another machine of the cluster: keelson would then treat a healthy machine as dead.
  if (swapped[0] !== undefined) throw swapped[0];
  const wrong = scanned.flatMap(({ host, place, expected, result }) => {
    const changed = result.is === 'seen' && result.recorded === 'changed' && !isReplaced(host, replaced);
    if (result.is !== 'seen' || (!changed && result.matches !== false)) return [];
    const shown = result.keys.map((k) => k.fingerprint).join(', ');
    const against =
      result.matches === false ? `the expected key is ${expected}` : `another one is recorded in ${knownHostsFile}`;
    return [{ host, message: `${host ?? place} shows the host key ${shown}; ${against}` }];
  });
  const [first] = wrong;
  if (first === undefined) return;
  throw new KeelsonError('host.key-changed', wrong.map((w) => w.message).join('\n'), {
    ...(first.host === null ? {} : { host: first.host }),
    action: `Find out why before you do anything else: the address may lead to another machine, or to an attacker. If you have replaced the machine, run keelson hosts trust --replace ${first.host ?? 'NAME'}. If the same machine has new keys, remove its line from ${knownHostsFile} and run keelson hosts trust again. Nothing was recorded.`,
  });
}

/** Returns the hosts whose keys are not recorded yet, or differ from the recorded ones after a replacement. */
export function unrecorded({ scanned }: HostKeyScan, replaced: readonly string[] = []): readonly ScannedHost[] {
  return scanned.filter(({ host, result }) => {
    if (result.is !== 'seen') return false;
    return result.recorded === 'unknown' || (result.recorded === 'changed' && isReplaced(host, replaced));
  });
}

function isReplaced(host: string | null, replaced: readonly string[]): boolean {
  return host !== null && replaced.includes(host);
}

export async function recordScanned({ knownHostsFile }: HostKeyScan, hosts: readonly ScannedHost[]): Promise<void> {
  const lines = hosts.flatMap(({ result }) => (result.is === 'seen' ? result.keys.map((k) => k.knownHostsLine) : []));
  if (lines.length > 0) await recordHostKeys(knownHostsFile, lines);
}
