import { existsSync } from 'node:fs';
import { memoize } from '../model/memoize.ts';
import { type HostKey, parseKnownHosts } from './known-hosts.ts';
import { expandHome, jumpsOf, knownHostsName, type SshTarget } from './ssh-target.ts';

export interface SshSettings {
  /** The cluster's own known_hosts file. */
  knownHostsFile: string;
  connectMs: number;
  /** A connection counts as lost when the machine has not answered for this long. */
  aliveMs: number;
}

/** Quotes a path for ssh's configuration. The path may contain spaces, and `%`, which has a special meaning there. */
function value(path: string): string {
  return `"${path.replaceAll('%', '%%')}"`;
}

/**
 * Returns the configuration for keelson's ssh processes, and for those that they start for jump hosts. It ensures that none of them accepts an unknown host
 * key. The user's own configuration comes last, because ssh uses the first value that it finds.
 */
export function configText(targets: readonly SshTarget[], settings: SshSettings, recorded: string): string {
  const known = parseKnownHosts(recorded);
  const lines: string[] = [];
  const seen = new Set<string>();
  for (const target of targets) {
    for (const jump of jumpsOf(target)) {
      if (seen.has(jump.host)) continue;
      seen.add(jump.host);
      lines.push(`Host ${jump.host}`);
      if (known.has(knownHostsName(jump.host, jump.port))) {
        lines.push(`  UserKnownHostsFile ${value(settings.knownHostsFile)}`, '  GlobalKnownHostsFile /dev/null');
      }
      if (target.identityFile !== undefined) lines.push(`  IdentityFile ${value(expandHome(target.identityFile))}`);
    }
  }
  const alive = Math.max(1, Math.round(settings.aliveMs / 3000));
  lines.push(
    'Host *',
    '  StrictHostKeyChecking yes',
    `  UserKnownHostsFile ${value(settings.knownHostsFile)} ~/.ssh/known_hosts ~/.ssh/known_hosts2`,
    '  UpdateHostKeys no',
    '  VerifyHostKeyDNS no',
    '  BatchMode yes',
    '  LogLevel INFO',
    `  ConnectTimeout ${Math.max(1, Math.ceil(settings.connectMs / 1000))}`,
    `  ServerAliveInterval ${alive}`,
    '  ServerAliveCountMax 3',
    '  ForwardAgent no',
    '  ForwardX11 no',
    '  Compression no',
    '  VisualHostKey no',
    '  ClearAllForwardings yes',
    // Each machine gets its own connection to the jump host. Closing a shared connection would disconnect all machines.
    '  ControlMaster no',
    'Match all',
    '  Include ~/.ssh/config',
    'Match all',
    '  Include /etc/ssh/ssh_config',
    // These are ssh's default ciphers, with AES-GCM moved to the front. On CPUs with AES instructions it is faster than ssh's first choice.
    'Match all',
    '  Ciphers aes128-gcm@openssh.com,aes256-gcm@openssh.com,chacha20-poly1305@openssh.com,aes128-ctr,aes192-ctr,aes256-ctr',
    '',
  );
  return lines.join('\n');
}

/** Returns `-o NAME=VALUE` for each option. */
export function sshOptions(options: Readonly<Record<string, string>>): string[] {
  return Object.entries(options).flatMap(([name, said]) => ['-o', `${name}=${said}`]);
}

/** Returns ssh's options for one machine: port, user, jump hosts, and accepted host keys. The machine's name must follow after `--`. */
export function targetOptions(target: SshTarget, settings: SshSettings, recorded: string): string[] {
  const options: string[] = [];
  if (target.user !== undefined) options.push('-l', target.user);
  if (target.port !== undefined) options.push('-p', String(target.port));
  if (target.proxyJump !== undefined) options.push('-o', `ProxyJump=${target.proxyJump}`);
  if (target.identityFile !== undefined) {
    const file = expandHome(target.identityFile);
    options.push('-o', `IdentityFile=${value(file)}`);
    // `IdentitiesOnly` keeps ssh from offering all keys of the agent first. sshd might otherwise close the connection before this key is tried.
    if (existsSync(file)) options.push('-o', 'IdentitiesOnly=yes');
  }
  // If a key is recorded for the machine, or configured in cluster.yaml, ssh ignores all other known_hosts files.
  if (target.hostKey !== undefined || recordedKeys(target, recorded).length > 0) {
    options.push('-o', `UserKnownHostsFile=${value(settings.knownHostsFile)}`, '-o', 'GlobalKnownHostsFile=/dev/null');
  }
  const alias = keyAlias(target, recorded);
  return alias === undefined ? options : [...options, '-o', `HostKeyAlias=${alias}`];
}

/** Parses a known_hosts file and caches the result, because each login needs the keys of the same file. */
const keysIn = memoize(parseKnownHosts, 4);

/** Returns the machine's keys from the cluster's known_hosts file. */
export function recordedKeys(target: SshTarget, recorded: string): readonly HostKey[] {
  return keysIn(recorded).get(keyAlias(target, recorded) ?? knownHostsName(target.address, target.port ?? 22)) ?? [];
}

/** Returns the old name of a machine that has moved, if only that name has a key. */
function keyAlias({ address, oldAddress = address, port = 22 }: SshTarget, recorded: string): string | undefined {
  const [keys, old] = [keysIn(recorded), knownHostsName(oldAddress, port)];
  return keys.has(old) && !keys.has(knownHostsName(address, port)) ? old : undefined;
}
