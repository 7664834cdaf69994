import { readdir } from 'node:fs/promises';
import { join, relative } from 'node:path';
import type { TarEntry } from '../../src/files/tar.ts';
import { ensureFileSystem } from '../base-image.ts';
import { baseEntries } from '../bundle/base-entries.ts';
import { cacheDir, ownArchitecture } from '../bundle/index.ts';
import { shortDigest } from '../bundle/program-cache.ts';
import { systemEntries } from '../bundle/system-entries.ts';
import type { Machine } from '../machine.ts';
import { type Image, imageOf, programAt } from './images.ts';
import { modules, sourceOf } from './programs.ts';

/** The agent compiles its eBPF programs when it starts, and needs clang 18 or later. */
const packages = ['clang-19', 'iproute2', 'ipset', 'iptables'];
const CLANG = '/usr/lib/llvm-19/bin/clang';
const IPTABLES = '/usr/sbin/xtables-nft-multi';
const TOOLS = 'basename bash cat cp env grep ip mkdir mount mv nsenter rm sleep'.split(' ');
const AGENT = ['agent', 'dbg', 'health-responder', 'mount', 'sysctlfix'].map((name) => `/usr/bin/cilium-${name}`);
const SCRIPTS = [
  'images/cilium/init-container.sh',
  'plugins/cilium-cni/install-plugin.sh',
  'plugins/cilium-cni/cni-uninstall.sh',
];

/** Returns the images of Cilium's agent and operator. They have the files that the module's Dockerfiles show, without Envoy. */
export async function ciliumImages(): Promise<Image[]> {
  const { version } = modules.cilium;
  const directory = join(cacheDir(), 'base', `cilium-${shortDigest(packages)}`);
  const debian = await ensureFileSystem({ directory, release: 13, packages, adapt: () => undefined }, () => undefined);
  const names = ['iptables', 'ip6tables'].flatMap((name) => [name, `${name}-save`, `${name}-restore`]);
  const tools = await baseEntries(debian, ownArchitecture(), {
    programs: [CLANG, IPTABLES, '/usr/sbin/ipset', ...TOOLS.map((name) => `/usr/bin/${name}`)],
    plugins: ['xtables'],
    links: {
      '/usr/bin/clang': CLANG,
      '/bin/bash': '/usr/bin/bash',
      '/bin/sh': '/usr/bin/bash',
      '/var/run': '/run',
      ...Object.fromEntries(names.map((name) => [`/usr/sbin/${name}`, IPTABLES])),
    },
  });
  const entries: TarEntry[] = [
    ...systemEntries,
    { type: 'directory', path: 'run', mode: 0o755 },
    ...tools,
    ...(await sources()),
  ];
  for (const path of [...AGENT, '/opt/cni/bin/cilium-cni']) entries.push(await programAt(path));
  return [
    { reference: `quay.io/cilium/cilium:${version}`, entrypoint: ['/usr/bin/cilium-dbg'], entries },
    await imageOf(`quay.io/cilium/operator-generic:${version}`, '/usr/bin/cilium-operator-generic'),
  ];
}

/** Returns the scripts of the agent's init containers, and the sources of its eBPF programs. */
async function sources(): Promise<TarEntry[]> {
  const module = await sourceOf('cilium', '.');
  const found = await readdir(join(module, 'bpf'), { recursive: true, withFileTypes: true });
  const programs = found
    .filter((entry) => entry.isFile() && /\.[ch]$/.test(entry.name))
    .map((entry) => relative(module, join(entry.parentPath, entry.name)))
    .filter((path) => !path.startsWith('bpf/tests/'));
  return [
    ...SCRIPTS.map(
      (path): TarEntry => ({ type: 'file', path: path.replace(/.*\//, ''), mode: 0o755, from: join(module, path) }),
    ),
    ...programs.map(
      (path): TarEntry => ({ type: 'file', path: `var/lib/cilium/${path}`, mode: 0o644, from: join(module, path) }),
    ),
  ];
}

const CAPABILITIES = ['NET_ADMIN', 'SYS_ADMIN'];

/** The values that Cilium's chart needs in the lab: its image has no Envoy, and a machine's root may lack CAP_SYS_RESOURCE. */
export const labValues = {
  l7Proxy: false,
  envoy: { enabled: false },
  securityContext: {
    capabilities: {
      ciliumAgent: [
        ...CAPABILITIES,
        'CHOWN',
        'KILL',
        'NET_RAW',
        'IPC_LOCK',
        'DAC_OVERRIDE',
        'FOWNER',
        'SETGID',
        'SETUID',
      ],
      cleanCiliumState: CAPABILITIES,
    },
  },
  // A pod without a request gets no CPU time on a busy computer.
  resources: { requests: { cpu: '200m' } },
};

// Cilium writes two settings of the whole kernel, so they become files of the machine's own. Each mount of bpffs is a new, empty file system.
const CONFINE = `#!/bin/sh
set -e
for setting in unprivileged_bpf_disabled timer_migration; do
  [ -e /proc/sys/kernel/$setting ] || continue
  cat /proc/sys/kernel/$setting >/run/$setting
  mount --bind /run/$setting /proc/sys/kernel/$setting
done
[ -d /sys/fs/bpf ] || { mount -o remount,rw /sys && mkdir -p /sys/fs/bpf && mount -o remount,ro /sys; }
mount -t bpf bpf /sys/fs/bpf
`;

const UNIT = `[Unit]
Before=containerd.service kubelet.service
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/usr/local/sbin/confine-cilium
[Install]
WantedBy=multi-user.target
`;

/**
 * Prepares a container for Cilium, also for later boots. Cilium attaches programs to the root of the cgroup v2 tree that it sees. So this rejects unless that
 * root is a cgroup of the machine's own, which the lab removes with the machine. The root of the computer's whole tree has the inode number 1.
 */
export async function confineCilium(machine: Machine): Promise<void> {
  await machine.writeFile('/usr/local/sbin/confine-cilium', CONFINE, 0o755);
  await machine.writeFile('/etc/systemd/system/confine-cilium.service', UNIT);
  await machine.exec(['systemctl', 'enable', '--now', 'confine-cilium.service']);
  const look = 'mount -t cgroup2 none /mnt && stat -c %i /mnt && umount /mnt';
  const { stdout } = await machine.exec(['nsenter', '--cgroup=/proc/1/ns/cgroup', 'sh', '-c', look]);
  if (!(Number(stdout) > 1))
    throw new Error(`${machine.name} sees the cgroups of the whole computer, so Cilium must not run there`);
}
