import { execFile, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { userInfo } from 'node:os';
import { makePrivateFolder, writePrivately } from '../files/private-folder.ts';
import type { KeelsonError } from '../model/errors.ts';
import { type HostId, hostId } from '../model/ids.ts';
import { urlHost } from '../model/ip.ts';
import { createConnectGate } from './connect-gate.ts';
import { placeOf } from './connection.ts';
import { type HostKey, knownHostsForSsh, parseKnownHosts, readKnownHosts } from './known-hosts.ts';
import { checkProgram } from './master.ts';
import { configText, type SshSettings, sshOptions, targetOptions } from './ssh-config.ts';
import { sshError } from './ssh-failure.ts';
import { checkTarget, jumpsOf, type SshTarget } from './ssh-target.ts';

export interface ScannedHost {
  /** The machine's name. Null for a jump host, because cluster.yaml has no name for it. */
  host: HostId | null;
  /** The address in the form that a user would pass to ssh. */
  place: string;
  /** The host key fingerprint that cluster.yaml expects. */
  expected?: string;
  result:
    | {
        is: 'seen';
        /** The machine's current host keys. If one key matches the fingerprint in cluster.yaml, the list contains only that key. */
        keys: readonly HostKey[];
        /** The result of a comparison with the cluster's known_hosts file. */
        recorded: 'unknown' | 'same' | 'changed';
        matches: boolean | undefined;
      }
    /** The error `host.key-unknown` here means an unknown key of a jump host: record that key first, then scan again. */
    | { is: 'failed'; error: KeelsonError };
}

export interface ScanOptions {
  hosts: readonly SshTarget[];
  knownHostsFile: string;
  concurrency?: { connects?: number };
  timeouts?: { connectMs?: number };
  program?: string;
}

/**
 * The key types to request, in this order. The next type is tried when the machine has no key of the current type, or when that key is not the expected one.
 */
const TYPES = ['ssh-ed25519', 'ecdsa-sha2-nistp256', 'rsa-sha2-512'];

/**
 * Reads the host key of each machine and jump host. `ssh-keyscan` cannot connect through a jump host and ignores the user's configuration. So a real ssh
 * connects, writes the key to a temporary file, and exits without a login.
 */
export async function scanHostKeys(options: ScanOptions, signal: AbortSignal): Promise<readonly ScannedHost[]> {
  const program = options.program ?? 'ssh';
  for (const target of options.hosts) checkTarget(target);
  await checkProgram(program);
  const folder = await makePrivateFolder();
  try {
    const settings: SshSettings = {
      knownHostsFile: await knownHostsForSsh(options.knownHostsFile, folder),
      connectMs: options.timeouts?.connectMs ?? 10_000,
      aliveMs: 15_000,
    };
    const recorded = await readKnownHosts(options.knownHostsFile);
    await writePrivately(`${folder}/config`, configText(options.hosts, settings, recorded));
    const gate = createConnectGate(options.concurrency?.connects);
    const scan = { program, folder, settings, recorded };
    const targets = [...jumpTargets(options.hosts), ...options.hosts.map((target) => ({ target, host: target.id }))];
    return await Promise.all(
      targets.map(({ target, host }, n) =>
        gate(jumpsOf(target), () => scanOne(target, host, `${folder}/seen${n}`, scan, signal)),
      ),
    );
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/**
 * Looks up a scanned host in the user's and the system's known_hosts files, and returns the keys recorded there. The host's name comes from the first scanned
 * key. The search uses `ssh-keygen`, which also finds hashed names.
 */
export async function keysKnownToUser([scanned]: readonly HostKey[]): Promise<readonly HostKey[]> {
  const [name = ''] = scanned?.knownHostsLine.split(' ') ?? [];
  // ssh takes the home directory from the user database, and not from HOME.
  const files = [`${userInfo().homedir}/.ssh/known_hosts`, '/etc/ssh/ssh_known_hosts'].filter(existsSync);
  const found = files.map(
    (file) =>
      new Promise<string>((resolve) => execFile('ssh-keygen', ['-F', name, '-f', file], (_error, out) => resolve(out))),
  );
  const lines = (await Promise.all(found)).join('\n').replace(/^[^#@\s]\S*/gm, name);
  return parseKnownHosts(lines).get(name) ?? [];
}

interface Scan {
  program: string;
  folder: string;
  settings: SshSettings;
  recorded: string;
}

interface ScanTarget {
  target: SshTarget;
  host: HostId | null;
}

/** Returns each jump host once, as a target that is reached through the earlier jump hosts of its chain. */
function jumpTargets(hosts: readonly SshTarget[]): ScanTarget[] {
  const found = new Map<string, ScanTarget>();
  for (const host of hosts) {
    const before: string[] = [];
    for (const { user, host: address, port } of jumpsOf(host)) {
      const target: SshTarget = {
        id: hostId(address),
        address,
        port,
        proxyJump: before.length === 0 ? 'none' : before.join(','),
      };
      if (user !== undefined) target.user = user;
      found.set(`${address} ${port}`, { target, host: null });
      before.push(`${user === undefined ? '' : `${user}@`}${urlHost(address)}:${port}`);
    }
  }
  return [...found.values()];
}

async function scanOne(
  target: SshTarget,
  host: HostId | null,
  file: string,
  scan: Scan,
  signal: AbortSignal,
): Promise<ScannedHost> {
  const about = {
    host,
    place: placeOf(target),
    ...(target.hostKey === undefined ? {} : { expected: target.hostKey }),
  };
  const seen: HostKey[] = [];
  let said = '';
  for (const type of TYPES) {
    await writeFile(file, '', { mode: 0o600 });
    const words = await askForKey(target, type, file, scan, signal);
    const keys = [...parseKnownHosts(await readFile(file, 'utf8')).values()].flat();
    seen.push(...keys);
    if (keys.length === 0) said ||= words;
    // If the machine has no key of this type, ssh lists the types that it has, and the next type is tried. After any other failure, another type would not
    // help.
    if (keys.length === 0 && !/no matching host key type/.test(words)) break;
    if (keys.length > 0 && (target.hostKey === undefined || keys.some((k) => k.fingerprint === target.hostKey))) break;
  }
  if (seen.length === 0) return { ...about, result: { is: 'failed', error: sshError(target.id, about.place, said) } };

  const expected = seen.filter((key) => key.fingerprint === target.hostKey);
  const keys = expected.length > 0 ? expected : seen;
  const names = new Set(parseKnownHosts(keys.map((k) => k.knownHostsLine).join('\n')).keys());
  const old = [...parseKnownHosts(scan.recorded)].filter(([name]) => names.has(name)).flatMap(([, list]) => list);
  const same = keys.some((key) => old.some((o) => o.fingerprint === key.fingerprint));
  return {
    ...about,
    result: {
      is: 'seen',
      keys,
      recorded: old.length === 0 ? 'unknown' : same ? 'same' : 'changed',
      matches: target.hostKey === undefined ? undefined : expected.length > 0,
    },
  };
}

/** Runs ssh to read a host key. Returns ssh's output. The key is written to `file`. */
function askForKey(target: SshTarget, type: string, file: string, scan: Scan, signal: AbortSignal): Promise<string> {
  // ssh uses the first value of each option, so these options come before those of the target.
  const asking = {
    StrictHostKeyChecking: 'accept-new',
    UserKnownHostsFile: `"${file.replaceAll('%', '%%')}"`,
    GlobalKnownHostsFile: '/dev/null',
    HashKnownHosts: 'no',
    ControlPath: 'none',
    HostKeyAlgorithms: type,
    PreferredAuthentications: 'none',
    PubkeyAuthentication: 'no',
  };
  const options = [...sshOptions(asking), ...targetOptions(target, scan.settings, scan.recorded)];
  const args = ['-F', `${scan.folder}/config`, '-T', '-a', '-x', '-n', ...options, '--', target.address, 'exit'];
  return new Promise((resolve, reject) => {
    const timeout = scan.settings.connectMs * (2 + jumpsOf(target).length);
    const child = spawn(scan.program, args, { detached: true, stdio: ['ignore', 'ignore', 'pipe'], timeout });
    const onAbort = (): void => {
      child.kill('SIGKILL');
      reject(signal.reason);
    };
    signal.addEventListener('abort', onAbort, { once: true });
    let text = '';
    child.stderr.on('data', (chunk: Buffer) => {
      text = (text + chunk.toString('utf8')).slice(-8192);
    });
    child.once('error', reject);
    child.once('close', () => {
      signal.removeEventListener('abort', onAbort);
      resolve(text);
    });
    if (signal.aborted) onAbort();
  });
}
