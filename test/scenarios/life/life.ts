import { type HostId, hostId } from '../../../src/model/ids.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import type { VaultStore } from '../../../src/testing/sim/vault.ts';
import { adoptedAs } from '../adoption/adopted-as.ts';
import { become } from '../sim/changing.ts';
import { fresh, type Mutation, type Process, started } from '../sim/commands.ts';
import { runningCluster } from '../sim/founded.ts';
import { MemberWatch } from '../sim/member-watch.ts';
import { Restores } from '../sim/restoring.ts';
import type { Opened } from '../sim/target.ts';
import { fetchNewest, share } from '../sim/vault-commands.ts';
import { newCluster, type Shape, shapeText, subjectOf } from '../sim/world.ts';
import { type Checkout, Desks, type Takeover } from './desks.ts';
import { allListed, membersOf } from './edits.ts';
import type { LifeEvent } from './events.ts';
import { Timers } from './timers.ts';
import { UseWatch } from './use-watch.ts';
import { overloaded } from './workloads.ts';

/** What nobody can do without in a copy of the vault. */
export const records = [
  'identity',
  'ca',
  'clusterKeys',
  'rotation',
  'keyRotation',
  'encryption',
  'inventory',
  'joining',
  'told',
] as const;

/** What a life begins with. */
export interface Born {
  seed: number;
  shape: Shape;
  /** Whether the machines are bare. */
  isNew?: boolean;
  /** Whether plain kubeadm has made the cluster, and keelson has adopted it. */
  isAdopted?: boolean;
}

/** A cluster, and what its operators have. */
export class Life {
  readonly sim: SimCluster;
  readonly restores: Restores;
  readonly watch: MemberWatch;
  readonly use: UseWatch;
  readonly timers: Timers;
  readonly mutation: Mutation;
  /** The events so far, with the present one. */
  readonly events: LifeEvent[] = [];
  /** cluster.yaml as it is. */
  shape: Shape;
  /** cluster.yaml as it was when `apply` came to its end the last time. */
  applied: Shape;
  /** Whether the cluster has data of a backup. */
  hasRestored = false;
  /** When the machines were told to make backups, in simulated milliseconds. null while they make none, or after a restore. */
  backsUpSince: number | null = null;
  /** The machines that the operator knew who began to take the whole cluster away. null until somebody does. */
  knownAtReset: readonly HostId[] | null = null;
  /** The simulated time until which the API servers list no pods. */
  overloadedUntil = 0;
  /** The cluster.yaml that somebody has applied last, and the directory that somebody has written last. */
  newest: Checkout;
  /** The number that the operator gives with `--revert`. */
  revert: number | undefined;
  /** The vault before each command that has changed it. */
  readonly formerVaults: VaultStore[] = [];
  /** The Kubernetes CAs of which the machines have learned that they are stolen. */
  readonly stolenCas = new Set<string>();
  readonly #desks: Desks;
  #edition = 0;
  /** The vault as a fetch has left it during the present event. */
  #fetched: VaultStore | undefined;

  private constructor(sim: SimCluster, shape: Shape, mutation: Mutation) {
    this.sim = sim;
    this.shape = shape;
    this.applied = shape;
    const isOverloaded = (): boolean => sim.clock.monotonicMs() < this.overloadedUntil;
    const { ports: changed = (same) => same } = mutation;
    this.mutation = {
      ...mutation,
      ports: (ports) => changed({ ...ports, kube: overloaded(ports.kube, isOverloaded) }, sim),
      open: () => this.#open(),
    };
    this.use = new UseWatch(sim);
    this.restores = new Restores(sim);
    this.watch = new MemberWatch(sim);
    this.timers = new Timers(sim, mutation);
    this.newest = this.checkout;
    this.#desks = new Desks(this.newest);
  }

  static async begin({ shape, seed, isNew, isAdopted }: Born, mutation: Mutation): Promise<Life> {
    const running = () => (isAdopted === true ? adoptedAs(shape, seed) : runningCluster(shape, seed, mutation.policy));
    const sim = isNew === true ? newCluster(shape, seed) : await running();
    sim.startClients();
    return new Life(sim, shape, mutation);
  }

