import { requiredSysctls } from '../../config/fields/reserved-fields.ts';
import { KUBELET_CERTIFICATE } from '../../desired/node-certificates.ts';
import { paths } from '../../desired/paths.ts';
import { LOCAL_HAPROXY } from '../../desired/units.ts';
import { isDamagedKubeletFile } from '../../facts/kubelet-files.ts';
import { tryParseCertificate } from '../../model/x509.ts';
import type { SimMachine } from './machine.ts';
import { runsOwnProxy } from './own-proxy.ts';
import { podsIn } from './pod-cgroups.ts';
import { refusedByKubelet, refusedKubeletConfig } from './versions.ts';

export interface SimUnit {
  readonly enabled: boolean;
  /** The unit's state. `activating` means that the service exits right after each start, and systemd keeps restarting it. */
  readonly state: 'active' | 'inactive' | 'activating';
  readonly pid: number;
  readonly argv: readonly string[];
  /** The start time in seconds since 1970; 0 when the unit is not running. */
  readonly startedAt: number;
  /** The text of the unit's files as systemd last loaded them. Null when they are not loaded, in which case systemd would read them from disk. */
  readonly loaded: string | null;
  /** The configuration files that the process read when it started. */
  readonly readAtStart: ReadonlyMap<string, string>;
  /** The parent cgroup of a kubelet's pods. The kubelet determines it at startup. */
  readonly podsIn?: string;
  /** The node's name as a kubelet has determined it at startup. */
  readonly nodeName?: string;
  /** The version of the running kubelet or containerd process. The binary on disk may have been replaced since the start. */
  readonly version?: string;
}

const NEW: SimUnit = {
  enabled: false,
  state: 'inactive',
  pid: 0,
  argv: [],
  startedAt: 0,
  loaded: null,
  readAtStart: new Map(),
};
/** The file in which kubeadm stores the kubelet's flags. */
export const KUBELET_FLAGS = '/var/lib/kubelet/kubeadm-flags.env';
export const KEEPALIVED_CONFIG = '/etc/keepalived/keepalived.conf';
/** containerd's metadata database. */
const CONTAINERD_DATABASE = '/var/lib/containerd/io.containerd.metadata.v1.bolt/meta.db';
/** Matches the variables of the kubelet's units that the simulation treats as empty. */
const EMPTY = /^\$KUBELET_(?:KUBECONFIG_ARGS|CONFIG_ARGS|PORT)$/;
/** The delay between systemd reading a unit's files and starting its process. */
const START_DELAY_S = 0.05;

export function unitOf(machine: SimMachine, name: string): SimUnit {
  return machine.units.get(name) ?? NEW;
}

export function fragmentOf(machine: SimMachine, name: string): string | null {
  return (
    [`/etc/systemd/system/${name}`, `/usr/lib/systemd/system/${name}`].find((path) => machine.files.has(path)) ?? null
  );
}

/** Returns the paths of a unit's drop-ins, sorted by file name. A drop-in in /etc overrides one with the same name in /usr. */
export function dropInsOf(machine: SimMachine, name: string): string[] {
  const byName = new Map<string, string>();
  for (const root of ['/usr/lib/systemd/system', '/etc/systemd/system']) {
    for (const path of machine.children(`${root}/${name}.d`))
      if (path.endsWith('.conf')) byName.set(path.slice(path.lastIndexOf('/')), path);
  }
  return [...byName].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, path]) => path);
}

function textOf(machine: SimMachine, name: string): string {
  const fragment = fragmentOf(machine, name);
  const paths = fragment === null ? [] : [fragment, ...dropInsOf(machine, name)];
  return paths.map((path) => `# ${path}\n${machine.files.get(path)?.content ?? ''}`).join('\n');
}

/** Returns the text of the unit's files that systemd uses. For an enabled or running unit this is the loaded text; otherwise it is the text on disk. */
export function loadedText(machine: SimMachine, name: string): string {
  const unit = unitOf(machine, name);
  return unit.loaded !== null && (unit.enabled || unit.state !== 'inactive') ? unit.loaded : textOf(machine, name);
}

export function needsReload(machine: SimMachine, name: string): boolean {
  return loadedText(machine, name) !== textOf(machine, name);
}

/** Returns the value of the last `ExecStart=` line. An empty value clears the earlier ones. */
export function execStartOf(text: string): string {
  let found = '';
  for (const line of text.replaceAll(/ \\\n\s*/g, ' ').split('\n'))
    if (line.startsWith('ExecStart=')) found = line.slice('ExecStart='.length);
  return found;
}

export function reload(machine: SimMachine): void {
  for (const [name, unit] of machine.units) machine.units.set(name, { ...unit, loaded: textOf(machine, name) });
}

/** Matches an invalid kubelet setting, a percentage with three digits. A simulated kubelet exits if its configuration matches. */
export const REFUSED = /^imageGCHighThresholdPercent: \d{3}/m;

