import { createHash } from 'node:crypto';
import { ETCD_SERVICE } from '../../desired/installers.ts';
import type { HostId } from '../../model/ids.ts';
import { memoize } from '../../model/memoize.ts';
import { quorumOf } from '../../model/quorum.ts';
import { tryParseCertificate } from '../../model/x509.ts';
import { manifestCommand, manifestImage } from '../../render/manifest.ts';
import { beginMember, firstEntries, flagsOf, idOf, membersIn } from './bootstrap.ts';
import { SimCorruption } from './etcd-corruption.ts';
import { SimSpace } from './etcd-space.ts';
import { etcdVersionOf, SimEtcdVersion } from './etcd-version.ts';
import type { SimMachine } from './machine.ts';
import { outlineOf } from './outline.ts';
import { PODS_MOVE_MS } from './pod-cgroups.ts';
import { type MemberData, type SimMember, SimRaft } from './raft.ts';
import type { Rng } from './random.ts';
import { recordEtcd, restoreEtcd } from './record-etcd.ts';
import type { RecordedEtcd } from './recorded.ts';
import { unitOf } from './systemd.ts';
import { isAccepted } from './trust.ts';
import { refusedByEtcd } from './versions.ts';

const MANIFEST = '/etc/kubernetes/manifests/etcd.yaml';
const PKI = '/etc/kubernetes/pki/etcd';
/** The version of an etcd that runs as a service. It is not kubeadm's, as in real clusters. */
const SERVICE_IMAGE = 'etcd:v3.6.7';
/** The write-ahead log's path in the data directory. */
const WAL = '/member/wal/0.wal';
/** The time from a new manifest, or from the kubelet's start, until etcd listens. */
const START_MS = 700;
/** The time until etcd listens when its pod is replaced: the old pod must stop first, and the kubelet waits for its back-off. */
const REPLACE_MS = 12_000;
/** The kubelet's restart back-off: 10 s after the first exit of a container, and twice as long after each further exit, up to 5 minutes. */
const BACK_OFF_MS = { first: 10_000, longest: 300_000 };
/** etcd accepts a new member only after all voters have been connected for this long. */
const CONNECTED_MS = 5_000;
/** The disk space that etcd preallocates for each write-ahead log file. */
const LOG_FILE_BYTES = 64 * 2 ** 20;
const parsed = memoize((text) => ({ command: manifestCommand(text), image: manifestImage(text) }));

interface SimProcess {
  readonly argv: readonly string[];
  readonly version: string;
  /** The trusted CAs, which etcd loads only at startup. */
  readonly trusts: string;
  /** The address on which etcd listens for peers. */
  readonly address: string;
  /** Whether etcd runs without the kubelet, in a standalone container or as a service. */
  readonly contained: boolean;
  readonly pid: number;
  /** The time from which etcd answers, in milliseconds since 1970. */
  readonly readyAt: number;
  /** Whether the process has seen a leader since it started. etcd answers clients only from then on, even if it later loses the leader. */
  served: boolean;
  /** When the process crashed; null while it runs. */
  crashedAt: number | null;
  /** How often etcd has crashed on this machine. The kubelet's back-off grows with it. */
  crashes: number;
  /** The parent cgroup of etcd's pod; null when etcd runs in a standalone container. */
  readonly podsIn: string | null;
  /**
   * Set when a restarted kubelet will stop this process, because the pod is outside the kubelet's cgroup. Holds the kubelet's pid and the run that restarted
   * it.
   */
  movedBy: { readonly kubelet: number; readonly actor: Actor | null } | null;
  /** The processes of other members to which this process has an open connection. */
  readonly links: Set<SimProcess>;
}

/** The keelson run to which an action on a machine is attributed. */
export interface Actor {
  readonly run: string;
  readonly issuedAt: number;
  /** When the run last checked each member's health. Contains only the members that were healthy at that check. */
  readonly sawServing: ReadonlyMap<HostId, number>;
}

export interface Stop {
  readonly machine: SimMachine;
  readonly by: Actor;
  readonly wasServing: boolean;
  /** The other members. `serves`: the member is part of a quorum. `ours`: keelson itself has stopped it. */
  readonly others: readonly { host: HostId; serves: boolean; ours: boolean }[];
  readonly need: number;
}

