import {
  copyFileSync,
  existsSync,
  globSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { shortDigest } from '../bundle/program-cache.ts';
import { attempt, runBound } from '../command.ts';
import { LabError } from '../errors.ts';
import { withLock } from '../locks.ts';
import { cacheDirectory } from '../paths.ts';
import { installPackages } from '../prerequisites.ts';
import { downloadLinuxSource } from '../release-packages.ts';

// Debian's package of User-mode Linux has one CPU and no cpuset controller, and kubeadm refuses both. So the lab builds its own. Several CPUs need Linux
// 6.19, which Debian 13 has only among its backports.

/** These options serve systemd, containerd, the kubelet, flannel and kube-proxy with iptables. Everything else is off. */
const options = `
  64BIT SMP MULTIUSER SYSVIPC POSIX_MQUEUE NO_HZ_IDLE HIGH_RES_TIMERS IKCONFIG IKCONFIG_PROC PRINTK BUG KALLSYMS
  MODULES BINFMT_ELF BINFMT_SCRIPT PSI KEYS SECCOMP SECCOMP_FILTER BPF_SYSCALL
  NAMESPACES UTS_NS IPC_NS USER_NS PID_NS NET_NS
  CGROUPS MEMCG BLK_CGROUP CGROUP_SCHED FAIR_GROUP_SCHED CFS_BANDWIDTH CGROUP_PIDS CGROUP_FREEZER CPUSETS
  CGROUP_DEVICE CGROUP_CPUACCT CGROUP_BPF
  BLOCK BLK_DEV BLK_DEV_UBD BLK_DEV_LOOP SWAP DEVTMPFS DEVTMPFS_MOUNT TTY UNIX98_PTYS NULL_CHAN STDERR_CONSOLE
  EXT4_FS EXT4_FS_POSIX_ACL EXT4_FS_SECURITY OVERLAY_FS TMPFS TMPFS_XATTR TMPFS_POSIX_ACL INOTIFY_USER AUTOFS_FS
  PROC_FS SYSFS
  NET PACKET UNIX INET IPV6 IP_ADVANCED_ROUTER IP_MULTIPLE_TABLES BRIDGE NETDEVICES NET_CORE VETH VXLAN
  UML_NET_VECTOR
  NETFILTER NETFILTER_ADVANCED BRIDGE_NETFILTER NF_CONNTRACK NF_CT_NETLINK NF_NAT NETFILTER_NETLINK_ACCT
  NF_TABLES NF_TABLES_INET NF_TABLES_IPV4 NF_TABLES_IPV6 NFT_CT NFT_NAT NFT_MASQ NFT_REJECT NFT_NUMGEN NFT_COMPAT
  NFT_FIB_IPV4 NFT_FIB_IPV6
  NETFILTER_XTABLES NETFILTER_XT_MARK NETFILTER_XT_NAT NETFILTER_XT_TARGET_MASQUERADE NETFILTER_XT_TARGET_REDIRECT
  NETFILTER_XT_MATCH_ADDRTYPE NETFILTER_XT_MATCH_COMMENT NETFILTER_XT_MATCH_CONNTRACK NETFILTER_XT_MATCH_MULTIPORT
  NETFILTER_XT_MATCH_NFACCT NETFILTER_XT_MATCH_RECENT NETFILTER_XT_MATCH_STATISTIC IP_NF_IPTABLES
  IP_NF_TARGET_REJECT IP6_NF_IPTABLES IP6_NF_TARGET_REJECT
`
  .trim()
  .split(/\s+/);

const PATCH = join(import.meta.dirname, 'user-mode.patch');
const TOOLS = ['gcc', 'libc6-dev', 'make', 'flex', 'bison', 'bc', 'patch', 'perl', 'kmod', 'xz-utils'];

function kernelDirectory(): string {
  return join(cacheDirectory(), 'base', `user-mode-${shortDigest([options, readFileSync(PATCH, 'utf8')])}`);
}

/** Returns the paths of the kernel, which may not be built yet. `modules` tells modprobe what is built in. */
export function userModeKernel(): { readonly program: string; readonly modules: string } {
  return { program: join(kernelDirectory(), 'linux'), modules: join(kernelDirectory(), 'lib/modules') };
}

export async function ensureUserModeKernel(progress: (line: string) => void): Promise<void> {
  const directory = kernelDirectory();
  await withLock(`${directory}.lock`, async () => {
    if (existsSync(directory)) return;
    await installPackages(TOOLS, progress);
    progress('building User-mode Linux (up to a quarter of an hour, once)');
    const work = `${directory}.building`;
    rmSync(work, { recursive: true, force: true });
    mkdirSync(join(work, 'source'), { recursive: true });
    const unpack =
      'dpkg-deb --fsys-tarfile "$0" | tar -xO --wildcards "*/linux-source-*.tar.xz" | tar -xJ --strip-components=1';
    await runBound(['sh', '-c', unpack, await downloadLinuxSource(13, work)], { cwd: join(work, 'source') });
    await build(join(work, 'source'), join(work, 'built'));
    renameSync(join(work, 'built'), directory);
    rmSync(work, { recursive: true });
  });
}

async function build(source: string, target: string): Promise<void> {
  // The kernel is a program of this computer, so it takes Debian's compiler and C library, whatever /usr/local has.
  const env = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' };
  const make = (...args: string[]) => runBound(['make', '--silent', 'ARCH=um', ...args], { cwd: source, env });
  const patched = await attempt(['patch', '--strip=1', '--batch', `--input=${PATCH}`], { cwd: source });
  if (patched.code !== 0) throw sourceChanged(`user-mode.patch does not fit it:\n${patched.stdout.trim()}`);

  const wanted = [...options.map((name) => `CONFIG_${name}=y`), 'CONFIG_NR_CPUS=2'];
  writeFileSync(join(source, 'lab.config'), `${wanted.join('\n')}\n`);
  await make('KCONFIG_ALLCONFIG=lab.config', 'allnoconfig');
  const chosen = readFileSync(join(source, '.config'), 'utf8').split('\n');
  const missing = wanted.filter((line) => !chosen.includes(line));
  if (missing.length > 0) throw sourceChanged(`its configuration lacks ${missing.join(', ')}`);

  await make(`--jobs=${availableParallelism()}`, 'linux', 'modules');
  await make(`INSTALL_MOD_PATH=${target}`, 'modules_install');
  for (const link of globSync(join(target, 'lib/modules/*/build'))) rmSync(link);
  copyFileSync(join(source, 'linux'), join(target, 'linux'));
}

function sourceChanged(how: string): LabError {
  const message = `User-mode Linux cannot be built from Debian's newest source: ${how}.`;
  return new LabError('lab-no-own-kernel', message, 'Adapt lab/own-kernel/user-mode-kernel.ts.');
}
