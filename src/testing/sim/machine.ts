import { createHash } from 'node:crypto';
import type { FileFact } from '../../model/file.ts';
import type { HostId } from '../../model/ids.ts';
import type { BuilderName } from '../../ports/command.ts';
import type { CommandResult, LockHolder, LockState } from '../../ports/host.ts';
import type { KubeadmPlace } from './kubeadm-places.ts';
import type { Outline } from './outline.ts';
import type { SimUnit } from './systemd.ts';
import { WatchedMap } from './watched-map.ts';

/**
 * The faults that can be injected into a command. `no-fork`: its shell cannot start any program. `killed`: it is killed halfway through its output, as by the
 * OOM killer.
 */
export const commandFaults = ['no-fork', 'killed'] as const;
export type CommandFault = (typeof commandFaults)[number];

export interface SimFile {
  readonly type: 'file' | 'directory' | 'symlink';
  readonly mode: string;
  readonly owner: string;
  readonly content: string;
  /** The SHA-256 of the content. For a large artefact only this hash is stored, not the content. */
  readonly sha256: string;
  readonly size: number;
  readonly inode: number;
  /** The modification time, in seconds since 1970. */
  readonly mtime: number;
  /** Set if the file is an executable program. */
  readonly program?: { readonly name: string; readonly version: string };
  /** Set if the file is an image archive: the name of the container image. */
  readonly image?: string;
}

/** A transient systemd unit in which keelson runs a long command. */
export interface SimTransient {
  readonly name: string;
  readonly builder: BuilderName;
  state: 'running' | 'ended';
  result: CommandResult;
}

/** Describes a large file of a bundle, which is either a program or an image archive. */
export interface KnownArtefact {
  program?: { name: string; version: string };
  image?: string;
}

const ROOT_FOLDERS = [
  '/',
  '/etc',
  '/etc/modules-load.d',
  '/etc/sysctl.d',
  '/etc/systemd',
  '/etc/systemd/system',
  '/usr',
  '/usr/bin',
  '/usr/local',
  '/usr/local/bin',
  '/var',
  '/var/lib',
  '/run',
  '/tmp',
];
/** The directories in the order in which a shell looks for programs. */
const SEARCH_PATH = ['/usr/local/sbin', '/usr/local/bin', '/usr/sbin', '/usr/bin'];

/** The default sysctls after a boot. The bridge sysctls exist only once the `br_netfilter` module is loaded. */
const BOOT_SYSCTLS = [
  ['net.ipv4.ip_forward', '0'],
  ['net.ipv6.conf.all.forwarding', '0'],
  ['vm.overcommit_memory', '0'],
  ['kernel.panic', '0'],
  ['kernel.panic_on_oops', '0'],
] as const;
export const bridgeSysctls = [
  ['net.bridge.bridge-nf-call-iptables', '1'],
  ['net.bridge.bridge-nf-call-ip6tables', '1'],
] as const;

