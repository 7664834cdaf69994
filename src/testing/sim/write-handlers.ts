import { paths } from '../../desired/paths.ts';
import { BACKUP_SERVICE } from '../../desired/units.ts';
import type { BuilderName } from '../../ports/command.ts';
import { runBackupJob } from './backup-job.ts';
import { args, type Command, fail, type Handler, type HandlerWorld, ok, seconds, type Work } from './handler.ts';
import { cannotRun } from './image-programs.ts';
import type { SimMachine } from './machine.ts';
import { control, unitOf } from './systemd.ts';

/** Simulates the commands that change a machine. */
export const writeHandlers = {
  'make-directory': (m, c, world) => {
    const mode = c.argv[c.argv.indexOf('-m') + 1] ?? '755';
    m.makeDirectory(c.argv.at(-1) ?? '', mode, seconds(world));
    return ok();
  },
  'own-by-root': (m, c) => {
    for (const path of c.argv.slice(c.argv.indexOf('--') + 1)) {
      const file = m.files.get(path);
      if (file === undefined) return fail(1, `chown: cannot access '${path}': No such file or directory`);
      m.files.set(path, { ...file, owner: 'root' });
    }
    return ok();
  },
  'close-file': (m, c) => {
    const path = c.argv.at(-1) ?? '';
    const file = m.files.get(path);
    if (file === undefined) return fail(1, `chmod: cannot access '${path}': No such file or directory`);
    m.files.set(path, { ...file, mode: '600' });
    return ok();
  },
  'remove-paths': (m, c, world) => {
    for (const path of args(c)) m.remove(path);
    world.etcd.settle();
    return ok();
  },
  'found-member': (m, c, world) => {
    const [, image = '', , , ...argv] = args(c);
    if (unitOf(m, 'containerd.service').state !== 'active')
      return fail(1, 'ctr: failed to dial "/run/containerd/containerd.sock"');
    if (!m.images.has(image) && !m.registry) return fail(71, `containerd has no image ${image}, and cannot pull it`);
    const refused = cannotRun(image, argv);
    if (refused !== null) return fail(1, refused);
    m.founding = argv;
    m.foundingImage = image;
    world.etcd.settle();
    return ok();
  },
  systemctl: (m, c, world) => {
    const [verb = '', ...names] = c.argv.slice(1).filter((word) => !word.startsWith('--'));
    const codes = (names.length === 0 ? [''] : names).map((name) => control(m, verb, name, world.wallMs()));
    world.etcd.settle();
    if (verb === 'start' && names.includes(BACKUP_SERVICE)) runBackupJob(m, world, world.wallMs() + m.clockSkewMs);
    const exitCode = Math.max(...codes);
    return exitCode === 0 ? ok() : fail(exitCode, `Unit ${names.join(' ')} not found.`);
  },
  reboot: (m, c, world) => {
    if (args(c)[0] === m.bootId) world.reboot(m);
    return ok();
  },
  // The simulation has no shell. It knows `false`, and a command with the word `upgrade`, which installs a new kernel.
  'users-command': (m, c) => {
    const [line = ''] = args(c);
    if (line.includes('upgrade')) m.rebootFor = ['linux-image-amd64'];
    return line === 'false' ? fail(1, '') : ok();
  },
  'import-image': (m, c) => {
    const archive = m.files.get(c.argv.at(-1) ?? '');
    if (archive === undefined) return fail(1, 'ctr: no such file or directory');
    if (unitOf(m, 'containerd.service').state !== 'active')
      return fail(1, 'ctr: failed to dial "/run/containerd/containerd.sock"');
    if (archive.image === undefined) return fail(1, 'ctr: unrecognized image format');
    m.images.add(archive.image);
    return ok();
  },
  // The simulated kubelet removes no image, so pins make no difference.
  'pin-images': (m) =>
    unitOf(m, 'containerd.service').state === 'active'
      ? ok()
      : fail(1, 'ctr: failed to dial "/run/containerd/containerd.sock"'),
} satisfies Partial<Record<BuilderName, Handler>>;

