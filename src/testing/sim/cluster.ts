import { createHash } from 'node:crypto';
import type { ClusterConfig } from '../../config/schema.ts';
import type { Software } from '../../desired/types.ts';
import type { RunEvent } from '../../model/events.ts';
import { type HostId, hostId, type RunId } from '../../model/ids.ts';
import { rememberedByIdentity } from '../../model/memoize.ts';
import type { Cache } from '../../ports/cache.ts';
import { entryFor, isStolen, NO_HISTORY } from '../../ports/history.ts';
import type { Issuer } from '../../ports/issuer.ts';
import { countsForLock } from '../../ports/lock-roles.ts';
import { destroyedHosts } from '../../ports/vault.ts';
import type { VaultVersion } from '../../ports/vault-versions.ts';
import { type ManualClock, manualClock } from '../manual-clock.ts';
import { SimEtcd } from './etcd.ts';
import { type Gate, gate, quietly } from './gate.ts';
import { SimIdentifiers } from './identifiers.ts';
import type { Invariant } from './invariant.ts';
import { checkState } from './invariants.ts';
import { fixtureIssuer } from './issuer.ts';
import { SimKube } from './kube.ts';
import type { KubeadmPlace } from './kubeadm-places.ts';
import { type Away, SimLinks } from './links.ts';
import { SimMachine } from './machine.ts';
import { installSoftware, learnArtefacts } from './machine-software.ts';
import { fstabLineOf, mountDisk, unmountDisk } from './mounts.ts';
import { simPorts } from './ports.ts';
import { type ProcessOptions, type SimProcess, SimProcesses } from './process.ts';
import { type Rng, rng } from './random.ts';
import { recordMachines } from './record-machines.ts';
import type { RecordedCluster } from './recorded.ts';
import { restoreMachines } from './restore-machines.ts';
import { boot, control, unitOf } from './systemd.ts';
import { emptyVault, recordedIn, type VaultStore } from './vault.ts';
import { WriteWatch } from './write-watch.ts';

export interface SimOptions {
  config: ClusterConfig;
  software: Software;
  /** The seed of all random decisions. */
  seed: number;
  /** Issues certificates. Each key is generated only once, and then reused by all simulations. */
  issuer: Issuer;
  /** Another simulation whose state is copied as the starting point. It must have no operation in progress. */
  from?: SimCluster;
  /** A recorded cluster to start from. An older version of keelson may have created it. */
  recorded?: RecordedCluster;
}

const START = '2026-01-01T00:00:00.000Z';
const CLIENT_EVERY_MS = 600;
const KUBELET_DIRECTORY = '/var/lib/kubelet';

const rolesIn = rememberedByIdentity(
  ({ spec }: ClusterConfig) => new Map(spec.hosts.map(({ name, roles }) => [name, roles])),
);