/** The state of one simulated machine, both on disk and in memory. */
export class SimMachine {
  readonly id: HostId;
  address: string;
  /** The addresses that the machine had before. Nothing answers there, except at `original`. */
  oldAddresses: readonly string[] = [];
  /** The address of a running machine of which this one is a copy. */
  original: string | null = null;
  /** The forwarded peer addresses, each as `OLD NEW`. A reboot ends the forwarding. */
  forwarding = { pairs: [] as readonly string[], boots: 0, untilMs: 0 };
  machineId: string;
  /** The host name, if it differs from `id`. */
  hostname: string | null = null;
  boots = 0;
  /** Whether a reboot is pending: keelson has requested it, but the machine has not gone down yet. */
  reboots = false;
  /** The packages for which the distribution requests a reboot; null when no reboot is required. */
  rebootFor: readonly string[] | null = null;
  up = true;
  /** The cache of `outlineOf`. Each change of a file or a unit empties it. */
  outline: Outline | null = null;
  readonly files = new WatchedMap<string, SimFile>(() => this.#changed());
  readonly units = new WatchedMap<string, SimUnit>(() => this.#changed());
  /** A fault, by unit: the service fails while the file at `path` matches `text`, and `logs` why. */
  readonly rejects = new Map<string, { path: string; text: RegExp; logs: string }>();
  images = new Set<string>();
  /** The packages on hold, which system updates do not change. */
  held = new Set<string>();
  /** The installed version of each package; an empty string while the package is half installed. The map is empty for machines loaded from a recording. */
  packaged = new Map<string, string>();
  /** The Kubernetes versions that the package repository offers; null means all versions. */
  repositoryVersions: readonly string[] | null = null;
  /** The packages that none of the machine's repositories has. */
  unoffered: readonly string[] = [];
  /** The package manager. Red Hat and related distributions use dnf. */
  packageManager: 'apt' | 'dnf' = 'apt';
  /** The SHA-256 of each configuration file as its package shipped it, by path. */
  conffiles = new Map<string, string>();
  /** The URLs of the repositories whose package lists apt has downloaded. */
  packageLists = new Set<string>();
  /** apt's error message for each broken repository, by URL. */
  brokenRepositories = new Map<string, string>();
  /** Another program that holds apt's lock until the simulated time `untilMs`; null when there is none. */
  packageLock: { process: string; pid: number; untilMs: number } | null = null;
  /** Running containers that the kubelet does not manage, each as `NAMESPACE/ID`. */
  otherContainers: readonly string[] = [];
  /** The destinations, each as `ADDRESS:PORT`, to which a firewall drops the test connections of `check`. */
  dropped: readonly string[] = [];
  /** Whether the machine's name server answers. */
  hasNameServer = false;
  /** The addresses to which the network drops this machine's large packets. */
  narrowTo: readonly string[] = [];
  /** The MTU of the pod network on this machine. */
  podMtu = 1450;
  /** The pods whose host ports have lost their rules, each as `NAMESPACE|POD|PORTS`. */
  lostHostPorts: readonly string[] = [];
  /** Whether the machine can pull images from a registry. */
  registry = true;
  /** keelson's record of the large files that it has installed: hash, size, inode and times, by path. */
  stamps = new Map<string, string>();
  fence = 0;
  holder: LockHolder | null = null;
  last: LockState['last'] = null;
  transients: SimTransient[] = [];
  /** Recovery actions that put back files that a long command has temporarily removed, by path. They run when the command is stopped, or at the next boot. */
  readonly unfinished = new Map<string, () => unknown>();
  /** The last checkpoint that kubeadm has reached on this machine. */
  kubeadmAt: KubeadmPlace | null = null;
  /** The arguments of the etcd that runs in a standalone container during the bootstrap; null when there is no such container. */
  founding: readonly string[] | null = null;
  /** The image of the standalone etcd container that is used during the bootstrap. */
  foundingImage: string | null = null;
  clockSkewMs = 0;
  /** The mount point of the disk that is not mounted; null if there is none. */
  unmounted: string | null = null;
  /** The files that cannot be seen: those of the disk that is not mounted, or those of the root disk that it covers. */
  hidden: ReadonlyMap<string, SimFile> = new Map();
  /** The free space on the machine's only disk. */
  freeBytes = 80_000_000_000;
  /** Whether the kernel has remounted that disk read-only, as it does after I/O errors. */
  readOnly = false;
  /** Whether the machine knows only the names in its /etc/hosts. */
  lacksDns = false;
  /** Whether sshd shows another host key than the vault has recorded. */
  hasOtherHostKey = false;
  /** The contents of files that keelson must not change, by path. Some of them are in directories that keelson also uses. */
  foreign: ReadonlyMap<string, string> = new Map();
  /** The injected command faults, each with the number of times that it will still occur. */
  readonly #failing = new Map<BuilderName, { fault: CommandFault; times: number }>();
  /** The optional modules that the kernel has, as a test gives them to it. */
  readonly modules = new Map<string, 'available' | 'loaded'>();
  /** The current sysctl values. */
  sysctls = new Map<string, string>(BOOT_SYSCTLS);
  /** The known large files, by SHA-256. */
  artefacts: ReadonlyMap<string, KnownArtefact> = new Map();
  #inode = 1000;
  #pid = 100;

  constructor(id: HostId, address: string, machineId: string) {
    this.id = id;
    this.address = address;
    this.machineId = machineId;
    for (const path of ROOT_FOLDERS) this.makeDirectory(path, '755', 0);
  }

  /** Injects a fault into the next `times` executions of a command. */
  fail(builder: BuilderName, fault: CommandFault, times = Number.POSITIVE_INFINITY): void {
    this.#failing.set(builder, { fault, times });
  }

  /** Returns the fault to inject into a command that starts now, and counts it as used. Returns null when there is none. */
  faultOf(builder: BuilderName): CommandFault | null {
    const failing = this.#failing.get(builder);
    if (failing === undefined || failing.times === 0) return null;
    failing.times -= 1;
    return failing.fault;
  }

  /** Stops and removes the matching transient units, whether they are still running or not. */
  stopTransients(which: (transient: SimTransient) => boolean): void {
    const stopped = this.transients.filter(which);
    this.transients = this.transients.filter((transient) => !stopped.includes(transient));
    if (stopped.some(({ state }) => state === 'running')) this.putBack();
  }

  putBack(): void {
    for (const effect of this.unfinished.values()) effect();
    this.unfinished.clear();
  }

  /** Returns a copy of the machine for another simulation. No command may be running on the machine. */
  copy(): SimMachine {
    const twin = new SimMachine(this.id, this.address, this.machineId);
    for (const [name, value] of Object.entries(this)) {
      if (value instanceof WatchedMap) continue;
      const own = value instanceof Map ? new Map(value) : value instanceof Set ? new Set(value) : value;
      Reflect.set(twin, name, own);
    }
    twin.files.fill(this.files);
    twin.units.fill(this.units);
    twin.transients = [];
    twin.kubeadmAt = null;
    twin.#inode = this.#inode;
    twin.#pid = this.#pid;
    return twin;
  }

  /** Loads the files and units of a recorded machine. Inodes and process ids that are assigned later do not collide with the recorded ones. */
  restore(files: ReadonlyMap<string, SimFile>, units: ReadonlyMap<string, SimUnit>): void {
    this.files.fill(files);
    this.units.fill(units);
    this.foreign = new Map();
    this.#inode = Math.max(this.#inode, ...[...files.values()].map(({ inode }) => inode));
    this.#pid = Math.max(this.#pid, ...[...units.values()].map(({ pid }) => pid));
  }

  get bootId(): string {
    return `${this.machineId}-boot-${this.boots}`;
  }

  /** Applies the configured kernel modules and sysctls, as systemd does during a boot. */
  bootKernel(): void {
    this.sysctls = new Map(BOOT_SYSCTLS);
    const texts = (folder: string): string[] =>
      this.children(folder).map((path) => this.files.get(path)?.content ?? '');
    if (texts('/etc/modules-load.d').some((text) => text.includes('br_netfilter')))
      for (const [name, value] of bridgeSysctls) this.sysctls.set(name, value);
    for (const [, name = '', value = ''] of texts('/etc/sysctl.d')
      .join('\n')
      .matchAll(/^-?(\S+) *= *(\S+)$/gm))
      if (this.sysctls.has(name)) this.sysctls.set(name, value);
  }

  nextPid(): number {
    this.#pid += 1;
    return this.#pid;
  }

  makeDirectory(path: string, mode: string, now: number): void {
    this.#parents(path, now);
    const old = this.files.get(path);
    if (old !== undefined && old.mode === mode && old.owner === 'root') return;
    const base = old ?? {
      type: 'directory',
      content: '',
      sha256: '',
      size: 4096,
      inode: this.#nextInode(),
      mtime: now,
    };
    this.files.set(path, { ...base, mode, owner: 'root' });
  }

  putFile(path: string, content: string, mode: string, now: number, more: Partial<SimFile> = {}): void {
    this.#parents(path, now);
    this.files.set(path, {
      type: 'file',
      mode,
      owner: 'root',
      content,
      sha256: more.sha256 ?? sha256(content),
      size: Buffer.byteLength(content),
      inode: this.#nextInode(),
      mtime: now,
      ...more,
    });
  }

  /** Modifies a file in place, to simulate a manual change on the machine. */
  alter(path: string, change: Partial<SimFile>): void {
    const old = this.files.get(path);
    if (old === undefined) return;
    const content = change.content ?? old.content;
    this.files.set(path, {
      ...old,
      ...change,
      content,
      sha256: change.content === undefined ? old.sha256 : sha256(content),
      size: Buffer.byteLength(content),
    });
  }

  placeArtefact(artefact: { path: string; mode: string; sha256: string; sizeBytes: number }, now: number): void {
    this.putFile(artefact.path, '', artefact.mode, now, {
      sha256: artefact.sha256,
      size: artefact.sizeBytes,
      ...this.artefacts.get(artefact.sha256),
    });
    this.stamps.set(artefact.path, `${artefact.sha256}|${this.numbersOf(artefact.path)}`);
  }

  /** Returns a file's size, inode and times as one string. keelson compares it to detect that the file has changed. */
  numbersOf(path: string): string {
    const file = this.files.get(path);
    return file === undefined ? '' : `${file.size}|${file.inode}|${Math.floor(file.mtime)}|${Math.floor(file.mtime)}`;
  }

  remove(path: string): void {
    const within = `${path}/`;
    for (const key of this.files.keys()) if (key === path || key.startsWith(within)) this.files.delete(key);
  }

  /** Renames a file or a directory. */
  move(from: string, to: string): void {
    const moved = [from, ...this.children(from)].flatMap((path) => {
      const file = this.files.get(path);
      return file === undefined ? [] : [[`${to}${path.slice(from.length)}`, file] as const];
    });
    this.remove(from);
    for (const [path, file] of moved) {
      this.#parents(path, file.mtime);
      this.files.set(path, file);
    }
  }

  children(path: string): string[] {
    const within = `${path}/`;
    const found: string[] = [];
    for (const key of this.files.keys()) if (key.startsWith(within)) found.push(key);
    return found.sort();
  }

  /** Finds a program in the search path, as a shell does. If `first` is given, that directory is searched before the others. */
  program(name: string, first?: string): { path: string; version: string } | null {
    for (const folder of first === undefined ? SEARCH_PATH : [first, ...SEARCH_PATH]) {
      const file = this.files.get(`${folder}/${name}`);
      if (file?.program !== undefined) return { path: `${folder}/${name}`, version: file.program.version };
    }
    return null;
  }

  fact(path: string): FileFact {
    const file = this.files.get(path);
    if (file === undefined) return { is: 'absent' };
    const { type, mode, owner, size, inode, mtime } = file;
    return {
      is: type,
      mode,
      owner,
      group: owner,
      size,
      inode,
      mtime,
      ...(type === 'file' ? { sha256: file.sha256 } : {}),
    };
  }

  #changed(): void {
    this.outline = null;
  }

  #parents(path: string, now: number): void {
    if (path === '/') return;
    const parent = path.slice(0, path.lastIndexOf('/')) || '/';
    if (!this.files.has(parent)) this.makeDirectory(parent, '755', now);
  }

  #nextInode(): number {
    this.#inode += 1;
    return this.#inode;
  }
}

function sha256(content: string): string {
  return createHash('sha256').update(content).digest('hex');
}