export interface SimEtcdOptions {
  machines: ReadonlyMap<HostId, SimMachine>;
  /** Returns the simulated time in milliseconds since 1970. */
  wallMs: () => number;
  rng: Rng;
  /** Whether two machines can reach each other. */
  connected: (a: HostId, b: HostId) => boolean;
  /** Whether a certificate and a private key were generated as a pair. */
  belongTogether: (certificate: string | undefined, key: string | undefined) => boolean;
  onStop: (stop: Stop) => void;
  writesLost: (what: string) => void;
}

/**
 * Simulates the etcd process on each machine: when the kubelet starts and stops it, which data it starts with, and what its `--initial-*` flags do. The state
 * is updated lazily: each query first brings it up to the simulated time.
 */
export class SimEtcd {
  readonly #options: SimEtcdOptions;
  readonly #data = new Map<HostId, MemberData & { path: string; marker: string }>();
  /** Data that no member currently uses, for example because it was moved to another directory. The key is the content of its write-ahead log file. */
  readonly #beside = new Map<string, MemberData>();
  readonly #processes = new Map<HostId, SimProcess>();
  readonly #stoppedByUs = new Set<HostId>();
  /** The content of each snapshot that was taken, by the snapshot's SHA-256. */
  readonly #snapshots = new Map<string, MemberData['log']>();
  readonly raft: SimRaft;
  readonly space = new SimSpace((id) => flagsOf(this.#processes.get(id)?.argv ?? []).get('quota-backend-bytes'));
  readonly corruption = new SimCorruption();
  readonly version = new SimEtcdVersion();
  /** Every cluster id that any member has ever had. More than one id means that a second cluster was bootstrapped. */
  readonly clusterIds = new Set<string>();
  /** The machines whose etcd data was erased, each with the id of the member that owned the data. */
  readonly wiped = new Map<HostId, string>();
  /** The one-member clusters that have been bootstrapped, each as `<machine> <cluster id>`. */
  readonly #begun = new Set<string>();
  /** The keelson run whose command is being executed at this moment; null when there is none. */
  actor: Actor | null = null;
  #generation = 0;
  /** A cache of the running members, valid until `untilMs`. It is reset to null when a process or its data changes. */
  #runs: { members: ReadonlyMap<HostId, MemberData>; untilMs: number } | null = null;

  constructor(options: SimEtcdOptions) {
    this.#options = options;
    this.raft = new SimRaft({
      nowMs: options.wallMs,
      rng: options.rng,
      running: () => this.#running(),
      connected: (a, b) => this.#linked(a, b),
      panic: (host) => this.#crash(host),
      writesLost: options.writesLost,
    });
  }

  /** Copies the state of another simulation. That simulation must be idle, and its machines must have been copied already. */
  adopt(other: SimEtcd): void {
    for (const [id, data] of other.#data) this.#data.set(id, { ...data, log: [...data.log] });
    for (const [id, process] of other.#processes) this.#processes.set(id, { ...process, links: new Set() });
    this.#runs = null;
    for (const id of other.clusterIds) this.clusterIds.add(id);
    for (const begun of other.#begun) this.#begun.add(begun);
    this.#generation = other.#generation;
    this.version.adopt(other.version);
    this.raft.adopt(other.raft);
  }

  /** Returns a snapshot in etcd's format: the member's data, followed by the data's SHA-256. The returned `sha256` is the hash of the whole snapshot. */
  snapshot({ log }: MemberData): { bytes: Uint8Array; sha256: string } {
    const data = Buffer.from(JSON.stringify(log));
    const bytes = Buffer.concat([data, createHash('sha256').update(data).digest()]);
    const sha256 = createHash('sha256').update(bytes).digest('hex');
    this.#snapshots.set(sha256, [...log]);
    return { bytes, sha256 };
  }

  /** Restores a snapshot into a directory, as the data of one member of a new cluster. Returns the new cluster's id; null when the snapshot is unknown. */
  restoreSnapshot(
    machine: SimMachine,
    sha256: string,
    given: { folder: string; name: string; token: string; members: string },
  ): string | null {
    const log = this.#snapshots.get(sha256);
    if (log === undefined) return null;
    const { folder, name, token } = given;
    const members = membersIn(given.members, token);
    const id = members.find((member) => member.name === name)?.id ?? '';
    const clusterId = idOf(`${members.map((member) => member.id).join()} restored`);
    this.#generation += 1;
    const marker = `wal ${this.#generation}`;
    machine.putFile(`${folder}/wal/0.wal`, marker, '600', this.#options.wallMs() / 1000);
    const entries = [...firstEntries(clusterId, members), ...log.filter(({ key }) => !key.startsWith(' '))];
    // The entries keep their terms, so the new cluster must go on after them.
    const term = entries.at(-1)?.term ?? 1;
    const data = { clusterId, memberId: id, members, term, log: entries, published: new Set<string>() };
    this.#beside.set(marker, data);
    this.settle();
    return clusterId;
  }

  recorded(): RecordedEtcd[] {
    return recordEtcd(this.#data);
  }

  /** Loads the members' data from a recording. The machines' files must have been restored already. The kubelets start the members later. */
  restore(recorded: readonly RecordedEtcd[]): void {
    for (const [id, data] of restoreEtcd(recorded)) {
      const [path, file] =
        [...(this.#options.machines.get(id)?.files ?? [])].find(([name]) => name.endsWith(WAL)) ?? [];
      if (path === undefined || file === undefined) throw new Error(`${id} has no data directory`);
      this.#data.set(id, { ...data, path, marker: file.content });
      this.clusterIds.add(data.clusterId);
      this.#begun.add(`${id} ${data.clusterId}`);
      this.#generation += 1;
    }
    this.#runs = null;
  }

  /** Updates the etcd of every machine to the current simulated time. */
  settle(): void {
    for (const machine of this.#options.machines.values()) this.#settleMachine(machine);
    // Members connect to each other as soon as they run, even if they have nothing to send.
    const running = [...this.#running().keys()];
    for (const [n, a] of running.entries()) for (const b of running.slice(n + 1)) this.#linked(a, b);
    this.raft.settle();
    for (const id of this.raft.expelled()) this.#crash(id);
    for (const [id, process] of this.#processes) {
      if (process.served || this.raft.leaderFor(id) === null) continue;
      process.served = true;
      this.#stoppedByUs.delete(id);
    }
    this.#raiseVersion();
  }

  #raiseVersion(): void {
    const [known] = [...this.#running().values()];
    const voters = known?.members.filter(({ learner }) => learner === undefined) ?? [];
    const running = [...this.#processes].filter(([id, { served }]) => served && this.ready(id));
    this.version.raise(
      running.map(([, { version }]) => version),
      voters.length,
    );
  }

  process(id: HostId): Pick<SimProcess, 'pid' | 'argv' | 'podsIn' | 'version'> | null {
    const machine = this.#options.machines.get(id);
    if (machine !== undefined && this.#isWithoutEtcd(machine)) return null;
    this.settle();
    const process = this.#processes.get(id);
    return process === undefined || process.crashedAt !== null ? null : process;
  }

  /** Returns the restart count of a crashed etcd process. Returns null when the process is running or does not exist. */
  restartsOfEnded(id: HostId): number | null {
    const process = this.#processes.get(id);
    return process === undefined || process.crashedAt === null ? null : process.crashes - 1;
  }

  data(id: HostId): MemberData | undefined {
    return this.#data.get(id);
  }

  /** Returns the member data that belongs to a write-ahead log file with this content, wherever the file is now. */
  dataOf(log: string | undefined): MemberData | undefined {
    return [...this.#data.values()].find(({ marker }) => marker === log) ?? this.#beside.get(log ?? '');
  }

  /**
   * Called after a run has deleted a member's data. Reports a violation unless every acknowledged write still exists on another member, in a directory that was
   * set aside, or in a backup.
   */
  removed(id: HostId, data: MemberData): void {
    const files = [...this.#options.machines.values()].flatMap((machine) => [...machine.files, ...machine.hidden]);
    const logs = new Set(files.flatMap(([path, { content }]) => (path.endsWith('/0.wal') ? [content] : [])));
    const left = [...logs].flatMap((log) => this.dataOf(log)?.log ?? []);
    const kept = new Set([...left, ...[...this.#snapshots.values()].flat()]);
    const lost = this.raft
      .acknowledgedIn(data)
      .filter((entry) => !kept.has(entry) && !/^(?: |keelson\/)/.test(entry.key));
    if (lost.length > 0)
      this.#options.writesLost(`a run removes the data of ${id}, the last with ${lost.length} acknowledged writes`);
  }

  /** Whether the machine's address has changed, so that etcd still listens on the old one. */
  hasMoved(id: HostId): boolean {
    const process = this.#processes.get(id);
    const address = this.#options.machines.get(id)?.address;
    return process !== undefined && process.address !== '' && process.address !== address;
  }

  /** Whether the member answers clients. It may do so without having a quorum. */
  answers(id: HostId): boolean {
    return this.#processes.get(id)?.served === true;
  }

  /** Returns the CAs that the member trusts. */
  trustsOf(id: HostId): string {
    return this.#processes.get(id)?.trusts ?? '';
  }

  serves(id: HostId): boolean {
    return this.raft.serves(id);
  }

  serving(): HostId[] {
    this.settle();
    return [...this.#options.machines.keys()].filter((id) => this.raft.serves(id));
  }

  /** Writes through a member, as a client does. Returns false when the write is not acknowledged. */
  clientPut(through: HostId, key: string, value: string): boolean {
    this.settle();
    return this.ready(through) && this.raft.propose(through, key, value);
  }

  /** Whether all voters have been connected for long enough that etcd accepts a new member. */
  isWhole(through: HostId): boolean {
    this.settle();
    const voters = this.#data.get(through)?.members.filter(({ learner }) => learner === undefined) ?? [];
    const since = this.#options.wallMs() - CONNECTED_MS;
    return voters.every(({ id }) =>
      [...this.#data].some(([on, data]) => {
        const readyAt = this.#processes.get(on)?.readyAt;
        return data.memberId === id && this.raft.serves(on) && readyAt !== undefined && readyAt <= since;
      }),
    );
  }

  /** Adds a learner, and returns its id. null when there is a learner already. */
  addLearner(through: HostId, peerUrl: string): string | null {
    this.settle();
    const machines = [...this.#options.machines.values()];
    const name = machines.find(({ address }) => new URL(peerUrl).hostname === address)?.id ?? '';
    // The id includes the time, so that a member that is removed and added again gets a new id.
    const id = idOf(`${peerUrl} joined at ${this.#options.wallMs()}`);
    const clientUrl = peerUrl.replace(/2380$/, '2379');
    return this.raft.addLearner(through, { name, id, peerUrl, clientUrl }) ? id : null;
  }

  /** Removes a member from the cluster. Its process then exits, and cannot start again with the old data. */
  removeMember(through: HostId, memberId: string): 'removed' | 'unknown' | 'unhealthy' {
    this.settle();
    const removed = this.raft.removeMember(through, memberId);
    this.settle();
    return removed;
  }

  /** Stops the member of a machine that is about to reboot, and attributes the stop to the run that requested the reboot. */
  endFor(machine: SimMachine, actor: Actor | null): void {
    if (this.#processes.has(machine.id)) this.#stop(machine, actor);
  }

  /** Stops the etcd process of a machine that went down. The member's data is kept. */
  machineDown(id: HostId): void {
    if (this.#processes.delete(id)) this.#runs = null;
  }

  /**
   * Whether two members are connected. An open connection is not affected by changed certificates. A new connection needs a valid certificate and key on both
   * sides, because etcd reads these files at each handshake.
   */
  #linked(a: HostId, b: HostId): boolean {
    const one = this.#processes.get(a);
    const other = this.#processes.get(b);
    if (one === undefined || other === undefined) return false;
    const linked = one.links.has(other);
    if (!this.#options.connected(a, b) || this.hasMoved(a) || this.hasMoved(b)) {
      if (linked) unlink(one, other);
      return false;
    }
    if (linked) return true;
    if (!this.#hasPeerPair(a) || !this.#hasPeerPair(b)) return false;
    if (!isAccepted(this.#peerOf(a), other.trusts) || !isAccepted(this.#peerOf(b), one.trusts)) return false;
    // It is enough that one member has the other's correct address, because a connection carries messages in both directions.
    if (!this.#finds(a, b) && !this.#finds(b, a)) return false;
    one.links.add(other);
    other.links.add(one);
    return true;
  }

  /** Whether the member list of `a` has the address on which `b` listens, or an old one that is forwarded there. */
  #finds(a: HostId, b: HostId): boolean {
    const listed = this.#data.get(a)?.members.find(({ id }) => id === this.#data.get(b)?.memberId);
    const address = this.#processes.get(b)?.address ?? '';
    if (listed === undefined || address === '' || hostIn(listed.peerUrl) === address) return true;
    const { forwarding, boots } = this.#options.machines.get(a) ?? {};
    if (forwarding === undefined || forwarding.boots !== boots || forwarding.untilMs < this.#options.wallMs())
      return false;
    const old = hostIn(listed.peerUrl);
    return (
      forwarding.pairs.includes(`${old} ${address}`) && tryParseCertificate(this.#peerOf(b))?.ips.includes(old) === true
    );
  }

  #peerOf(id: HostId): string {
    return this.pairOf(id, 'peer')[0] ?? '';
  }

  /** Returns the certificate and the key that a member reads at a handshake. Only a service has them at other paths than kubeadm's. */
  pairOf(id: HostId, name: 'server' | 'peer'): readonly [certificate: string | undefined, key: string | undefined] {
    const process = this.#processes.get(id);
    const flags = process?.contained === true ? flagsOf(process.argv) : undefined;
    const read = (flag: string, half: string) =>
      this.#options.machines
        .get(id)
        ?.files.get(flags?.get(`${name === 'peer' ? 'peer-' : ''}${flag}`) ?? `${PKI}/${name}.${half}`)?.content;
    return [read('cert-file', 'crt'), read('key-file', 'key')];
  }

  #hasPeerPair(id: HostId): boolean {
    return this.#options.belongTogether(...this.pairOf(id, 'peer'));
  }

  /** Returns the running members. The result is cached, because one simulated run calls this about 5,000 times. */
  #running(): ReadonlyMap<HostId, MemberData> {
    const now = this.#options.wallMs();
    if (this.#runs !== null && now < this.#runs.untilMs) return this.#runs.members;
    const members = new Map<HostId, MemberData>();
    let untilMs = Number.POSITIVE_INFINITY;
    for (const [id, data] of this.#data) {
      const process = this.#processes.get(id);
      if (process === undefined || process.crashedAt !== null) continue;
      if (process.readyAt <= now) members.set(id, data);
      else untilMs = Math.min(untilMs, process.readyAt);
    }
    this.#runs = { members, untilMs };
    return members;
  }

  ready(id: HostId): boolean {
    const process = this.#processes.get(id);
    return process !== undefined && process.crashedAt === null && process.readyAt <= this.#options.wallMs();
  }

  #isWithoutEtcd(machine: SimMachine): boolean {
    const { id, founding } = machine;
    const mayHaveEtcd = founding !== null || this.#processes.has(id) || this.#data.has(id) || this.#beside.size > 0;
    return !mayHaveEtcd && outlineOf(machine).isPlain;
  }

  #settleMachine(machine: SimMachine): void {
    const { id } = machine;
    if (this.#isWithoutEtcd(machine)) return;
    if (!machine.up) {
      this.machineDown(id);
      return;
    }
    this.#dropWipedData(machine);
    this.#takeData(machine);
    if (machine.founding !== null) {
      const process = this.#processes.get(id);
      // The bootstrap container is not managed by the kubelet, so its process is not restarted after a crash.
      if (process?.argv === machine.founding) return;
      if (process !== undefined) this.#stop(machine);
      this.#start(machine, { command: machine.founding, image: machine.foundingImage }, START_MS, 0);
      return;
    }
    const service = unitOf(machine, ETCD_SERVICE);
    if (service.state === 'active') {
      if (this.#processes.get(id)?.argv.join() === service.argv.join()) return;
      if (this.#processes.has(id)) this.#stop(machine);
      this.#start(machine, { command: service.argv, image: SERVICE_IMAGE }, START_MS, 0);
      return;
    }
    if (this.#processes.get(id)?.contained === true) this.#stop(machine);
    // While the kubelet or containerd is down, no container is started or stopped, and running containers keep running.
    if (
      unitOf(machine, 'kubelet.service').state !== 'active' ||
      unitOf(machine, 'containerd.service').state !== 'active'
    )
      return;
    const manifest = machine.files.get(MANIFEST)?.content;
    const pod = manifest === undefined ? { command: [], image: null } : parsed(manifest);
    const { command, image } = pod;
    const process = this.#processes.get(id);
    if (command.length === 0) {
      if (process !== undefined) this.#stop(machine);
      return;
    }
    if (image === null || !(machine.images.has(image) || machine.registry)) return;
    const now = this.#options.wallMs();
    const isOther = ({ argv, version }: SimProcess): boolean =>
      (argv !== command && argv.join('\n') !== command.join('\n')) || version !== etcdVersionOf(image);
    if (process === undefined) {
      this.#start(machine, pod, START_MS, 0);
    } else if (isOther(process)) {
      this.#stop(machine);
      this.#start(machine, pod, REPLACE_MS, 0);
    } else if (this.#isMoved(machine, process)) {
      this.#stop(machine, process.movedBy?.actor ?? null);
      this.#start(machine, pod, START_MS, 0);
    } else if (process.crashedAt !== null && now >= process.crashedAt + backOffMs(process.crashes)) {
      this.#start(machine, pod, START_MS, process.crashes);
    }
  }

  /**
   * Whether the kubelet now stops the pod because of a cgroup change. Shortly after it starts, a kubelet stops all pods that are outside its own pod cgroup.
   */
  #isMoved(machine: SimMachine, process: SimProcess): boolean {
    const { pid, podsIn, startedAt } = unitOf(machine, 'kubelet.service');
    if (process.podsIn === podsIn) return false;
    if (process.movedBy?.kubelet !== pid) process.movedBy = { kubelet: pid, actor: this.actor };
    return this.#options.wallMs() >= startedAt * 1000 + PODS_MOVE_MS;
  }

  #stop(machine: SimMachine, actor = this.actor): void {
    const { id } = machine;
    if (actor !== null && this.ready(id)) {
      const known = this.#data.get(id)?.members.filter((m) => m.learner === undefined);
      const members = known?.length ?? this.#options.machines.size;
      const others = [...this.#options.machines.keys()]
        .filter((other) => other !== id)
        .map((host) => ({ host, serves: this.raft.serves(host), ours: this.#stoppedByUs.has(host) }));
      this.#options.onStop({ machine, by: actor, wasServing: this.raft.serves(id), others, need: quorumOf(members) });
      this.#stoppedByUs.add(id);
    }
    this.machineDown(id);
    this.raft.settle();
  }

  #start(
    machine: SimMachine,
    { command: argv, image }: { command: readonly string[]; image: string | null },
    delay: number,
    crashes: number,
  ): void {
    const now = this.#options.wallMs();
    const version = etcdVersionOf(image);
    const opened = this.#open(machine, argv, version);
    const crashed = opened ? { crashedAt: null, crashes } : { crashedAt: now, crashes: crashes + 1 };
    const contained = machine.founding !== null || image === SERVICE_IMAGE;
    const podsIn = contained ? null : (unitOf(machine, 'kubelet.service').podsIn ?? null);
    const process = {
      argv,
      version,
      trusts: machine.files.get(flagsOf(argv).get('trusted-ca-file') ?? '')?.content ?? '',
      address: hostIn(flagsOf(argv).get('listen-peer-urls') ?? ''),
      contained,
      podsIn,
      movedBy: null,
      pid: machine.nextPid(),
      readyAt: now + delay,
      served: false,
    };
    this.#processes.set(machine.id, { ...process, ...crashed, links: new Set() });
    this.#runs = null;
  }

  #crash(host: HostId): void {
    const process = this.#processes.get(host);
    if (process === undefined) return;
    process.crashedAt = this.#options.wallMs();
    process.crashes += 1;
    this.#runs = null;
  }

  /** Opens the data directory as etcd does. The `--initial-*` flags are used only when there is no data. Returns false when etcd fails to start. */
  #open(machine: SimMachine, argv: readonly string[], version: string): boolean {
    const flags = flagsOf(argv);
    if (refusedByEtcd(argv) !== null || machine.readOnly || machine.freeBytes < LOG_FILE_BYTES) return false;
    const flag = (name: string): string => flags.get(name) ?? '';
    const text = (name: string): string | undefined => machine.files.get(flag(name))?.content;
    // A simulated machine has no directory /missing, and etcd exits if it cannot open its log.
    if (text('trusted-ca-file') === undefined || flag('log-outputs').startsWith('/missing/')) return false;
    if (!this.#options.belongTogether(text('cert-file'), text('key-file'))) return false;
    if (!this.#options.belongTogether(text('peer-cert-file'), text('peer-key-file'))) return false;
    const known = this.#data.get(machine.id);
    if (known?.path.startsWith(`${flag('data-dir')}/`) === true)
      return this.version.takes(version) && !this.corruption.isUnreadable(known.memberId);
    // etcd creates its database file before it looks for its cluster, so even a member that fails to start leaves this file behind.
    const now = this.#options.wallMs() / 1000;
    machine.makeDirectory(`${flag('data-dir')}/member`, '700', now);
    machine.putFile(`${flag('data-dir')}/member/snap/db`, 'no cluster', '600', now);
    const begun = beginMember(flags, (others) => this.#reachablePeer(machine, others));
    if (begun === null) return false;
    const data = this.#again(machine.id, begun);
    this.#generation += 1;
    const path = `${flag('data-dir')}${WAL}`;
    const marker = `wal ${this.#generation}`;
    machine.putFile(path, marker, '600', now);
    // A member that joins others founds nothing, even if an old disk has meanwhile brought an earlier cluster back.
    if (![...this.#data.values()].some(({ clusterId }) => clusterId === data.clusterId))
      this.clusterIds.add(data.clusterId);
    this.#data.set(machine.id, { ...data, path, marker });
    this.#runs = null;
    return true;
  }

  /**
   * Assigns a new cluster id when a machine bootstraps the same one-member cluster a second time. Real etcd would derive the same id from the URLs and the
   * token, but the simulation must recognise that this is a different cluster.
   */
  #again(id: HostId, begun: MemberData): MemberData {
    if (begun.log.length === 0 || begun.members.length > 1) return begun;
    const key = `${id} ${begun.clusterId}`;
    if (!this.#begun.has(key)) {
      this.#begun.add(key);
      return begun;
    }
    return { ...begun, clusterId: idOf(`${begun.clusterId} again ${this.#generation}`) };
  }

  #reachablePeer(machine: SimMachine, others: readonly SimMember[]): MemberData | undefined {
    for (const [id, other] of this.#options.machines) {
      if (id === machine.id || !this.ready(id) || !this.#options.connected(machine.id, id)) continue;
      const listed = others.some((m) => hostIn(m.peerUrl) === other.address);
      if (listed) return this.#data.get(id);
    }
    return undefined;
  }

  /** Detects known data that was moved or restored into the machine's data directory, and makes it the member's data. */
  #takeData(machine: SimMachine): void {
    if (this.#beside.size === 0 || this.#data.has(machine.id)) return;
    const [path, file] = [...machine.files].find(([name]) => name.endsWith(WAL) && !name.includes('/.etcd-')) ?? [];
    const data = this.#beside.get(file?.content ?? '');
    if (path === undefined || file === undefined || data === undefined) return;
    this.#data.set(machine.id, { ...data, path, marker: file.content });
    this.#beside.delete(file.content);
    this.wiped.delete(machine.id);
    this.#runs = null;
    if (this.clusterIds.has(data.clusterId)) return;
    // A restored cluster replaces the previous one, so it does not count as a second bootstrap.
    this.clusterIds.clear();
    this.clusterIds.add(data.clusterId);
  }

  #dropWipedData(machine: SimMachine): void {
    const data = this.#data.get(machine.id);
    if (data === undefined || machine.files.get(data.path)?.content === data.marker) return;
    this.#data.delete(machine.id);
    this.#beside.set(data.marker, data);
    this.#runs = null;
    // Only a voter's data counts as wiped. A learner or a removed member has no data that the cluster depends on.
    const self = data.members.find(({ id }) => id === data.memberId);
    if (self !== undefined && self.learner === undefined) this.wiped.set(machine.id, data.memberId);
    // etcd crashes when its files are deleted.
    this.#crash(machine.id);
  }
}

/** Returns the host of a URL, without IPv6 brackets; empty when the URL is invalid. */
function hostIn(url: string): string {
  return URL.canParse(url) ? new URL(url).hostname.replace(/^\[|\]$/g, '') : '';
}

function unlink(one: SimProcess, other: SimProcess): void {
  one.links.delete(other);
  other.links.delete(one);
}

function backOffMs(crashes: number): number {
  return Math.min(BACK_OFF_MS.longest, BACK_OFF_MS.first * 2 ** (crashes - 1));
}
