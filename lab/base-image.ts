import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { arch } from 'node:os';
import { join } from 'node:path';
import { debianMirror, ensureKeyring } from './apt-sources.ts';
import { runBound } from './command.ts';
import { LabError } from './errors.ts';
import { withLock } from './locks.ts';
import { cacheDirectory } from './paths.ts';

/** The Debian packages of every machine: what a Kubernetes host needs. */
export const packages = [
  'systemd',
  'systemd-sysv',
  'dbus',
  'openssh-server',
  'sudo',
  'iproute2',
  'iptables',
  'nftables',
  'conntrack',
  'ethtool',
  'socat',
  'ebtables',
  'ipset',
  'curl',
  'ca-certificates',
  'kmod',
  'procps',
  'iputils-ping',
  'openssl',
  'e2fsprogs',
  'util-linux-extra',
  'runc',
  'haproxy',
  'keepalived',
  'busybox-static',
  'age',
];

/** Units that do not work, or only cost time, without hardware. */
const masked = [
  'console-getty.service',
  'getty@tty1.service',
  'systemd-modules-load.service',
  'systemd-networkd.service',
  'systemd-resolved.service',
  'systemd-timesyncd.service',
  'systemd-udevd.service',
  'sys-kernel-debug.mount',
  'sys-kernel-tracing.mount',
];

/** Services that are installed but do not start on boot. A test that needs one starts it. */
const disabled = ['haproxy.service', 'keepalived.service', 'nftables.service', 'e2scrub_reap.service'];
const disabledTimers = ['apt-daily.timer', 'apt-daily-upgrade.timer', 'e2scrub_all.timer', 'dpkg-db-backup.timer'];

// The unit makes cgroup version 1 writable: it arrives read-only, and systemd does not delegate it. A machine whose own disk can be slowed must not see the
// blkio controller: in version 1 a limit does not reach from a group to its children, so all processes of the machine have to stay in the one group that has
// the limit.
const labUnit = `[Unit]
Description=Test machine: writable cgroups, shared mounts, kernel settings of its own
DefaultDependencies=no
Before=sysinit.target systemd-journald.service systemd-sysctl.service

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh /usr/lib/keelson-lab/early

[Install]
WantedBy=sysinit.target
`;

// A machine may write only /proc/sys/net: the rest of /proc/sys belongs to the whole computer. The kubelet insists on writing some of the rest, so these
// settings become files of the machine's own.
const earlyScript = `mount --make-rshared /
mount --rbind /proc/sys /proc/sys
mount -o remount,ro,bind /proc/sys
mount --bind /proc/sys/net /proc/sys/net
mount -o remount,rw,bind /proc/sys/net
for setting in vm/overcommit_memory vm/panic_on_oom kernel/panic kernel/panic_on_oops \\
  kernel/keys/root_maxkeys kernel/keys/root_maxbytes; do
  copy=/run/keelson-lab/sys/$setting
  mkdir -p "\${copy%/*}"
  cat "/proc/sys/$setting" >"$copy" && mount --bind "$copy" "/proc/sys/$setting"
done
[ -d /sys/fs/cgroup/systemd ] || exit 0
if [ -e /etc/keelson-lab/own-disk ]; then
  mount -o remount,rw /sys/fs/cgroup
  umount /sys/fs/cgroup/blkio && rmdir /sys/fs/cgroup/blkio
  mount -o remount,ro /sys/fs/cgroup
fi
for tree in /sys/fs/cgroup/*/; do
  mount -o remount,rw,bind "$tree" 2>/dev/null || true
done
`;

/** The Debian releases that machines can be, with their names on a mirror. */
export const suites = { 12: 'bookworm', 13: 'trixie' } as const;

export type DebianRelease = keyof typeof suites;

/** Returns the directory of a release's base file system, which may not be built yet. */
export function baseDirectory(release: DebianRelease = 12): string {
  const suite = suites[release];
  const recipe = { revision: 2, suite, packages, masked, disabled, disabledTimers, labUnit, earlyScript };
  const digest = createHash('sha256')
    .update(JSON.stringify([recipe, arch()]))
    .digest('hex')
    .slice(0, 16);
  return join(cacheDirectory(), 'base', digest);
}

/** Returns the directory of the base file system, and builds it first where it is missing (about a minute). */
export async function ensureBase(progress: (line: string) => void, release: DebianRelease = 12): Promise<string> {
  return ensureFileSystem({ directory: baseDirectory(release), release, packages, adapt: forContainers }, progress);
}

/** A Debian file system that machines begin with. */
export interface FileSystem {
  /** A directory of `base/` in the cache. */
  readonly directory: string;
  readonly release: DebianRelease;
  readonly packages: readonly string[];
  /** Changes the installed system for one kind of machine. */
  readonly adapt: (root: string) => void | Promise<void>;
}

