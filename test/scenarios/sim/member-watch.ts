import type { HostId } from '../../../src/model/ids.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import type { SimMember } from '../../../src/testing/sim/raft.ts';
import { recordedIn } from '../../../src/testing/sim/vault.ts';

const LOOK_MS = 500;
/** The age from which everybody knows that a member is away. */
const MISSING_MS = 10_000;

/**
 * Looks at the members of etcd as long as the simulation's time passes. What it finds wrong lasts only for a while: at the end there is one cluster again, with
 * the right number of members.
 */
export class MemberWatch {
  readonly #sim: SimCluster;
  /** The etcd clusters that the vault has named. All but the last one were replaced by a restore. */
  readonly #named = new Set<string>();
  readonly #lastServed = new Map<string, number>();
  #members: readonly SimMember[] = [];
  #recorded: readonly HostId[] = [];
  readonly #forgotten = new Set<HostId>();
  /** The number of runs so far, and the machines that were out of reach when the last one began. */
  #lastRun: { count: number; away: readonly HostId[] } = { count: 0, away: [] };
  /** The machines that were out of reach when the last command began. keelson does not ask them again, however long it takes until its run. */
  #awayAtCommand: readonly HostId[] = [];
  #watches = false;

  constructor(sim: SimCluster) {
    this.#sim = sim;
    this.begin();
  }

  /** Says that another copy of the vault is about to be used, which may know other machines and an earlier etcd cluster. */
  seeVaultGo(): void {
    this.#seeCluster();
    this.#recorded = [];
  }

  /** Says that a command is about to begin. */
  seeCommand(): void {
    this.#seeCluster();
    this.seeForgotten();
    this.#awayAtCommand = [...this.#sim.machines.keys()].filter((id) => !this.#sim.answers(id));
  }

  hasForgotten(id: HostId): boolean {
    return this.#forgotten.has(id);
  }

  begin(): void {
    this.#watches = true;
    void this.#watch();
  }

  end(): void {
    this.#watches = false;
  }

  /**
   * Brings back the machines that were away when they left the cluster. keelson has taken them for dead, and cleared nothing there. Whatever they do with what
   * they have, it may not matter to the cluster.
   */
  bringBackForgotten(): void {
    this.seeForgotten();
    for (const id of this.#forgotten) {
      this.#sim.powerOn(id);
      this.#sim.destroyed.add(id);
    }
  }

  async #watch(): Promise<void> {
    while (this.#watches) {
      this.#checkOneServes();
      this.#checkGrowth();
      this.seeForgotten();
      await this.#sim.clock.sleep(LOOK_MS);
    }
  }

  /** Notes the etcd cluster that the vault names. One that went unseen between two looks would later count as the newest. */
  #seeCluster(): void {
    const { clusterId } = this.#sim.vault.identity?.etcd ?? {};
    if (clusterId !== undefined) this.#named.add(clusterId);
  }

  /** Only one cluster may serve, and never one that a restore has replaced. API servers answer with what their etcd serves: this holds for them, too. */
  #checkOneServes(): void {
    const { etcd } = this.#sim;
    this.#seeCluster();
    // An older copy of the vault may have taken its place since.
    const now = [...this.#named].at(-1);
    const serving = new Map(etcd.serving().map((host) => [etcd.data(host)?.clusterId ?? '', host]));
    if (serving.size > 1)
      this.#sim.violate(
        'one-founding',
        `${[...serving.values()].join(' and ')} serve as members of different clusters`,
      );
    for (const [id, host] of serving)
      if (id !== now && this.#named.has(id))
        this.#sim.violate('one-founding', `${host} serves what a restore has replaced`);
  }

  /** No member may be added while another one is missing: the quorum would grow, and the next loss would end it. */
  #checkGrowth(): void {
    const { etcd, clock } = this.#sim;
    const at = clock.monotonicMs();
    const serving = etcd.serving().flatMap((host) => etcd.data(host) ?? []);
    for (const { memberId } of serving) this.#lastServed.set(memberId, at);
    const [members = this.#members] = serving.map((data) => data.members).toSorted((a, b) => b.length - a.length);
    const added = members.find(({ id }) => !this.#members.some((known) => known.id === id));
    const missing = this.#members.find(
      ({ id }) => members.some((member) => member.id === id) && at - (this.#lastServed.get(id) ?? at) > MISSING_MS,
    );
    if (this.#members.length > 0 && added !== undefined && missing !== undefined)
      this.#sim.violate('quorum-kept', `etcd gets the member ${added.peerUrl} while ${missing.name} is missing`);
    this.#members = members;
  }

  /** Looks for machines that were out of reach when they left the cluster, or when the run began that took them for dead. */
  seeForgotten(): void {
    const { vault, machines, journals } = this.#sim;
    const away = [...machines.keys()].filter((id) => !this.#sim.answers(id));
    if (journals.size !== this.#lastRun.count) this.#lastRun = { count: journals.size, away };
    const recorded = recordedIn(vault).map(({ name }) => name);
    for (const id of this.#recorded)
      if (
        !recorded.includes(id) &&
        !this.#sim.lists(id) &&
        [...away, ...this.#lastRun.away, ...this.#awayAtCommand].includes(id)
      )
        this.#forgotten.add(id);
    this.#recorded = recorded;
  }
}