/** Simulates `systemctl VERB NAME`, and returns its exit code. */
export function control(machine: SimMachine, verb: string, name: string, wallMs: number): number {
  const exists = fragmentOf(machine, name) !== null;
  if (verb === 'daemon-reload') {
    reload(machine);
    return 0;
  }
  if (verb === 'enable' || verb === 'disable') {
    if (!exists) return 1;
    const unit = unitOf(machine, name);
    // systemd does not keep an inactive unit loaded unless another unit depends on it, so it reads the unit's files again.
    const loaded = unit.state === 'inactive' ? null : unit.loaded;
    machine.units.set(name, { ...unit, enabled: verb === 'enable', loaded });
    // `systemctl disable` reloads systemd after removing the links. keelson calls `enable` with an option that skips this reload.
    if (verb === 'disable') reload(machine);
    return 0;
  }
  if (!exists) return 5;
  if (verb === 'stop')
    machine.units.set(name, {
      ...unitOf(machine, name),
      state: 'inactive',
      pid: 0,
      argv: [],
      startedAt: 0,
      readAtStart: new Map(),
    });
  const isActive = unitOf(machine, name).state === 'active';
  if (verb === 'restart' || ((verb === 'start' || verb === 'reload-or-restart') && !isActive))
    start(machine, name, wallMs);
  else if (verb === 'reload-or-restart' && isRejected(machine, name)) {
    // After a failed reload, haproxy's old worker still serves. keepalived exits, and systemd does not restart it.
    if (name === 'keepalived.service') control(machine, 'stop', name, wallMs);
  } else if (verb === 'reload-or-restart') {
    // A reload makes the running service read its configuration files again.
    const unit = unitOf(machine, name);
    const readAtStart = new Map(
      [...unit.readAtStart.keys()].map((path) => [path, machine.files.get(path)?.content ?? '']),
    );
    machine.units.set(name, { ...unit, readAtStart, startedAt: wallMs / 1000 + START_DELAY_S });
  }
  return 0;
}

function start(machine: SimMachine, name: string, wallMs: number): void {
  const unit = unitOf(machine, name);
  const loaded = loadedText(machine, name);
  const [command = '', ...rest] = withVariables(machine, loaded).split(' ').filter(Boolean);
  // systemd looks for a command without a directory in its own search path.
  const program = command.includes('/') ? command : (machine.program(command)?.path ?? command);
  const config = configOf(name, rest);
  const text = config === null ? undefined : machine.files.get(config.path)?.content;
  const kubelet = name === 'kubelet.service' ? (machine.files.get(program)?.program?.version ?? '') : undefined;
  const isDamaged = config !== null && text !== undefined && isDamagedKubeletFile(config.path, text);
  const refused =
    kubelet !== undefined && (isDamaged || isStranger(machine, wallMs) || isRefused(machine, kubelet, text ?? ''));
  const reads = !refused && (config === null || (text === undefined ? !config.needed : !REFUSED.test(text)));
  // A timer or socket has no program of its own, so it can always start.
  const runs = (!name.endsWith('.service') || machine.files.has(program)) && reads && !isRejected(machine, name);
  if (runs && name === 'containerd.service' && !machine.files.has(CONTAINERD_DATABASE))
    machine.putFile(CONTAINERD_DATABASE, '', '644', wallMs / 1000);
  if (runs && kubelet !== undefined)
    for (const { path, content } of checkpointsOf(text ?? ''))
      if (!machine.files.has(path)) machine.putFile(path, content, '600', wallMs / 1000);
  machine.units.set(name, {
    ...unit,
    loaded,
    state: runs ? 'active' : 'activating',
    pid: runs ? machine.nextPid() : 0,
    argv: runs
      ? [
          program,
          ...rest.flatMap((arg) => (arg === '$KUBELET_KUBEADM_ARGS' ? flagsOf(machine) : EMPTY.test(arg) ? [] : arg)),
        ]
      : [],
    startedAt: runs ? wallMs / 1000 + START_DELAY_S : 0,
    readAtStart: new Map(runs && config !== null && text !== undefined ? [[config.path, text]] : []),
    ...(runs && name === 'containerd.service' ? { version: machine.files.get(program)?.program?.version ?? '' } : {}),
    ...(runs && kubelet !== undefined
      ? { podsIn: podsIn(machine, text ?? ''), version: kubelet, nodeName: nameAtStart(machine) }
      : {}),
  });
}

/** Returns the unit's command with the variables of Kubespray's environment file. */
function withVariables(machine: SimMachine, text: string): string {
  const variables = machine.files.get(/^EnvironmentFile=-(.*\/kubelet\.env)$/m.exec(text)?.[1] ?? '')?.content ?? '';
  return execStartOf(text).replaceAll(
    /\$(\w+)/g,
    (word, name) => new RegExp(`^${name}="([^"]*)"`, 'm').exec(variables)?.[1]?.replaceAll('\\\n', '') ?? word,
  );
}

