import { existsSync, readFileSync } from 'node:fs';
import { attempt } from './command.ts';
import { LabError } from './errors.ts';
import { installPackages, isProgram } from './prerequisites.ts';

const KEYRING = '/usr/share/keyrings/debian-archive-keyring.gpg';

export interface DebianMirror {
  readonly uri: string;
  /** The mirror's host alone, for messages: the URI may hold credentials. */
  readonly host: string;
  readonly environment: Readonly<Record<string, string>>;
}

/** Returns the mirror from which this computer itself installs Debian, or else debootstrap's default, with the proxy that apt uses. */
export async function debianMirror(suite: string): Promise<DebianMirror> {
  const format = '$(REPO_URI) $(ORIGIN) $(CODENAME) $(COMPONENT)';
  const targets = await askApt('apt-get', 'indextargets', '--format', format);
  const uri = process.env.KEELSON_DEBIAN_MIRROR ?? chooseMirror(targets, suite) ?? (await defaultMirror());
  if (uri === undefined) {
    throw new LabError(
      'lab-no-debian-mirror',
      "Neither this computer's apt nor its debootstrap names a Debian mirror.",
      'Install debootstrap, or name a mirror in KEELSON_DEBIAN_MIRROR.',
    );
  }
  const settings = await askApt('apt-config', 'dump');
  return { uri, host: hostOf(uri), environment: proxyEnvironment(settings) };
}

async function askApt(program: string, ...args: string[]): Promise<string> {
  return isProgram(program) ? (await attempt([program, ...args])).stdout : '';
}

/** Returns the mirror that debootstrap uses for Debian's suites when it is given none. No option prints it, and apt needs the address too. */
async function defaultMirror(): Promise<string | undefined> {
  const { stdout } = await attempt(['sh', '-c', 'command -v debootstrap']);
  return /^DEF_MIRROR="?(https?:[^"\s]+)/m.exec(textOf(stdout.trim()))?.[1];
}

/** Returns the path of Debian's keyring, and installs it first where it is missing, as on Ubuntu. debootstrap checks no signature without it. */
export async function ensureKeyring(progress: (line: string) => void, path = KEYRING): Promise<string> {
  if (!existsSync(path) && isProgram('apt-get')) await installPackages(['debian-archive-keyring'], progress);
  if (existsSync(path)) return path;
  throw new LabError(
    'lab-no-debian-keyring',
    `The signatures of Debian's packages cannot be checked, because ${path} is missing.`,
    'Install the package debian-archive-keyring.',
  );
}

/** Returns the first mirror of this suite, or else any mirror of Debian's main archive, which holds all supported suites. */
export function chooseMirror(indexTargets: string, suite: string): string | undefined {
  const targets = indexTargets
    .split('\n')
    .map((line) => line.trim().split(/\s+/))
    .map(([uri = '', ...rest]) => [resolveList(uri), ...rest])
    .filter(
      ([uri, origin, , component]) =>
        /^(https?|file|copy):/.test(uri ?? '') && origin === 'Debian' && component === 'main',
    );
  const main = targets.filter(([, , codename]) => !/[-/](security|updates|backports|debug)/.test(codename ?? ''));
  return (main.find(([, , codename]) => codename === suite) ?? main[0])?.[0];
}

/** Replaces a `mirror+file:` source, as Debian's cloud images have, by the mirror that apt tries first: see apt-transport-mirror(1). */
function resolveList(uri: string): string | undefined {
  const path = /^mirror\+file:(.+?)\/?$/.exec(uri)?.[1];
  if (path === undefined) return uri;
  const priority = (line: string): number => Number(/\spriority:(\d+)/.exec(line)?.[1] ?? Number.MAX_SAFE_INTEGER);
  // A mirror with any other tag holds only a part of the archive.
  const whole = textOf(path)
    .split('\n')
    .filter((line) => /^(https?|file):\S+(\s+priority:\d+)?\s*$/.test(line));
  return whole.toSorted((a, b) => priority(a) - priority(b))[0]?.split(/\s/)[0];
}

function textOf(path: string): string {
  return existsSync(path) ? readFileSync(path, 'utf8') : '';
}

/** Returns the proxies in the output of `apt-config dump` as environment variables: debootstrap's downloads follow these, not apt's settings. */
export function proxyEnvironment(settings: string): Record<string, string> {
  const found: Record<string, string> = {};
  for (const scheme of ['http', 'https']) {
    const value = new RegExp(`^Acquire::${scheme}::proxy "([^"]+)";$`, 'im').exec(settings)?.[1];
    if (value !== undefined && value !== 'DIRECT') found[`${scheme}_proxy`] = value;
  }
  return found;
}

function hostOf(uri: string): string {
  try {
    const { host, protocol } = new URL(uri);
    return host === '' ? protocol.replace(':', '') : host;
  } catch {
    return "this computer's mirror";
  }
}