/** A simulated cluster of machines. It records a trace of events, and all violations of the invariants. */
export class SimCluster {
  options: SimOptions;
  readonly clock: ManualClock;
  readonly rng: Rng;
  readonly machines = new Map<HostId, SimMachine>();
  readonly etcd: SimEtcd;
  readonly kube: SimKube;
  vault: VaultStore = emptyVault();
  /** Copies of the vault after each write, the newest last. */
  readonly backups: VaultStore[] = [];
  /** All versions of the vault that the operators can open, by their text. */
  readonly versions = new Map<string, VaultVersion>();
  /** The vaults that a fetch or a choice has set aside. */
  readonly setAside: VaultStore[] = [];
  /** Called before a machine gets a version of the vault, and again when it has it. A test can kill keelson there. */
  onStore: ((host: HostId, when: 'before' | 'after') => void) | undefined;
  readonly journals = new Map<RunId, RunEvent[]>();
  readonly destroyed = new Set<HostId>();
  /** The machines that nobody reached while cluster.yaml did not list them. */
  readonly takenForDead = new Set<HostId>();
  /** The machines that got their keys from plain kubeadm, before any vault existed. */
  readonly madeByHand = new Set<HostId>();
  readonly violations: string[] = [];
  readonly trace: string[] = [];
  /** The name of the operator's computer on which new keelson processes start. */
  desk = 'desk';
  /** How far the clock of the operator's computer is ahead of the true time. */
  deskAheadMs = 0;
  /** Whether the cluster has been handed over to its users. Simulated clients write to etcd only after the handover. */
  handedOver = false;
  /** Whether the cluster is being torn down on purpose. If so, losing the quorum is no violation. */
  ending = false;
  /** Whether the bootstrap is restarted on purpose. If so, an earlier bootstrap counts as a second cluster only if it ever had a quorum. */
  refounding = false;
  readonly issuer: Issuer;
  /** Maps each certificate to its private key. */
  readonly pairs = new Map<string, string>();
  readonly #heldUntil = new Map<HostId, number>();
  readonly #inKubeadm = new Map<HostId, { place: KubeadmPlace; happens: () => void }>();
  readonly links: SimLinks;
  readonly watch: WriteWatch;
  readonly #roles: ReadonlyMap<string, readonly string[]>;
  readonly #processes = new SimProcesses();
  readonly identifiers = new SimIdentifiers();
  #remembered: string | null = null;
  /** The operator's cache. It survives both the death of a process and the loss of the vault. */
  readonly cache: Cache = {
    read: () => Promise.resolve(this.#remembered),
    write: (text) => {
      this.#remembered = text;
      return Promise.resolve();
    },
  };
  #writes = 0;
  #clientRuns = false;

  constructor(options: SimOptions) {
    const { from, recorded } = options;
    this.options = options;
    this.rng = rng(options.seed);
    this.#roles = rolesIn(options.config);
    this.clock = manualClock(from?.clock.now().toISOString() ?? recorded?.at ?? START, 1);
    this.links = new SimLinks(this.rng);
    this.watch = new WriteWatch({
      journals: this.journals,
      machines: this.machines,
      // A machine that has left keeps its last number, and no run asks it.
      counts: (id) => this.knows(id) && this.counts(id),
      violate: (...found) => this.violate(...found),
    });
    this.issuer = fixtureIssuer(
      options.issuer,
      this.clock.outside,
      () => {
        const today = this.clock.now().toISOString().slice(0, 10);
        return START.startsWith(today) ? undefined : today;
      },
      from !== undefined,
    );
    for (const machine of from === undefined ? this.#newMachines() : [...from.machines.values()].map((m) => m.copy()))
      this.machines.set(machine.id, machine);
    this.etcd = new SimEtcd({
      machines: this.machines,
      wallMs: this.clock.wallMs,
      rng: this.rng,
      connected: (a, b) => this.connected(a, b),
      belongTogether: (certificate, key) => this.belongTogether(certificate, key),
      onStop: (stop) => {
        // A CA that is replaced outright costs the quorum, and the plan says so.
        const { rotation, ca } = this.vault;
        const isCutOff = rotation?.outright === true && this.etcd.trustsOf(stop.machine.id) !== ca?.certificate;
        // So does a stolen CA of two members.
        const history = this.vault.identity?.history ?? NO_HISTORY;
        const isOfTheft = rotation && entryFor(rotation).from.some((id) => isStolen(history, id));
        const isOfTwo = isOfTheft && this.etcd.data(stop.machine.id)?.members.length === 2;
        if (!this.ending && !isCutOff && !isOfTwo && this.#isHandedOver()) this.watch.stopped(stop);
      },
      writesLost: (what) => this.violate('no-write-lost', what),
    });
    this.kube = new SimKube({
      machines: this.machines,
      etcd: this.etcd,
      wallMs: this.clock.wallMs,
      connected: (a, b) => this.connected(a, b),
      paired: (certificate, key) => this.pairs.set(certificate, key),
      isRebuilt: () => this.vault.identity?.seed !== undefined,
    });
    if (from !== undefined) this.#adopt(from);
    if (recorded !== undefined) this.#restore(recorded);
  }

  /** Whether cluster.yaml lists the machine, or the vault has recorded it. */
  knows(id: HostId): boolean {
    return this.lists(id) || recordedIn(this.vault).some(({ name }) => name === id);
  }

  /** Whether the machine counts for the lock's majority. */
  counts(id: HostId): boolean {
    const roles = this.#roles.get(id) ?? recordedIn(this.vault).find(({ name }) => name === id)?.roles;
    return countsForLock(roles) && !destroyedHosts({ joining: recordedIn(this.vault) }).includes(id);
  }

  violate(invariant: Invariant, what: string): void {
    const violation = `${invariant}: ${what}`;
    if (this.violations.includes(violation)) return;
    this.violations.push(violation);
    this.note(`VIOLATION of ${violation}`);
  }

  note(line: string): void {
    this.trace.push(`${(this.clock.monotonicMs() / 1000).toFixed(3)} s: ${line}`);
  }

  /** Starts a new process on an operator's computer. */
  process(options: ProcessOptions = {}): SimProcess {
    const own = this.#gate(options);
    return this.#processes.start(options.desk ?? this.desk, own, simPorts(this, own));
  }

  /** Simulates a change of cluster.yaml. Creates a fresh machine for each new host, and gives existing machines their configured addresses. */
  reconfigure(config: ClusterConfig, software = this.options.software): void {
    this.options = { ...this.options, config, software };
    for (const machine of this.machines.values()) learnArtefacts(machine, software);
    for (const { name, address } of config.spec.hosts) {
      const machine = this.machines.get(hostId(name));
      if (machine === undefined || machine.address === address) continue;
      machine.oldAddresses = [...machine.oldAddresses, machine.address];
      machine.address = address;
    }
    for (const machine of this.#newMachines())
      if (!this.machines.has(machine.id)) this.machines.set(machine.id, machine);
  }

  /** Whether the current cluster.yaml lists the machine. */
  lists(id: HostId): boolean {
    return rolesIn(this.options.config).has(id);
  }

  /** Destroys the machine and its disk permanently. */
  destroy(id: HostId): void {
    this.powerOff(id);
    this.destroyed.add(id);
    this.watch.gone(id);
    this.note(`${id} never comes back`);
  }

  /** Replaces a permanently lost machine with a fresh one. Also marks it as replaced in the inventory, as the operator would. */
  replace(id: HostId): void {
    this.reinstall(id).hasOtherHostKey = false;
    const { inventory } = this.vault;
    // There is no inventory yet while the cluster is being created.
    const hosts = inventory?.hosts.map((host) => (host.name === id ? { ...host, replaced: true as const } : host));
    if (inventory !== null && hosts !== undefined) this.vault.inventory = { ...inventory, hosts };
  }

  /** Installs the machine's system anew, with another machine id and another host key. Nobody tells keelson. */
  reinstall(id: HostId): SimMachine {
    this.powerOff(id);
    const old = this.machines.get(id);
    if (old === undefined) throw new Error(`there is no machine ${id}`);
    const made = this.#newMachine({ name: id, address: old.address });
    made.hasOtherHostKey = true;
    // Each id is derived from the one before, so none comes back: the vault may still record any earlier one.
    made.machineId = createHash('md5').update(`${old.machineId} anew`).digest('hex');
    this.machines.set(id, made);
    this.watch.gone(id);
    this.kube.machineGone(id);
    this.etcd.settle();
    this.note(`${id} is another machine now`);
    return made;
  }

  /** Lets the kernel remount the machine's disk read-only, or repairs the disk. etcd exits at its next write. */
  setReadOnly(id: HostId, readOnly: boolean): void {
    const machine = this.machines.get(id);
    if (machine === undefined) return;
    machine.readOnly = readOnly;
    if (readOnly) this.etcd.machineDown(id);
    this.note(`the disk of ${id} is ${readOnly ? 'read-only' : 'writable'}`);
    this.etcd.settle();
  }

  /** Cuts the machine's power without warning. If `backAfterMs` is given, the machine boots again after that time. */
  powerOff(id: HostId, backAfterMs?: number): void {
    const machine = this.machines.get(id);
    if (machine === undefined || !machine.up) return;
    machine.up = false;
    machine.transients = [];
    machine.founding = null;
    machine.boots += 1;
    this.etcd.machineDown(id);
    this.etcd.settle();
    this.note(`${id} loses power`);
    if (backAfterMs !== undefined) void this.clock.sleep(backAfterMs).then(() => this.powerOn(id));
  }

  powerOn(id: HostId): void {
    const machine = this.machines.get(id);
    if (machine === undefined || machine.up || this.destroyed.has(id)) return;
    if (fstabLineOf(machine) > 0) mountDisk(machine);
    boot(machine, this.clock.wallMs());
    this.#heldUntil.delete(id);
    this.note(`${id} is up`);
    this.etcd.settle();
  }

  /** Reboots a machine after a delay of 1 to 4 seconds. The stop of its etcd member is attributed to the run that requested the reboot. */
  reboot(machine: SimMachine): void {
    if (machine.reboots) return;
    machine.reboots = true;
    const { actor } = this.etcd;
    this.note(`${machine.id} is told to reboot`);
    this.later(machine, 1_000 + this.rng.below(3_000), () => {
      this.etcd.endFor(machine, actor);
      this.powerOff(machine.id, 15_000 + this.rng.below(30_000));
    });
  }

  /** Kills a running kubeadm on the machine, as the kernel's OOM killer would. */
  killKubeadm(id: HostId): void {
    for (const transient of this.machines.get(id)?.transients ?? []) {
      if (transient.builder !== 'kubeadm' || transient.state === 'ended') continue;
      transient.state = 'ended';
      transient.result = { exitCode: 137, stdout: '', stderr: 'Killed' };
      this.note(`kubeadm on ${id} is killed`);
    }
  }

  /** Calls `happens` the next time that kubeadm on the machine reaches the checkpoint `place`. */
  whenKubeadm(id: HostId, place: KubeadmPlace, happens: () => void): void {
    this.#inKubeadm.set(id, { place, happens });
  }

  /** Kills all running keelson processes. */
  killOperators(): void {
    this.note('keelson is killed');
    this.#processes.kill();
  }

  /** Deletes a file or directory on a machine. */
  wipe(id: HostId, path: string): void {
    this.machines.get(id)?.remove(path);
    this.note(`${path} on ${id} is gone`);
    this.etcd.settle();
  }

  /** Unmounts etcd's data directory, or the kubelet's directory on a machine without a member. The process that uses it ends. A boot mounts it again. */
  unmount(id: HostId): void {
    const machine = this.machines.get(id);
    if (machine === undefined || machine.unmounted !== null) return;
    const { topology, dataDir } = this.options.config.spec.etcd;
    const roles: readonly string[] = rolesIn(this.options.config).get(id) ?? [];
    const isMember = roles.includes(topology === 'stacked' ? 'control-plane' : 'etcd') || this.etcd.data(id);
    const path = isMember ? dataDir : KUBELET_DIRECTORY;
    unmountDisk(machine, path, this.clock.wallMs() / 1000);
    this.note(`${path} on ${id} is unmounted`);
    this.#restartUser(machine, path);
  }

  /** Mounts the disk again, and restarts the process that uses it. */
  mount(id: HostId): void {
    const machine = this.machines.get(id);
    const path = machine?.unmounted ?? null;
    if (machine === undefined || path === null) return;
    mountDisk(machine);
    this.note(`${path} on ${id} is mounted`);
    this.#restartUser(machine, path);
  }

  isUnmounted(id: HostId): boolean {
    return (this.machines.get(id)?.unmounted ?? null) !== null;
  }

  #restartUser(machine: SimMachine, path: string): void {
    if (path !== KUBELET_DIRECTORY) this.etcd.machineDown(machine.id);
    else if (machine.up && unitOf(machine, 'kubelet.service').state !== 'inactive')
      control(machine, 'restart', 'kubelet.service', this.clock.wallMs());
    this.etcd.settle();
  }

  /** Whether the machine is up and reachable from the operator's computer. */
  answers(id: HostId): boolean {
    return this.machines.get(id)?.up === true && this.links.fromOperator(id);
  }

  cutOff(id: HostId, from: Away): void {
    this.links.cutOff(id, from);
    this.note(`${id} is cut off from ${from}`);
    this.etcd.settle();
  }

  /** Cuts the network link between two machines. Both can still reach all other machines. */
  part(one: HostId, other: HostId): void {
    this.links.part(one, other);
    this.note(`${one} and ${other} do not reach each other`);
    this.etcd.settle();
  }

  heal(id: HostId): void {
    if (this.links.heal(id)) this.note(`${id} is reached again`);
  }

  /** Delays every reply of the machine by a random time of up to `ms`. */
  slow(id: HostId, ms: number): void {
    this.links.slow(id, ms);
    this.note(`${id} answers slowly`);
  }

  /** Starts simulated etcd clients. After the handover they write at regular intervals, each time through a random member. */
  startClients(): void {
    if (this.#clientRuns) return;
    this.#clientRuns = true;
    void this.#writeAsClients();
  }

  stopClients(): void {
    this.#clientRuns = false;
  }

  /** Repairs all network links, powers on all machines, and waits until the commands that killed runs have left behind are finished. */
  async rest(): Promise<void> {
    for (const id of this.machines.keys()) this.heal(id);
    await this.clock.advance(25_000);
    for (const id of this.machines.keys()) this.powerOn(id);
    await this.clock.advance(15_000);
  }

  /** Checks the invariants that must hold at every moment. Returns all violations found so far. */
  check(): readonly string[] {
    for (const found of checkState(this)) this.violate(...found);
    return this.violations;
  }

  /** Returns a digest of the cluster's state. It changes when any file, inode, modification time, process or Kubernetes object changes. */
  fingerprint(): string {
    const hash = createHash('sha256');
    for (const machine of this.machines.values()) {
      for (const [path, file] of machine.files)
        hash.update(`${path} ${file.mode} ${file.owner} ${file.inode} ${file.mtime}\n`);
      for (const [name, unit] of machine.units) hash.update(`${name} ${unit.pid} ${unit.enabled}\n`);
      hash.update(`etcd ${this.etcd.process(machine.id)?.pid ?? 0}\n`);
    }
    hash.update(this.kube.revision());
    return hash.digest('hex');
  }

  /** Returns a recording of the cluster, for tests with later versions of keelson. No operation may be in progress. */
  recorded(): RecordedCluster {
    return {
      at: this.clock.now().toISOString(),
      machines: recordMachines(this.machines),
      etcd: this.etcd.recorded(),
      kubernetes: this.kube.recorded(),
    };
  }

  /** Whether a certificate and a private key were generated as a pair. */
  belongTogether(certificate: string | undefined, key: string | undefined): boolean {
    return certificate !== undefined && key !== undefined && this.pairs.get(certificate) === key;
  }

  #newMachines(): SimMachine[] {
    return this.options.config.spec.hosts.map((host) => this.#newMachine(host));
  }

  #newMachine({ name, address }: { name: string; address: string }): SimMachine {
    const { config, software } = this.options;
    const machine = new SimMachine(hostId(name), address, createHash('md5').update(name).digest('hex'));
    installSoftware(machine, software, config.spec.kubernetesVersion, Date.parse(START));
    return machine;
  }

  #adopt(from: SimCluster): void {
    this.vault = { ...from.vault };
    this.backups.push(...from.backups);
    for (const [text, version] of from.versions) this.versions.set(text, version);
    this.handedOver = from.handedOver;
    for (const id of from.madeByHand) this.madeByHand.add(id);
    this.identifiers.adopt(from.identifiers);
    this.#processes.adopt(from.#processes);
    this.#writes = from.#writes;
    for (const [certificate, key] of from.pairs) this.pairs.set(certificate, key);
    this.watch.adopt(from.watch);
    this.etcd.adopt(from.etcd);
    this.kube.adopt(from.kube);
  }

  #restore({ machines, etcd, kubernetes }: RecordedCluster): void {
    restoreMachines(this.machines, machines);
    for (const { files, holder } of this.machines.values()) {
      for (const [path, { content }] of files) {
        const key = path.endsWith('.crt') ? files.get(path.replace(/crt$/, 'key')) : undefined;
        if (key !== undefined) this.pairs.set(content, key.content);
      }
      this.#processes.continueAfter(holder?.pid ?? 0);
    }
    this.etcd.restore(etcd);
    this.kube.restore(kubernetes);
  }

  #gate({ cuts = [], onCall }: ProcessOptions): Gate {
    return gate({
      clock: this.clock,
      rng: this.rng,
      cuts,
      ...(onCall === undefined ? {} : { onCall }),
      delayMs: (host) => this.links.delayMs(host),
      postpone: (host, ms, holding, effect) => this.#postpone(host, ms, holding, effect),
      hostGone: (host) => this.powerOff(host, 3_000 + this.rng.below(90_000)),
      trace: (line) => this.note(line),
    });
  }

