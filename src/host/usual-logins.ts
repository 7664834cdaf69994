import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { userInfo } from 'node:os';
import { KeelsonError } from '../model/errors.ts';
import type { SshTarget } from './ssh-target.ts';

/** The settings that `ssh NAME` takes from the user's own configuration. */
export interface UsualLogin {
  hostname: string;
  user: string;
  port: number;
  /** The `ConnectTimeout`, or 0 if there is none. */
  connectMs: number;
  /** All other settings that decide the route and the key. Only for comparisons. */
  rest: string;
  /** The configuration files that ssh has read. */
  files: readonly string[];
  /** ssh's first complaint, if it refuses its configuration. */
  refusal: string | undefined;
}

export type SshLogin = Required<Pick<SshTarget, 'address' | 'user' | 'port'>>;

/** A `Host` block of ssh_config, without its patterns. */
interface HostBlock {
  names: readonly string[];
  hostname: string | undefined;
  hasUser: boolean;
}

/** The names that are safe for ssh, and valid as `ssh.address` in cluster.yaml. */
const NAME = /^[a-z\d][\w.-]*$/i;

export async function usualLogin(name: string): Promise<UsualLogin> {
  const [settings, log, isRefused] = await new Promise<[string, string, boolean]>((resolve) =>
    execFile('ssh', ['-G', '-v', '--', name], (error, output, errors) =>
      resolve([output, errors, error?.code === 255]),
    ),
  );
  const value = (key: string) => new RegExp(`^${key} (.+)$`, 'm').exec(settings)?.[1];
  return {
    hostname: value('hostname') ?? name.toLowerCase(),
    user: value('user') ?? 'root',
    port: Number(value('port') ?? 22),
    connectMs: Number(value('connecttimeout')) * 1000 || 0,
    rest: settings.match(/^(?:identityfile|identityagent|certificatefile|proxyjump|proxycommand) .*/gm)?.join() ?? '',
    files: [...new Set(log.match(/(?<=Reading configuration data ).+/g))],
    refusal: isRefused ? /^(?!debug\d|OpenSSH_).+/m.exec(log)?.[0] : undefined,
  };
}

/** Returns the settings of all hosts, and the blocks of the user's configuration. */
async function wholeConfig(): Promise<{ ofAll: UsualLogin; blocks: readonly HostBlock[] }> {
  // No entry is meant for this name.
  const ofAll = await usualLogin('keelson.invalid');
  const texts = await Promise.all(ofAll.files.map((file) => readFile(file, 'utf8').catch(() => '')));
  return { ofAll, blocks: texts.flatMap(hostBlocks) };
}

function differs(one: UsualLogin, other: UsualLogin): boolean {
  return one.user !== other.user || one.port !== other.port || one.rest !== other.rest;
}

export interface ConfiguredLogin extends Pick<UsualLogin, 'hostname' | 'port'> {
  /** Whether the configuration has settings for this host that not all hosts have. */
  hasEntry: boolean;
  /** Undefined if the configuration says nothing about this host, and names no user for all hosts. */
  user: string | undefined;
}

/** Returns what the user's ssh_config says about each host. Throws if ssh refuses that file, because no login would work. */
export async function configuredLogins(hosts: readonly string[]): Promise<ConfiguredLogin[]> {
  if (hosts.length === 0) return [];
  const { ofAll, blocks } = await wholeConfig();
  if (ofAll.refusal !== undefined)
    throw new KeelsonError('usage', `ssh refuses its configuration: ${ofAll.refusal}`, {
      action: 'Correct that file. It must be saved as UTF-8 without a byte order mark, and only you may write it.',
    });
  const logins: ConfiguredLogin[] = [];
  for (const host of hosts) {
    const own = await usualLogin(host);
    // ssh rewrites an IPv6 address in its canonical form, which makes no alias.
    const isAlias = isIP(host) === 0 && own.hostname !== host.toLowerCase();
    const hasEntry = isAlias || differs(own, ofAll) || blocks.some(({ names }) => names.includes(host));
    const user = hasEntry || (ofAll.files.length > 0 && own.user !== userInfo().username) ? own.user : undefined;
    logins.push({ hostname: own.hostname, port: own.port, hasEntry, user });
  }
  return logins;
}

/**
 * Returns a function that lists the possible logins to a machine that the user has not named, the best one first. The entries of the user's ssh_config come
 * first: those for the machine's name, for its address, and aliases of either. Then come address and name with the user and the port of `first`.
 */
export async function loginFinder(first: SshLogin): Promise<(name: string, address: string) => Promise<SshLogin[]>> {
  const [ofFirst, { ofAll, blocks }] = await Promise.all([usualLogin(first.address), wholeConfig()]);
  const entryOf = async (address: string): Promise<SshLogin[]> => {
    const own = await usualLogin(address);
    const isAlias = own.hostname !== address.toLowerCase();
    const hasUser = blocks.some((block) => block.hasUser && block.names.includes(address));
    if (!isAlias && !hasUser && !differs(own, ofAll)) return [];
    // The login that the user has typed for the first machine also applies to this one, unless ssh_config tells the two apart.
    const user = hasUser || own.user !== ofFirst.user ? own.user : first.user;
    return [{ address, user, port: isAlias || own.port !== ofFirst.port ? own.port : first.port }];
  };
  return async (name, address) => {
    const names = NAME.test(name) && name !== address ? [name] : [];
    const aliases = blocks.filter(({ hostname }) => hostname === address || hostname === name);
    const short = names.map((one) => one.replace(/^([a-z][^.]*)\..*/i, '$1'));
    const entries: SshLogin[] = [];
    for (const one of new Set([...names, ...short, address, ...aliases.flatMap((block) => block.names.slice(0, 1))]))
      entries.push(...(await entryOf(one)));
    const isNew = (plain: SshLogin) => !entries.some((one) => one.address === plain.address && one.port === plain.port);
    return [...entries, ...[address, ...names].map((one) => ({ ...first, address: one })).filter(isNew)];
  };
}

/** Reads the blocks from the text, because ssh cannot list its aliases. */
function hostBlocks(text: string): readonly HostBlock[] {
  return text.split(/^(?=[ \t]*(?:host|match)[ \t=])/im).map((block) => {
    const words = (key: string) =>
      new RegExp(`^[ \\t]*${key}[ \\t=]+([^#\\n]*)`, 'im').exec(block)?.[1]?.match(/[^\s"]+/g);
    const names = words('host')?.filter((name) => NAME.test(name)) ?? [];
    return { names, hostname: words('hostname')?.[0]?.toLowerCase(), hasUser: Boolean(words('user')) };
  });
}
