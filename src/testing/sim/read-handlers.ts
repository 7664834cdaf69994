import { createPublicKey } from 'node:crypto';
import { staticPodComponents } from '../../desired/components.ts';
import { memoize } from '../../model/memoize.ts';
import type { BuilderName } from '../../ports/command.ts';
import {
  args,
  argsWithPrograms,
  base64,
  fail,
  type Handler,
  type HandlerWorld,
  ok,
  seconds,
  stdin,
  text,
} from './handler.ts';
import { patchedPod, patchesOf, simulateKubeadm } from './kubeadm.ts';
import { readKubeadmConfig } from './kubeadm-config.ts';
import { componentManifest } from './kubeadm-phases.ts';
import type { SimMachine } from './machine.ts';
import { fstabLineOf } from './mounts.ts';
import { openPorts } from './open-ports.ts';
import { refusalOf } from './safe-paths.ts';
import { dropInsOf, execStartOf, fragmentOf, loadedText, needsReload, unitOf } from './systemd.ts';
import { etcdTagOf, imagesOfKubeadm, refusedByKubeadm } from './versions.ts';

const KINDS = { file: 'regular file', directory: 'directory', symlink: 'symbolic link' } as const;
const LETTERS = { file: 'f', directory: 'd', symlink: 'l' } as const;
/** The uptime of a machine when the simulation begins. */
const BOOTED_BEFORE_S = 1000;

const SYSTEMS = {
  apt: ['osId=debian', 'osVersion="12"', 'osName="Debian GNU/Linux 12 (bookworm)"'],
  dnf: ['osId="rocky"', 'osVersion="9.6"', 'osName="Rocky Linux 9.6 (Blue Onyx)"'],
};
/** The programs that each system has without an installation, by package manager. */
const BASE_PROGRAMS = { apt: ['curl', 'sftp', 'tar'], dnf: ['curl', 'sftp'] };