  #postpone(host: HostId, ms: number, holding: boolean, effect: () => void): void {
    const machine = this.machines.get(host);
    if (machine === undefined) return;
    if (holding) this.#heldUntil.set(host, this.clock.monotonicMs() + ms);
    // The machine's fencing check may refuse this late write, and nobody waits for the error.
    this.later(machine, ms, () => quietly(effect));
  }

  /** Runs `effect` after `ms`, unless the machine loses power in the meantime. */
  later(machine: SimMachine, ms: number, effect: () => void): void {
    const { boots } = machine;
    void this.clock.sleep(ms).then(() => {
      if (machine.up && machine.boots === boots) effect();
    });
  }

  /** Returns the milliseconds until the machine's lock file is released. */
  heldMs({ id }: SimMachine): number {
    return Math.max(0, (this.#heldUntil.get(id) ?? 0) - this.clock.monotonicMs());
  }

  kubeadmMoved({ id, kubeadmAt }: SimMachine): void {
    const due = this.#inKubeadm.get(id);
    if (due?.place !== kubeadmAt || due === undefined) return;
    this.#inKubeadm.delete(id);
    this.note(`kubeadm on ${id} has come to ${kubeadmAt}`);
    due.happens();
  }

  /** Runs an operation on the vault, and keeps a copy of the vault if it has changed. */
  withBackup<T>(effect: () => T): T {
    const before = { ...this.vault };
    const result = effect();
    const records = ['identity', 'ca', 'rotation', 'keyRotation', 'inventory', 'joining'] as const;
    if (records.some((name) => this.vault[name] !== before[name])) this.backups.push({ ...this.vault });
    return result;
  }

  #isHandedOver(): boolean {
    if (this.vault.identity?.etcd.phase === 'handed-over') this.handedOver = true;
    return this.handedOver;
  }

  async #writeAsClients(): Promise<void> {
    const ids = [...this.machines.keys()];
    while (this.#clientRuns) {
      await this.clock.sleep(CLIENT_EVERY_MS);
      // Kubelets and controllers also keep working in the background.
      this.kube.settle();
      const through = ids[this.rng.below(ids.length)];
      if (!this.#isHandedOver() || through === undefined) continue;
      this.#writes += 1;
      this.etcd.clientPut(through, `user/${this.#writes % 50}`, String(this.#writes));
    }
  }

  connected(a: HostId, b: HostId): boolean {
    const [one, other] = [this.machines.get(a), this.machines.get(b)];
    return one?.up === true && other?.up === true && this.links.betweenPeers(a, b);
  }
}
