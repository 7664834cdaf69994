import { accessSync, constants, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { arch } from 'node:os';
import { join } from 'node:path';
import { parseCgroupMounts } from './cgroups.ts';
import { attempt, run } from './command.ts';
import { LabError } from './errors.ts';
import { cacheDirectory } from './paths.ts';

/** Something the lab needs and this computer lacks. */
export interface MissingPrerequisite {
  readonly code:
    | 'lab-not-linux'
    | 'lab-bad-architecture'
    | 'lab-not-root'
    | 'lab-no-namespaces'
    | 'lab-no-cgroups'
    | 'lab-no-overlay'
    | 'lab-no-devices'
    | 'lab-no-loop-devices'
    | 'lab-no-bridges'
    | 'lab-no-packet-filter'
    | 'lab-missing-packages';
  readonly what: string;
  readonly fix: string;
}

/** Programs that the lab calls, and the Debian packages that hold them. */
const programs: readonly (readonly [program: string, debianPackage: string])[] = [
  ['debootstrap', 'debootstrap'],
  ['systemd-nspawn', 'systemd-container'],
  ['ip', 'iproute2'],
  ['nft', 'nftables'],
  ['sysctl', 'procps'],
  ['ssh', 'openssh-client'],
  ['ssh-keygen', 'openssh-client'],
  ['mkfs.ext4', 'e2fsprogs'],
  ['mount', 'mount'],
  ['losetup', 'mount'],
  ['flock', 'util-linux'],
  ['fallocate', 'util-linux'],
  ['nsenter', 'util-linux'],
  ['unshare', 'util-linux'],
  ['setpriv', 'util-linux'],
  ['find', 'findutils'],
  ['dpkg-deb', 'dpkg'],
  ['gpg', 'gnupg'],
];

const folders = ['/usr/local/sbin', '/usr/local/bin', '/usr/sbin', '/usr/bin', '/sbin', '/bin'];

/** Returns the Debian packages that hold the missing programs. */
export function missingPackages(isThere: (program: string) => boolean = isProgram): string[] {
  const missing = programs.filter(([program]) => !isThere(program)).map(([, debianPackage]) => debianPackage);
  return [...new Set(missing)].sort();
}

/** Returns everything that is missing, and changes nothing. An empty list means that the lab can run. */
export async function missingPrerequisites(): Promise<MissingPrerequisite[]> {
  const basic = basicPrerequisites();
  if (basic.length > 0) return basic;
  const packages = missingPackages();
  const missing: MissingPrerequisite[] = [];
  if (packages.length > 0) {
    missing.push({
      code: 'lab-missing-packages',
      what: `These Debian packages are missing: ${packages.join(', ')}.`,
      fix: `apt-get install ${packages.join(' ')}`,
    });
  }
  return [...missing, ...(await kernelPrerequisites())];
}

/** Installs missing Debian packages and returns what is still missing after that. */
export async function installPrerequisites(progress: (line: string) => void): Promise<MissingPrerequisite[]> {
  if (basicPrerequisites().length > 0) return basicPrerequisites();
  const packages = missingPackages();
  if (packages.length > 0 && isProgram('apt-get')) await installPackages(packages, progress);
  return await missingPrerequisites();
}

export async function installPackages(packages: readonly string[], progress: (line: string) => void): Promise<void> {
  const env = { DEBIAN_FRONTEND: 'noninteractive' };
  progress(`installing Debian packages: ${packages.join(', ')}`);
  const install: [string, ...string[]] = ['apt-get', 'install', '-y', '--no-install-recommends', ...packages];
  // The first attempt uses the package lists as they are: fetching them takes a while and is seldom needed. On a fresh machine they are often old or empty.
  if ((await attempt(install, { env })).code === 0) return;
  progress('fetching the package lists');
  await run(['apt-get', 'update'], { env });
  await run(install, { env });
}

/** Returns missing basics, without which no further check is possible. */
function basicPrerequisites(): MissingPrerequisite[] {
  if (process.platform !== 'linux') {
    const what = `The lab runs Linux machines on this computer's own kernel; this is ${process.platform}.`;
    return [{ code: 'lab-not-linux', what, fix: 'Use a Linux computer, or a virtual machine with Debian 12.' }];
  }
  if (arch() !== 'x64' && arch() !== 'arm64') {
    const what = `The lab runs on amd64 and arm64; this is ${arch()}.`;
    return [{ code: 'lab-bad-architecture', what, fix: 'Use another computer.' }];
  }
  return process.getuid?.() === 0 ? [] : [notRoot];
}

const notRoot = {
  code: 'lab-not-root',
  what: 'The lab makes and removes namespaces, mounts and bridges, for which it has to be root.',
  fix: 'Run the same command with sudo, or as root.',
} as const;

/** Throws unless this process is root. Commands call it before they remove anything: without root the steps would fail one by one, half of them in silence. */
export function requireRoot(): void {
  if (process.getuid?.() !== 0) throw new LabError(notRoot.code, notRoot.what, notRoot.fix);
}

/** Returns what the kernel lacks. Each feature is tried, in namespaces that end with the trial, because a kernel's version does not tell what it offers. */
async function kernelPrerequisites(): Promise<MissingPrerequisite[]> {
  const missing: MissingPrerequisite[] = [];
  const container = 'Use a computer or virtual machine of its own rather than a container without privileges.';
  if (parseCgroupMounts(readFileSync('/proc/mounts', 'utf8')) === undefined || !isWritable('/sys/fs/cgroup')) {
    const what = 'No usable cgroups: neither version 2 at /sys/fs/cgroup nor version 1 with freezer and name=systemd.';
    missing.push({ code: 'lab-no-cgroups', what, fix: `Mount them, or: ${container}` });
  }
  if (!(await works('--mount', '--uts', '--ipc', '--net', '--pid', '--cgroup', '--fork', 'true'))) {
    const what = 'This process may not make namespaces (mount, UTS, IPC, network, PID, cgroup).';
    return [...missing, { code: 'lab-no-namespaces', what, fix: container }];
  }
  if (!(await inTrialFolder('mknod null c 1 3 && : >null'))) {
    const what = `No device files can be made in ${cacheDirectory()}; root here is not the computer's root.`;
    missing.push({ code: 'lab-no-devices', what, fix: container });
  }
  if (!(await inTrialFolder(overlayTrial))) {
    const what = `An overlay file system cannot be mounted in ${cacheDirectory()}.`;
    const fix = 'Set KEELSON_CACHE to a folder on a plain file system such as ext4 or xfs.';
    missing.push({ code: 'lab-no-overlay', what, fix });
  }
  if (!existsSync('/dev/loop-control')) {
    const what = 'There are no loop devices (/dev/loop-control).';
    missing.push({ code: 'lab-no-loop-devices', what, fix: 'Load the kernel module: modprobe loop' });
  }
  const links = 'ip link add b0 type bridge && ip link add v0 type veth peer name v1 && ip link set v0 master b0';
  if (isProgram('ip') && !(await works('--net', 'sh', '-c', links))) {
    const what = 'The kernel makes no bridges or veth pairs.';
    missing.push({ code: 'lab-no-bridges', what, fix: 'Load the kernel modules: modprobe -a bridge veth' });
  }
  const filter =
    'nft "add table inet t; add table bridge t; add chain bridge t c { type filter hook forward priority 0; }"';
  if (isProgram('nft') && !(await works('--net', 'sh', '-c', filter))) {
    const what = 'The kernel filters no packets with nftables (families inet and bridge).';
    missing.push({
      code: 'lab-no-packet-filter',
      what,
      fix: 'Load the kernel modules: modprobe -a nf_tables nft_meta_bridge',
    });
  }
  return missing;
}

const overlayTrial =
  'mkdir lower upper work root && mount -t overlay overlay -o lowerdir=lower,upperdir=upper,workdir=work root && : >root/file';

async function inTrialFolder(commands: string): Promise<boolean> {
  mkdirSync(cacheDirectory(), { recursive: true });
  const trial = mkdtempSync(join(cacheDirectory(), '.trial-'));
  try {
    return await works('--mount', 'sh', '-c', `cd "$0" && ${commands}`, trial);
  } finally {
    rmSync(trial, { recursive: true, force: true });
  }
}

async function works(...argv: string[]): Promise<boolean> {
  try {
    return (await attempt(['unshare', ...argv])).code === 0;
  } catch {
    return false; // unshare is missing; the list of packages names it
  }
}

export function isProgram(name: string): boolean {
  return folders.some((folder) => existsSync(join(folder, name)));
}

function isWritable(path: string): boolean {
  try {
    accessSync(path, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}