/** Returns the directory of a file system, and builds it first where it is missing. */
export async function ensureFileSystem(wanted: FileSystem, progress: (line: string) => void): Promise<string> {
  const { directory } = wanted;
  if (existsSync(directory)) return directory;
  const parent = join(cacheDirectory(), 'base');
  await withLock(join(parent, '.lock'), async () => {
    if (existsSync(directory)) return;
    removeAbandoned(parent);
    const building = join(parent, `.building-${process.pid}`);
    await build(building, wanted, progress);
    renameSync(building, directory);
  });
  return directory;
}

/** Removes files of builds that were killed. The caller holds the lock, so no other process builds. */
function removeAbandoned(parent: string): void {
  for (const name of readdirSync(parent)) {
    if (name.startsWith('.building-')) rmSync(join(parent, name), { recursive: true, force: true });
  }
}

async function build(root: string, wanted: FileSystem, progress: (line: string) => void): Promise<void> {
  const { release, packages } = wanted;
  const suite = suites[release];
  const options = [
    '--variant=minbase',
    `--keyring=${await ensureKeyring(progress)}`,
    `--include=${packages.join(',')}`,
  ];
  const mirror = await debianMirror(suite);
  progress(`building the Debian ${release} base file system from ${mirror.host} (about a minute, once)`);
  mkdirSync(root, { recursive: true });
  const counter = progressCounter(progress);
  try {
    await runBound(['debootstrap', ...options, suite, root, mirror.uri], {
      env: mirror.environment,
      onLine: counter,
    });
  } catch (error) {
    throw new LabError(
      'lab-base-failed',
      `debootstrap could not build the base file system: ${(error as Error).message}`,
      `Check that this computer reaches ${mirror.host}, or name another mirror in KEELSON_DEBIAN_MIRROR. An unknown key needs a newer debian-archive-keyring.`,
      { cause: error },
    );
  }
  finish(root);
  await wanted.adapt(root);
  progress('the base file system is ready');
}

function forContainers(root: string): void {
  const at = (path: string): string => join(root, path);
  for (const unit of masked) link('/dev/null', at(`etc/systemd/system/${unit}`));
  write(at('etc/systemd/system/keelson-lab.service'), labUnit);
  mkdirSync(at('etc/systemd/system/sysinit.target.wants'), { recursive: true });
  link('../keelson-lab.service', at('etc/systemd/system/sysinit.target.wants/keelson-lab.service'));
  mkdirSync(at('usr/lib/keelson-lab'), { recursive: true });
  write(at('usr/lib/keelson-lab/early'), earlyScript);
}

function finish(root: string): void {
  const at = (path: string): string => join(root, path);
  const remove = (path: string): void => rmSync(at(path), { recursive: true, force: true });
  for (const unit of [...disabled, ...disabledTimers]) {
    for (const target of ['multi-user.target', 'sysinit.target', 'timers.target']) {
      remove(`etc/systemd/system/${target}.wants/${unit}`);
    }
  }
  // No mirror is configured: each test says where its machine installs from.
  write(at('etc/apt/sources.list'), '');
  write(at('etc/default/locale'), 'LANG=C.UTF-8\n');
  for (const path of ['var/lib/apt/lists', 'var/cache/apt/archives', 'var/cache/apt']) {
    for (const entry of readdirSync(at(path), { withFileTypes: true })) {
      if (!entry.isDirectory()) remove(`${path}/${entry.name}`);
    }
  }
  // Each machine gets its own host keys, machine id, host name and resolv.conf.
  for (const name of existsSync(at('etc/ssh')) ? readdirSync(at('etc/ssh')) : []) {
    if (name.startsWith('ssh_host_')) remove(`etc/ssh/${name}`);
  }
  for (const path of ['etc/machine-id', 'var/lib/dbus/machine-id', 'etc/hostname', 'etc/resolv.conf']) remove(path);
}

/** Returns a reader of debootstrap's output. It reports each new phase, and then one line every few seconds. */
function progressCounter(progress: (line: string) => void): (line: string) => void {
  let phase = '';
  let shownAt = 0;
  return (line) => {
    const [, verb, name] =
      /^I: (Retrieving|Extracting|Unpacking|Configuring) (\S+?)(?:\.\.\.)?(?: |$)/.exec(line) ?? [];
    if (verb === undefined || name === undefined) return;
    if (verb === phase && Date.now() - shownAt < 5_000) return;
    phase = verb;
    shownAt = Date.now();
    progress(`debootstrap: ${verb.toLowerCase()} ${name}`);
  };
}

function write(path: string, text: string): void {
  writeFileSync(path, text, { mode: 0o644 });
}

function link(target: string, path: string): void {
  rmSync(path, { force: true });
  symlinkSync(target, path);
}