/** Simulates the read-only commands. */
export const readHandlers = {
  machine: (m, c, world) =>
    ok(
      text([
        `machineId=${m.machineId}`,
        `bootId=${m.bootId}`,
        `hostname=${m.hostname ?? m.id}`,
        'architecture=x86_64',
        'kernel=6.1.0-simulated',
        'uid=0',
        ...SYSTEMS[m.packageManager],
        'systemd=252',
        'cgroup=cgroup2fs',
        'swapKiB=0',
        ...(m.readOnly ? ['readOnly=/var/lib/keelson'] : []),
        ...(m.reboots ? ['reboots=yes'] : []),
        ...(m.rebootFor === null ? [] : ['', ...m.rebootFor].map((name) => `rebootFor=${name}`)),
        `missing=${m.packageManager === 'apt' ? 'dnf' : 'apt-get'}`,
        ...args(c)
          .filter((name) => m.program(name) === null && !BASE_PROGRAMS[m.packageManager].includes(name))
          .map((name) => `absent=${name}`),
        'capabilities=000001ffffffffff',
        `clock=${((world.wallMs() + m.clockSkewMs) / 1000).toFixed(9)}`,
      ]),
    ),
  versions: (m, c) =>
    ok(
      text([
        ...(args(c).includes('holds') ? packagesOf(m) : []),
        ...['kubeadm', 'kubelet', 'containerd', 'runc', ...(args(c).includes('with-curl') ? ['curl'] : [])].flatMap(
          (tool) => {
            const program = m.program(tool);
            if (program === null) return [];
            const stamp = `${program.path}-${program.version}`;
            const said = args(c).includes(`${tool}=${stamp}`) ? 'same' : saidVersion(tool, program.version);
            return [`${tool}|${program.path}|${stamp}|${said}`];
          },
        ),
      ]),
    ),
  runtime: (m) => {
    if (m.program('containerd') === null) return fail(127);
    const config = m.files.get('/etc/containerd/config.toml')?.content ?? '';
    const systemd = /^\s*SystemdCgroup\s*=\s*true\b/m.test(config);
    const sandbox = /^\s*sandbox\s*=\s*'([^']+)'/m.exec(config)?.[1] ?? 'registry.k8s.io/pause:3.10.1';
    const folders = /^\s*config_path\s*=\s*["']([^"']+)/m.exec(config)?.[1] ?? '';
    const cri = "plugins.'io.containerd.cri.v1.runtime'";
    return ok(
      text([
        'version = 3',
        "[plugins.'io.containerd.cri.v1.images'.registry]",
        `config_path = '${folders}'`,
        "[plugins.'io.containerd.cri.v1.images'.pinned_images]",
        `sandbox = '${sandbox}'`,
        `[${cri}.cni]`,
        `bin_dirs = ['${/^\s*bin_dir\s*=\s*"([^"]+)"/m.exec(config)?.[1] ?? '/opt/cni/bin'}']`,
        `[${cri}.containerd.runtimes.runc.options]`,
        `SystemdCgroup = ${systemd}`,
      ]),
    );
  },
  'cri-plugins': (m) => {
    const { state, version = '', readAtStart } = unitOf(m, 'containerd.service');
    // The CRI plug-in refuses a snapshotter that it does not have.
    const fails = /snapshotter = "aufs"/.test(readAtStart.get('/etc/containerd/config.toml') ?? '');
    const lines = [`version|${version.replace(/^v/, '')}`, ...(fails ? ['failed|io.containerd.cri.v1.images'] : [])];
    return ok(text(state === 'active' ? lines : []));
  },
  images: (m) => {
    if (m.program('containerd') === null) return fail(127);
    return unitOf(m, 'containerd.service').state === 'active'
      ? ok(text([...m.images].sort()))
      : fail(69, 'ctr: failed to dial "/run/containerd/containerd.sock"');
  },
  'inspect-files': (m, c) => {
    const present = args(c).flatMap((path) => {
      const f = m.files.get(path);
      return f === undefined ? [] : [{ path, f }];
    });
    const sums = present.filter(({ f }) => f.type === 'file').map(({ path, f }) => `${f.sha256}  ${path}`);
    return ok(
      text([
        ...present.map(
          ({ path, f }) =>
            `${KINDS[f.type]}|${f.mode}|${f.owner}|${f.owner}|${f.size}|${f.inode}|${f.mtime.toFixed(9)}|${path}`,
        ),
        ...sums,
      ]),
    );
  },
  'read-files': ofFiles((path, content) => [`${path}|${encoded(content)}`]),
  'read-texts': ofFiles((path, content) => {
    const lines = content.replace(/\n$/, '').split('\n');
    return content === '' ? [] : [`file|${path}`, ...lines.map((line) => `text|${line}`)];
  }),
  'whole-files': (m, c) => {
    const paths = expanded(m, args(c));
    return ok(
      text(
        paths.flatMap((path) => {
          const f = m.files.get(path);
          if (f?.type !== 'file') return [];
          const about = `${f.mode}|${f.owner}:${f.owner}|${Buffer.byteLength(f.content)}`;
          return [`file|${base64(path)}|${about}||${base64(f.content)}`];
        }),
      ),
    );
  },
  'inspect-artefacts': (m, c) => {
    const [, ...paths] = args(c);
    const stamps = [...m.stamps].map(([path, stamp]) => `stamp|${path}|${stamp}`);
    const now = [...new Set([...paths, ...m.stamps.keys()])]
      .filter((path) => m.files.has(path))
      .map((path) => `now|${path}|${m.numbersOf(path)}`);
    return ok(text([...stamps, ...now]));
  },
  'found-software': (m, c) => {
    const [, state = '', ...programs] = args(c);
    const found = programs.filter((path) => m.files.has(path) && !m.stamps.has(path));
    return ok(
      text([
        ...found.map((path) => `program=${path}|${m.files.get(path)?.sha256}`),
        ...(m.children(state).some((path) => path.startsWith(`${state}/io.containerd.`)) ? [`state=${state}`] : []),
      ]),
    );
  },
  'list-directories': (m, c) => {
    const found = args(c)
      .map((path) => path.replace(/\/$/, ''))
      .flatMap((directory) =>
        m
          .children(directory)
          .filter((path) => path.slice(directory.length + 1).split('/').length <= 2)
          .map((path) => {
            const file = m.files.get(path);
            return `${LETTERS[file?.type ?? 'file']}|${file?.mode}|${file?.owner}|${path}`;
          }),
      );
    return ok(text(found));
  },
  'public-keys': ofFiles((path, content) => (publicHalf(content) === '' ? [] : [`${path}|${publicHalf(content)}`])),
  units: (m, c, world) => {
    const [, ...names] = args(c);
    const uptime = world.nowMs() / 1000 + BOOTED_BEFORE_S;
    const dropIns = names.flatMap((name) =>
      dropInsOf(m, name).map((path) => {
        const sets = /^\s*ExecStart\s*=/m.test(m.files.get(path)?.content ?? '');
        return `dropIn=${name}|${sets ? 1 : 0}|${path}\n`;
      }),
    );
    const running = names.map((name) => unitOf(m, name)).filter((unit) => unit.pid > 0);
    const argv = running.map((unit) => `argv=${unit.pid}|${base64(`${unit.argv.join('\0')}\0`)}\n`);
    const former = running.flatMap(({ pid, version, argv: [program = ''] }) =>
      version === undefined ||
      version === m.program(program.endsWith('/containerd') ? 'containerd' : 'kubelet')?.version
        ? []
        : `former=${pid}|${version.replace(/^v/, '')}\n`,
    );
    return ok(
      `clock=${seconds(world).toFixed(9)}\nuptime=${uptime.toFixed(2)}\n${dropIns.join('')}${argv.join('')}${former.join('')}\n${names.map((name) => unitBlock(m, name, uptime, world)).join('\n')}`,
    );
  },
  'etcd-manifest': (m, c, world) => {
    const { folder, rest } = argsWithPrograms(c);
    const kubeadm = m.program('kubeadm', folder);
    if (kubeadm === null) return fail(127);
    const stamp = `${kubeadm.path}-${kubeadm.version}`;
    // The manifest is not generated again if kubeadm is unchanged, because the result would be the same.
    if (rest[0] === stamp) return fail(77);
    const refused = refusedByKubeadm(kubeadm.version, wantedVersion(stdin(c)));
    if (refused !== null) return fail(1, refused);
    const pod = simulateKubeadm(stdin(c), etcdTagOf(kubeadm.version));
    return { ...ok(patchedPod(pod, patchesOf(stdin(c), 'etcd'), world.kube.wholeManifests)), stderr: `${stamp}\n` };
  },
  'kubeadm-images': (m, c) => {
    const { folder, rest } = argsWithPrograms(c);
    const kubeadm = m.program('kubeadm', folder);
    if (kubeadm === null) return fail(127);
    const cluster = readKubeadmConfig(rest[0] ?? '').config?.of('ClusterConfiguration');
    return cluster === undefined ? fail(1) : ok(text(imagesOfKubeadm(kubeadm.version, cluster)));
  },
  'component-manifests': (m, c, world) => {
    const { folder, rest } = argsWithPrograms(c);
    const kubeadm = m.program('kubeadm', folder);
    if (kubeadm === null) return fail(127);
    const stamp = `${kubeadm.path}-${kubeadm.version}-----`;
    if (rest[0] === stamp) return fail(77);
    const { config } = readKubeadmConfig(stdin(c));
    const cluster = config?.of('ClusterConfiguration');
    const local = config?.of('InitConfiguration')?.localAPIEndpoint;
    if (cluster === undefined) return fail(1, 'error: no ClusterConfiguration');
    const refused = refusedByKubeadm(kubeadm.version, cluster.kubernetesVersion ?? '');
    if (refused !== null) return fail(1, refused);
    const made = staticPodComponents.map((name) => {
      const pod = componentManifest({ m, world }, name, cluster, local, patchesOf(stdin(c), name));
      return `${name}|${base64(pod)}`;
    });
    return { ...ok(text(made)), stderr: `${stamp}\n` };
  },
  'etcd-process': (m, _c, world) => {
    const process = world.etcd.process(m.id);
    if (process === null) return ok();
    const { pid, argv, podsIn } = process;
    const cgroup = podsIn === null ? '/keelson-founding' : `${podsIn}/pod-of-etcd/container`;
    return ok(
      `${pid}|${base64(`${argv.join('\0')}\0`)}|${base64(`0::${cgroup}\n`)}|${base64('0::/init.scope\n')}|${world.etcd.hasMoved(m.id) ? 'moved' : ''}\n`,
    );
  },
  'etcd-damage': (m, c, { etcd }) => {
    const [data, { lastLine }] = [etcd.data(m.id), etcd.corruption];
    const isDamaged = data !== undefined && etcd.corruption.isUnreadable(data.memberId);
    return ok(isDamaged && new RegExp(args(c)[0] ?? '').test(lastLine) ? `${lastLine}\n` : '');
  },
  'refused-paths': (m, c) =>
    ok(text(args(c).flatMap((file) => refusalOf(m, file)?.join('|').replace(/^/, 'refused|') ?? []))),
  'missing-mounts': (m, c) => {
    const line = m.unmounted === args(c)[0] ? fstabLineOf(m) : 0;
    return ok(line === 0 ? '' : `boot|${line}|${m.unmounted}\n`);
  },
  'listening-ports': (m, _c, world) => ok(text(listeners(m, world))),
  'disk-space': (m, c) => {
    const free = Math.floor(m.freeBytes / 4096);
    return ok(
      text(
        args(c).map((path) => `${path}|/|${m.readOnly ? 'ro' : 'rw'}|ext2/ext3|4096|25000000|${free}|6000000|5900000`),
      ),
    );
  },
  'fsync-latency': () => ok(text(Array.from({ length: 200 }, () => '0.000400'))),
  'narrow-links': (m, c) => ok(text(args(c).filter((address) => m.narrowTo.includes(address)))),
  'reach-peers': (m, c, world) => {
    const [own = '', , , , , , ...targets] = args(c);
    return ok(
      text(targets.map((a) => (a === own || world.reaches(m, a) ? `peer|${a}|ok|` : `peer|${a}|failed|no answer`))),
    );
  },
} satisfies Partial<Record<BuilderName, Handler>>;