/** Replaces a static pod: removes the old manifest, and installs the new one after the kubelet has removed the old pod. */
export function* replaceStaticPod(m: SimMachine, c: Command, world: HandlerWorld): Work {
  const [prepared = '', target = '', , beside, , , , kubelet = ''] = args(c);
  const isEtcd = c.builder === 'swap-manifest';
  const isPrepared = m.files.has(prepared);
  if (isPrepared) {
    if (target === paths.apiServerManifest) world.kube.replaces(m);
    if (target === paths.apiServerManifest) world.kube.ends(m);
    m.remove(target);
    m.unfinished.set(target, () => m.files.has(target) || placeManifest(m, prepared, target, seconds(world)));
    if (isEtcd) m.founding = null;
    world.etcd.settle();
  }
  // `exchange-component` names the round in which it kills an API server with a long shutdown delay.
  yield isEtcd || args(c)[5] === undefined ? 2_000 : Number(args(c)[5]) * 31;
  if (!isPrepared) return fail(66);
  m.unfinished.delete(target);
  if (isEtcd && kubelet !== '') control(m, 'restart', kubelet, world.wallMs());
  if (!placeManifest(m, prepared, target, seconds(world))) return fail(1, 'cp: cannot stat');
  if (isEtcd && beside !== '') world.kube.restartsBeside(m);
  world.etcd.settle();
  return ok();
}

/** Moves a prepared manifest into the kubelet's manifest folder. Returns false if it has already been moved. */
export function placeManifest(m: SimMachine, prepared: string, target: string, now: number): boolean {
  const content = m.files.get(prepared)?.content;
  if (content === undefined) return false;
  m.putFile(target, content, '600', now);
  m.remove(prepared);
  return true;
}

const SERVICES: readonly string[] = ['kubelet', 'containerd', 'haproxy', 'keepalived'];

/** The configuration files that packages bring, by package manager and package. */
const SAMPLES: Readonly<Record<SimMachine['packageManager'], Readonly<Record<string, readonly [string, string]>>>> = {
  apt: { haproxy: ['/etc/haproxy/haproxy.cfg', 'global\n\tdaemon\n\ndefaults\n\tmode\thttp\n'] },
  dnf: {
    haproxy: ['/etc/haproxy/haproxy.cfg', 'global\n    daemon\n\nfrontend main\n    bind *:5000\n'],
    keepalived: ['/etc/keepalived/keepalived.conf', 'vrrp_instance VI_1 {\n    state MASTER\n}\n'],
  },
};

/** Installs the files of a package: the program and its systemd unit. The kubelet's package also contains kubeadm's drop-in. */
export function installPackage(m: SimMachine, tool: string, version: string, wallMs: number): void {
  const now = wallMs / 1000;
  const path = `/usr/bin/${tool}`;
  m.putFile(path, `${tool} ${version}`, '755', now, { program: { name: tool, version } });
  if (!SERVICES.includes(tool)) return;
  m.putFile(`/usr/lib/systemd/system/${tool}.service`, `[Service]\nExecStart=${path}\n`, '644', now);
  if (tool === 'kubelet') {
    m.putFile(
      '/usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf',
      `[Service]\nExecStart=\nExecStart=${path} $KUBELET_KUBECONFIG_ARGS $KUBELET_CONFIG_ARGS $KUBELET_KUBEADM_ARGS\n`,
      '644',
      now,
    );
  }
  const [config, sample] = SAMPLES[m.packageManager][tool] ?? [];
  // An existing configuration file is not overwritten.
  if (config !== undefined && sample !== undefined && !m.files.has(config)) {
    m.putFile(config, sample, '644', now);
    m.conffiles.set(config, m.files.get(config)?.sha256 ?? '');
  }
  if (tool === 'kubelet' || tool === 'containerd') control(m, 'enable', `${tool}.service`, wallMs);
  control(m, 'daemon-reload', '', wallMs);
  // The kubelet's package enables the service and leaves its start to kubeadm. containerd's package starts it.
  if (tool === 'containerd') control(m, 'restart', `${tool}.service`, wallMs);
}
