import { componentManifests, staticPodComponents } from '../../desired/components.ts';
import type { BuilderName } from '../../ports/command.ts';
import {
  args,
  type Command,
  fail,
  type Handler,
  type HandlerWorld,
  ok,
  said,
  seconds,
  stdin,
  type Work,
} from './handler.ts';
import { cannotRun } from './image-programs.ts';
import { runKubeadmUpgrade } from './kubeadm-upgrade.ts';
import { KUBECONFIG } from './kubelet.ts';
import type { SimMachine } from './machine.ts';
import { control, extraFlags, KUBELET_FLAGS, unitOf } from './systemd.ts';
import {
  refusedAtStart,
  refusedByComponent,
  refusedByEtcd,
  refusedByKubelet,
  refusedKubeletConfig,
} from './versions.ts';
import { placeManifest } from './write-handlers.ts';

const ETCD = '/etc/kubernetes/manifests/etcd.yaml';
/** How often, and how many times, a control plane upgrade polls for the new API server. */
const READY = { everyMs: 500, looks: 120 };

/** Simulates the commands that upgrade Kubernetes on a machine. */
export const upgradeHandlers = {
  'try-arguments': (m, c) => {
    const [, image = '', program = '', ...argv] = args(c);
    if (unitOf(m, 'containerd.service').state !== 'active')
      return said(1, 'ctr: failed to dial "/run/containerd/containerd.sock"');
    if (!m.images.has(image)) return said(1, `ctr: image "${image}": not found`);
    const version = /:(v\d+\.\d+\.\d+)/.exec(image)?.[1] ?? '';
    const refused =
      cannotRun(image, [program]) ?? refusedByEtcd(argv) ?? refusedByComponent(version, [program, ...argv]);
    return refused === null ? ok(`Kubernetes ${version}\n`) : said(1, refused);
  },
  'try-server': (m, c) => {
    const [, , mounts = '', , , ...argv] = args(c);
    const [, folder, inside = ''] = /^(\/etc\/keelson\/files\/[^|]+)\|([^|]+)/m.exec(mounts) ?? [];
    const files = argv.flatMap((word) => (folder === undefined ? [] : (word.split(`=${inside}/`)[1] ?? [])));
    // A simulated API server accepts any file that has a kind.
    const wrong = files.find((name) => m.files.get(`${folder}/${name}`)?.content?.includes('kind:') !== true);
    const refused = wrong === undefined ? refusedAtStart(argv) : `cannot load ${inside}/${wrong}`;
    return refused === null
      ? ok()
      : said(1, `E0101 00:00:00.000000       1 run.go:72] "command failed" err="${refused}"`);
  },
  'etcd-v2-requests': (m, c) => {
    const [dataDir = ''] = args(c);
    const texts = (folder: string): string[] =>
      [...m.files.keys()]
        .filter((path) => path.startsWith(`${dataDir}/member/${folder}/`) && path.endsWith(`.${folder}`))
        .toSorted()
        .map((path) => m.files.get(path)?.content ?? '');
    const isReplayed =
      texts('wal').some((text) => text.includes('/0/')) && !/"3\.[6-9]/.test(texts('snap').at(-1) ?? '');
    return ok(isReplayed ? 'replayed\n' : '');
  },
  'try-kubelet': (m, c) => {
    const [folder = '', ...gone] = args(c);
    const kubelet = m.files.get(`${folder}/kubelet`)?.program;
    if (kubelet === undefined) return fail(127, `/usr/bin/env: '${folder}/kubelet': No such file or directory`);
    const refused = refusedByKubelet(kubelet.version, `${flagsWithout(m, gone)} ${extraFlags(m)}`);
    if (refused !== null) return fail(1, `err="failed to parse kubelet flag: unknown flag: --${refused}"`);
    const invalid = refusedKubeletConfig(kubelet.version, stdin(c));
    if (invalid !== null) return fail(1, `E0101 00:00:00.000000       1 run.go:72] "command failed" err="${invalid}"`);
    return ok(stdin(c) === '' ? `Kubernetes v${kubelet.version.replace(/^v/, '')}\n` : '');
  },
  'remove-upgrade': (m, c) => {
    const [folder = ''] = args(c);
    for (const path of m.files.keys())
      if (path.startsWith(`${folder}/v`) || path === `${folder}/prepared`) m.files.delete(path);
    return ok();
  },
} satisfies Partial<Record<BuilderName, Handler>>;

/** The long-running upgrade commands. */
export const upgradeWork = {
  'exchange-kubelet': exchangeKubelet,
  'exchange-control-plane': exchangeControlPlane,
  'kubeadm-upgrade': runKubeadmUpgrade,
  'install-fetched': installFetched,
};

interface Placed {
  /** The path of the new binary in the directory of its version. */
  from: string;
  /** The temporary path beside the old binary. */
  next: string;
  /** The final path. */
  to: string;
}