/** Replaces each path that ends with a slash by the entries of that directory, as the shell's `*` does. */
function expanded(m: SimMachine, paths: readonly string[]): readonly string[] {
  const inside = (folder: string) => [...m.files.keys()].filter((path) => path.replace(/[^/.][^/]*$/, '') === folder);
  return paths.flatMap((path) => (path.endsWith('/') ? inside(path).sort() : [path]));
}

/** Returns the lines that `linesOf` makes of each regular file among the command's arguments. */
export function ofFiles(linesOf: (path: string, content: string) => readonly string[]): Handler {
  return (m, c) => {
    const files = expanded(m, args(c)).filter((path) => m.files.get(path)?.type === 'file');
    return ok(text(files.flatMap((path) => linesOf(path, m.files.get(path)?.content ?? ''))));
  };
}

function wantedVersion(config: string): string {
  return /^kubernetesVersion: (\S+)$/m.exec(config)?.[1] ?? '';
}

function saidVersion(tool: string, version: string): string {
  const bare = version.replace(/^v/, '');
  if (tool === 'kubeadm') return `v${bare}`;
  if (tool === 'kubelet') return `Kubernetes v${bare}`;
  if (tool === 'containerd') return `containerd github.com/containerd/containerd/v2 v${bare} simulated`;
  return `${tool} version ${bare}`;
}

