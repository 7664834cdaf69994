import { paths } from '../../../src/desired/paths.ts';
import { type HostId, hostId } from '../../../src/model/ids.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { recordedIn, type VaultStore } from '../../../src/testing/sim/vault.ts';
import { adoptedAs } from '../adoption/adopted-as.ts';
import { become } from '../sim/changing.ts';
import type { Mutation } from '../sim/commands.ts';
import { runningCluster } from '../sim/founded.ts';
import { MemberWatch } from '../sim/member-watch.ts';
import { Restores } from '../sim/restoring.ts';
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
  /** The checkout with which somebody has last changed the cluster. */
  newest: Checkout;
  /** The machines that were unknown to an old checkout with which somebody has changed the cluster, or that only such a checkout has joined again. */
  readonly overlooked = new Set<HostId>();
  /** The vault before each command that has changed it. */
  readonly formerVaults: VaultStore[] = [];
  /** The Kubernetes CAs of which the machines have learned that they are stolen. */
  readonly stolenCas = new Set<string>();
  /** Whether somebody has taken another checkout after such a theft. */
  overlookedTheft = false;
  readonly #desks: Desks;
  /** The machines that had keelson's record when the operator took the present checkout. null for the first checkout. */
  #claimedAtTake: readonly HostId[] | null = null;

  private constructor(sim: SimCluster, shape: Shape, mutation: Mutation) {
    this.sim = sim;
    this.shape = shape;
    this.applied = shape;
    const isOverloaded = (): boolean => sim.clock.monotonicMs() < this.overloadedUntil;
    const { ports: changed = (same) => same } = mutation;
    this.mutation = {
      ...mutation,
      ports: (ports) => changed({ ...ports, kube: overloaded(ports.kube, isOverloaded) }, sim),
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
    return { shape: this.shape, applied: this.applied, vault: { ...this.sim.vault } };
  }

  /** Says that a command has ended. If it has changed the vault, this checkout is the newest. */
  compare(before: VaultStore): void {
    const { vault } = this.sim;
    const changed = records.filter((name) => vault[name] !== before[name]);
    const wasOld = records.some((name) => before[name] !== this.newest.vault[name]);
    // `hosts trust --replace` asks no machine, so it does not make an old vault the right one.
    const isMarkOnly = changed.join() === 'inventory' && vault.inventory?.appliedAt === before.inventory?.appliedAt;
    if (this.isOver || changed.length === 0 || (wasOld && isMarkOnly)) return;
    this.formerVaults.push(before);
    for (const { name } of recordedIn(this.newest.vault))
      if (!recordedIn(before).some((host) => host.name === name)) this.overlooked.add(name);
    const { told, inventory } = this.newest.vault;
    this.newest = this.checkout;
    // git merges two copies in which interrupted runs have written different files.
    if (vault.told === null && vault.inventory === inventory && before.told === null) this.newest.vault.told = told;
  }

  /** Lets the operator at another computer go on. */
  changeDesk(to: string, takes: Takeover): void {
    this.sim.desk = to;
    this.overlookedTheft ||= this.stolenCas.size > 0;
    this.take(this.#desks.change(to, this.checkout, takes));
  }

  /** Works with another checkout from now on. */
  take({ shape, applied, vault }: Checkout): void {
    this.watch.seeVaultGo();
    // An old checkout may join a machine again that has left. That changes no vault, so the newest one cannot know of it.
    const claimed = [...this.sim.machines.values()].flatMap(({ id, files }) => (files.has(paths.record) ? id : []));
    for (const id of claimed.filter((one) => this.#claimedAtTake?.includes(one) === false))
      if (!recordedIn(this.newest.vault).some(({ name }) => name === id)) this.overlooked.add(id);
    this.#claimedAtTake = claimed;
    this.sim.vault = { ...vault };
    this.applied = applied;
    this.write(shape);
  }

  /** The machines that cluster.yaml lists, and that are permanently lost. */
  get dead(): string[] {
    return allListed(this.shape).filter((name) => this.sim.destroyed.has(hostId(name)));
  }
}