  async #open(): Promise<Opened> {
    const { sim, revert } = this;
    const before = sim.vault;
    const fetched = await fetchNewest(sim, () => fresh(sim, sim.desk, this.mutation));
    if (sim.vault !== before) {
      this.watch.seeVaultGo();
      this.#fetched = { ...sim.vault };
    }
    return { ...fetched, ...(revert !== undefined && { meant: { revert } }) };
  }

  /** Starts a command at the present desk, with the newest vault that it can fetch. */
  start(): Promise<Process> {
    return this.sim.clock.drive(started(this.sim, this.mutation));
  }

  /** Puts a bare machine in the place of another, and runs `keelson hosts trust --replace`. */
  async replace(host: HostId): Promise<void> {
    const { sim, shape } = this;
    sim.powerOff(host);
    (await this.start()).exit();
    sim.replace(host);
    sim.destroyed.delete(host);
    await sim.clock.drive(share(sim, fresh(sim, sim.desk, this.mutation), subjectOf(shape), 'hosts trust'));
  }

  /** Saves another cluster.yaml. */
  write(shape: Shape): void {
    this.shape = shape;
    become(this.sim, shape);
    this.sim.note(`cluster.yaml is ${shapeText(shape)} ${shape.version ?? ''} ${(shape.changed ?? []).join(', ')}`);
  }

  /** Says that `apply` has written the inventory. The backup timers come after it, so only a run that `isDone` is sure to have set them. */
  applies({ isDone = true } = {}): void {
    // Machines that are to leave may wait for a second plan.
    const waits = this.sim.vault.inventory?.hosts.some(({ name }) => !this.sim.lists(name)) === true;
    // The records of backups leave with their machines, and the first backup that apply starts on new ones is not simulated.
    if (!membersOf(this.applied).some((host) => membersOf(this.shape).includes(host))) this.backsUpSince = null;
    if (!waits) this.applied = this.shape;
    this.restores.over();
    const backsUp = subjectOf(this.shape).config.spec.backup !== undefined && (isDone || this.timers.makeBackups);
    this.backsUpSince = backsUp ? (this.backsUpSince ?? this.sim.clock.monotonicMs()) : null;
  }

  /** Whether the whole cluster is being taken away. */
  get isOver(): boolean {
    return this.knownAtReset !== null;
  }

  /** What the operator has who works now. */
  get checkout(): Checkout {
    return { shape: this.shape, applied: this.applied, vault: { ...this.sim.vault }, edition: this.#edition };
  }

  /** Whether somebody else has applied a cluster.yaml that this operator has not seen. */
  get hasOldFile(): boolean {
    return this.#edition < this.newest.edition;
  }

  /** Whether the present event has written this record. A fetch does not count. */
  hasWritten(name: (typeof records)[number], atStart: VaultStore): boolean {
    return this.sim.vault[name] !== (this.#fetched ?? atStart)[name];
  }

  /** Says that a command has ended. If it has written to the vault, this directory is the newest. So is cluster.yaml if a run has applied it. */
  compare(atStart: VaultStore): void {
    const { vault } = this.sim;
    const before = this.#fetched ?? atStart;
    this.#fetched = undefined;
    if (this.isOver) return;
    const hasChanged = records.some((name) => vault[name] !== before[name]);
    if (hasChanged) this.formerVaults.push(before);
    if (vault.applies?.fields !== before.applies?.fields) {
      this.#edition = this.newest.edition + 1;
      this.newest = this.checkout;
    } else if (hasChanged || vault.version !== before.version) this.newest = { ...this.newest, vault: { ...vault } };
  }

  /** Lets the operator at another computer go on. */
  changeDesk(to: string, takes: Takeover): void {
    this.sim.desk = to;
    this.take(this.#desks.change(to, this.checkout, takes));
  }

  /** Works with another checkout from now on. */
  take({ shape, applied, vault, edition }: Checkout): void {
    this.watch.seeVaultGo();
    this.#edition = edition;
    this.#fetched = { ...vault };
    this.revert = undefined;
    this.sim.vault = { ...vault };
    this.applied = applied;
    this.write(shape);
  }

  /** The machines that cluster.yaml lists, and that are permanently lost. */
  get dead(): string[] {
    return allListed(this.shape).filter((name) => this.sim.destroyed.has(hostId(name)));
  }
}