function unitBlock(m: SimMachine, name: string, uptime: number, world: HandlerWorld): string {
  const unit = unitOf(m, name);
  const fragment = fragmentOf(m, name);
  const running = unit.state === 'active';
  const exec = execStartOf(loadedText(m, name));
  const state = {
    active: ['active', 'running'],
    inactive: ['inactive', 'dead'],
    activating: ['activating', 'auto-restart'],
  }[unit.state];
  return text([
    `Id=${name}`,
    `LoadState=${fragment === null ? 'not-found' : 'loaded'}`,
    `ActiveState=${state[0]}`,
    `SubState=${state[1]}`,
    `UnitFileState=${fragment === null ? '' : unit.enabled ? 'enabled' : 'disabled'}`,
    `NeedDaemonReload=${needsReload(m, name) ? 'yes' : 'no'}`,
    `MainPID=${running ? unit.pid : 0}`,
    `ExecMainStartTimestampMonotonic=${running ? Math.round((unit.startedAt - seconds(world) + uptime) * 1e6) : 0}`,
    // The value is rounded to 10 µs, so that floating-point errors do not look like a reload.
    `StateChangeTimestampMonotonic=${running ? Math.round((unit.startedAt - seconds(world) + uptime) * 1e5) * 10 : 0}`,
    ...(exec === ''
      ? []
      : [
          `ExecStart={ path=${exec.split(' ')[0]} ; argv[]=${exec} ; ignore_errors=no ; start_time=[n/a] ; stop_time=[n/a] ; pid=0 ; code=(null) ; status=0/0 }`,
        ]),
    `FragmentPath=${fragment ?? ''}`,
    `DropInPaths=${fragment === null ? '' : dropInsOf(m, name).join(' ')}`,
  ]);
}

/** Returns the lines of `ss -Hltnp`. */
function listeners(m: SimMachine, world: HandlerWorld): string[] {
  return openPorts(m, world).map(
    ({ at, port, program, pid }) => `LISTEN 0 4096 ${at}:${port} 0.0.0.0:* users:(("${program}",pid=${pid},fd=9))`,
  );
}

const encoded = memoize(base64);

/**
 * Returns the public key of a private key; an empty string for any other text. The result is cached, because parsing keys would dominate the time of a
 * simulated run.
 */
const publicHalf = memoize((pem) => {
  try {
    return createPublicKey(pem).export({ type: 'spki', format: 'der' }).toString('base64');
  } catch {
    return '';
  }
});

function packagesOf(m: SimMachine): readonly string[] {
  return [...new Set([...m.held, ...m.packaged.keys()])].map((name) => {
    const want = m.held.has(name) ? 'hold' : 'install';
    const version = m.packaged.get(name);
    if (version === undefined) return `held|${name}|${want}`;
    return `held|${name}|${want}|${version === '' ? 'half-installed 1.0.0-1.1' : `installed ${version}-1.1`}`;
  });
}