function isRejected(machine: SimMachine, name: string): boolean {
  // Only Debian's package of haproxy creates /run/haproxy.
  const haproxy = name === 'haproxy.service' ? machine.files.get('/etc/haproxy/haproxy.cfg')?.content : undefined;
  if (machine.packageManager === 'dnf' && haproxy?.includes('stats socket /run/haproxy/') === true) return true;
  const local = name === LOCAL_HAPROXY ? machine.files.get(paths.localHaproxyConfig)?.content : undefined;
  if (local?.includes('bind 127.0.0.1:6443') === true && runsOwnProxy(machine)) return true;
  const { path = '', text } = machine.rejects.get(name) ?? {};
  return text?.test(machine.files.get(path)?.content ?? '') === true;
}

/** Returns the checkpoints that a kubelet with this configuration writes. It exits if it finds one with another policy. */
function checkpointsOf(config: string): { path: string; content: string }[] {
  const policies = [
    [paths.cpuCheckpoint, /^cpuManagerPolicy: (\w+)/m.exec(config)?.[1] ?? 'none'],
    [paths.memoryCheckpoint, /^memoryManagerPolicy: (\w+)/m.exec(config)?.[1] ?? 'None'],
  ] as const;
  return policies.map(([path, policyName]) => ({ path, content: JSON.stringify({ policyName }) }));
}

function flagsOf(machine: SimMachine): string[] {
  return machine.files.get(KUBELET_FLAGS)?.content.match(/--[^\s"]+/g) ?? [];
}

function nameAtStart(machine: SimMachine): string {
  const flags = machine.files.get(KUBELET_FLAGS)?.content ?? '';
  return /--hostname-override=([^\s"]+)/.exec(flags)?.[1] ?? machine.hostname ?? machine.id;
}

/** Whether the kubelet's client certificate has expired. The kubelet then needs a bootstrap token to get a new one, and exits without it. */
function isStranger(machine: SimMachine, wallMs: number): boolean {
  const certificate = tryParseCertificate(machine.files.get(KUBELET_CERTIFICATE)?.content ?? '');
  return certificate !== null && Date.parse(certificate.notAfter) <= wallMs;
}

/** Whether the kubelet refuses to start because of an unknown flag, which an older kubeadm or an administrator has set, or because of its configuration. */
function isRefused(machine: SimMachine, version: string, config: string): boolean {
  if (
    checkpointsOf(config).some(({ path, content }) => (machine.files.get(path)?.content.trim() ?? content) !== content)
  )
    return true;
  const differs = ([name, value]: [string, string]): boolean =>
    !name.startsWith('net.') && (machine.sysctls.get(name) ?? value) !== value;
  if (/^protectKernelDefaults: true$/m.test(config) && [...requiredSysctls].some(differs)) return true;
  const flags = `${machine.files.get(KUBELET_FLAGS)?.content ?? ''} ${extraFlags(machine)}`;
  return refusedByKubelet(version, flags) !== null || refusedKubeletConfig(version, config) !== null;
}

/** Returns the flags that an administrator has added for the kubelet in /etc/default/kubelet. */
export function extraFlags(machine: SimMachine): string {
  return /^KUBELET_EXTRA_ARGS="?(.*?)"?$/m.exec(machine.files.get('/etc/default/kubelet')?.content ?? '')?.[1] ?? '';
}

/** Returns the configuration file that a service reads at startup. If `needed` is set and the file is missing, the service exits at once. */
function configOf(name: string, argv: readonly string[]): { path: string; needed: boolean } | null {
  if (name === 'containerd.service') return { path: '/etc/containerd/config.toml', needed: false };
  if (name === 'keepalived.service') return { path: KEEPALIVED_CONFIG, needed: true };
  if (name === 'haproxy.service') return { path: '/etc/haproxy/haproxy.cfg', needed: true };
  if (name === LOCAL_HAPROXY) return { path: argv[argv.indexOf('-f') + 1] ?? '', needed: true };
  if (name !== 'kubelet.service') return null;
  const given = argv.find((arg) => arg.startsWith('--config='))?.slice('--config='.length);
  if (given !== undefined) return { path: given, needed: true };
  return argv.includes('$KUBELET_CONFIG_ARGS') ? { path: '/var/lib/kubelet/config.yaml', needed: true } : null;
}

/** Tries again to start the services that have failed to start. */
export function settleUnits(machine: SimMachine, wallMs: number): void {
  for (const [name, unit] of machine.units) if (unit.state === 'activating') start(machine, name, wallMs);
}

/** Boots the machine: reloads all unit files, and starts the enabled units. */
export function boot(machine: SimMachine, wallMs: number): void {
  machine.boots += 1;
  machine.reboots = false;
  machine.rebootFor = null;
  machine.transients = [];
  machine.putBack();
  machine.bootKernel();
  for (const [name, unit] of machine.units) machine.units.set(name, { ...NEW, enabled: unit.enabled });
  reload(machine);
  for (const [name, unit] of machine.units) if (unit.enabled) start(machine, name, wallMs);
  machine.up = true;
}