function placedIn(folder: string, pairs: string): Placed[] {
  return pairs
    .split(' ')
    .filter((pair) => pair !== '')
    .map((pair) => {
      const [name = '', to = ''] = pair.split('=');
      return { from: `${folder}/${name}`, next: to.replace(/([^/]+)$/, '.keelson-$1'), to };
    });
}

function* exchangeKubelet(m: SimMachine, c: Command, world: HandlerWorld): Work {
  const [folder = '', pairs = '', gone = ''] = args(c);
  const placed = placedIn(folder, pairs);
  if (placed.some(({ from }) => !m.files.has(from))) return fail(66);
  for (const { from, next } of placed) copy(m, from, next, '755');
  removeFlags(m, gone.split(' '), seconds(world));
  yield 500;
  control(m, 'stop', 'kubelet.service', world.wallMs());
  yield 100;
  for (const { next, to } of placed) m.move(next, to);
  yield 50;
  control(m, 'start', 'kubelet.service', world.wallMs());
  world.kube.settle();
  return ok();
}

function* exchangeControlPlane(m: SimMachine, c: Command, world: HandlerWorld): Work {
  const [folder = '', , , pairs = '', server = '', rounds = '', gone = ''] = args(c);
  const placed = placedIn(folder, pairs);
  const next = (name: string): string => `${folder}/${name}.yaml`;
  if (placed.some(({ from }) => !m.files.has(from))) return fail(66);
  if (staticPodComponents.some((name) => !m.files.has(next(name)) && !m.files.has(componentManifests[name])))
    return fail(66);
  for (const program of placed) copy(m, program.from, program.next, '755');
  const now = (): number => seconds(world);
  const put = (name: string, path: string): boolean => placeManifest(m, next(name), path, now());
  removeFlags(m, gone.split(' '), now());
  const kubeconfig = m.files.get(KUBECONFIG)?.content ?? '';
  m.putFile(KUBECONFIG, kubeconfig.replace(/^( *server: ).*$/m, `$1https://${server}`), '600', now());
  m.unfinished.set('the control plane', () => {
    for (const program of placed) if (m.files.has(program.next)) m.move(program.next, program.to);
    put('etcd', ETCD);
    for (const name of staticPodComponents) put(name, componentManifests[name]);
    control(m, 'start', 'kubelet.service', world.wallMs());
  });
  yield 100;

  world.kube.replaces(m);
  for (const name of staticPodComponents) m.remove(componentManifests[name]);
  world.etcd.settle();
  yield Math.round((Number(rounds) * 31) / 100) * 100;
  if (m.files.has(next('etcd'))) {
    m.remove(ETCD);
    world.etcd.settle();
    yield 1_200;
  }
  control(m, 'stop', 'kubelet.service', world.wallMs());
  yield 50;
  for (const program of placed) m.move(program.next, program.to);
  yield 50;
  put('etcd', ETCD);
  put('kube-apiserver', componentManifests['kube-apiserver']);
  yield 50;
  control(m, 'start', 'kubelet.service', world.wallMs());
  world.etcd.settle();
  for (let looks = 0; looks < READY.looks && world.kube.server(m.id).is !== 'ready'; looks += 1) yield READY.everyMs;
  for (const name of staticPodComponents) put(name, componentManifests[name]);
  m.unfinished.delete('the control plane');
  world.etcd.settle();
  return ok();
}

/** Simulates dpkg installing the downloaded packages. A power cut leaves the current package half installed. */
function* installFetched(m: SimMachine, c: Command, world: HandlerWorld): Work {
  const [, folder = '', ...names] = args(c);
  const fetched = m.files.get(`${folder}/packages/kubernetes`)?.content;
  if (fetched === undefined) return fail(66);
  for (const name of names) {
    m.packaged.set(name, '');
    yield 2_000;
    m.putFile(`/usr/bin/${name}`, `${name} ${fetched}`, '755', seconds(world), { program: { name, version: fetched } });
    m.packaged.set(name, fetched);
    m.held.add(name);
  }
  m.remove(`${folder}/packages`);
  return ok();
}

function copy(m: SimMachine, from: string, to: string, mode: string): void {
  const file = m.files.get(from);
  if (file !== undefined) m.putFile(to, file.content, mode, file.mtime, { ...file, mode });
}

/** Returns the kubelet's flags without the named ones. */
function flagsWithout(m: SimMachine, gone: readonly string[]): string {
  const [, flags = ''] = /^KUBELET_KUBEADM_ARGS="?(.*?)"?$/m.exec(m.files.get(KUBELET_FLAGS)?.content ?? '') ?? [];
  return flags
    .split(' ')
    .filter((flag) => !gone.some((name) => flag === `--${name}` || flag.startsWith(`--${name}=`)))
    .join(' ');
}

function removeFlags(m: SimMachine, gone: readonly string[], now: number): void {
  const file = m.files.get(KUBELET_FLAGS);
  if (file === undefined || gone.every((name) => name === '')) return;
  m.putFile(KUBELET_FLAGS, `KUBELET_KUBEADM_ARGS="${flagsWithout(m, gone)}"\n`, file.mode, now);
}
