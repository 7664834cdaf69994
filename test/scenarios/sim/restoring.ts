import { createHash } from 'node:crypto';
import type { Ports } from '../../../src/engine/types.ts';
import { clientEndpoint } from '../../../src/facts/etcd.ts';
import type { HostId } from '../../../src/model/ids.ts';
import { latestMember } from '../../../src/operations/backup/from-member.ts';
import { isGone, planRebirth } from '../../../src/operations/backup/rebuild-cluster.ts';
import { withRoom } from '../../../src/operations/backup/room.ts';
import { makePlan, refused, runPlan, type Subject } from '../../../src/operations/run.ts';
import { type Policy, standardPolicy } from '../../../src/plan/policy.ts';
import type { BackupToRestore } from '../../../src/plan/types.ts';
import type { RestoreIntent } from '../../../src/plan/workflows/restore.ts';
import type { EtcdEndpoint } from '../../../src/ports/etcd-admin.ts';
import { survivorEndpoint } from '../../../src/steps/etcd/survivor.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import type { SimProcess } from '../../../src/testing/sim/process.ts';
import { type Applied, apply, ended } from './apply.ts';
import { policy, type Shape, subjectOf } from './world.ts';

const never = new AbortController().signal;

/** A backup, and what it must bring back. */
interface Saved {
  backup: BackupToRestore;
  /** Keys that etcd had acknowledged when the backup began. */
  keys: readonly string[];
}

/**
 * Saves what etcd holds, as `keelson backup` does, but to no file: a real one would take real time, and a seed would no longer decide everything. The simulated
 * machines know a snapshot by its checksum.
 */
async function save(sim: SimCluster, process: SimProcess, shape: Shape): Promise<Saved | null> {
  const at = sim.clock.now().toISOString();
  const wanted = [...sim.machines.keys()].map((host) => ({ host, key: `at ${at} through ${host}` }));
  const keys = wanted.flatMap(({ host, key }) => (sim.etcd.clientPut(host, key, 'there') ? [key] : []));
  const backup = await sim.clock.drive(snapshotOf(sim, process, subjectOf(shape), at));
  process.exit();
  sim.note(backup === null ? 'nobody gives a backup' : `backup ${backup.file}, with ${keys.length} keys`);
  return backup === null ? null : { backup, keys };
}

async function snapshotOf(
  sim: SimCluster,
  { ports }: SimProcess,
  subject: Subject,
  createdAt: string,
): Promise<BackupToRestore | null> {
  const { view } = await makePlan(subject, ports, { kind: 'apply' }, never, policy);
  const [first, ...others] = view.desired.members.filter(({ host }) => sim.etcd.serving().includes(host));
  const { identity } = sim.vault;
  if (first === undefined || identity === null) return null;
  return readFrom(ports, subject, clientEndpoint(view.desired, sim.rng.pick([first, ...others])), {
    clusterUid: identity.clusterUid,
    createdAt,
  });
}

async function readFrom(
  ports: Ports,
  subject: Subject,
  endpoint: EtcdEndpoint,
  made: Pick<BackupToRestore, 'clusterUid' | 'createdAt' | 'member'>,
): Promise<BackupToRestore | null> {
  const read = await ports.etcd.get(endpoint, 'keelson/cluster', never, { linearizable: made.member === undefined });
  const snapshot = await ports.etcd.snapshot(endpoint, never);
  if (read.is === 'failed' || snapshot.is === 'failed') return null;
  const hash = createHash('sha256');
  for await (const piece of snapshot.value.content) hash.update(piece);
  return {
    file: `/${made.createdAt}.backup`,
    sha256: hash.digest('hex'),
    bytes: snapshot.value.sizeBytes,
    cluster: subject.config.metadata.name,
    ...made,
    revision: read.value.revision,
    etcdVersion: '3.6.8',
  };
}

/** Plans, approves and runs a restore, as the command does, without the apply that follows. */
export function restoreWith(
  process: SimProcess,
  subject: Subject,
  intent: RestoreIntent,
  own: Policy = standardPolicy,
): Promise<Applied> {
  const { ports } = process;
  return ended(process, async () => {
    const made = await makePlan(subject, ports, intent, never, own);
    const { result, view } = await withRoom(made, intent.backup.bytes, { ports }, never);
    if (isGone(view)) {
      const { plan, begin } = await planRebirth({ subject, ports }, { view, intent }, never);
      if (!plan.result.ok) throw refused(plan.result.refusals);
      await begin();
      return {};
    }
    if (!result.ok) throw refused(result.refusals);
    const run = { intent, approved: result.plan, seen: view, emit: () => {}, note: () => {} };
    return runPlan(subject, ports, process, { ...run, signals: { cancel: never, stop: never } }, own);
  });
}

/** The words with which an operator tells `keelson restore` which backup to take. */
export const backupFiles = ['latest', 'the-first.backup', '--undo'] as const;
export type BackupFile = (typeof backupFiles)[number];

/** The backups of one simulated cluster, and what becomes of it when they are restored. */
export class Restores {
  readonly #sim: SimCluster;
  /** All backups, the newest first. */
  readonly #all: Saved[] = [];
  /** The backup that the next restore takes. */
  #saved: Saved | null = null;
  /** What etcd had before the last restore of data that was in use. */
  #wayBack: Saved | null = null;
  /** `begun`: a restore was cut off, and the same command has to run again. */
  #is: 'none' | 'begun' | 'done' = 'none';

  constructor(sim: SimCluster) {
    this.#sim = sim;
  }

  get hasBackup(): boolean {
    return this.#saved !== null;
  }

  get begun(): boolean {
    return this.#is === 'begun';
  }

  /** Makes a backup. While no member can give one, the last one stays. */
  async save(process: SimProcess, shape: Shape): Promise<void> {
    const saved = await save(this.#sim, process, shape);
    if (saved === null) return;
    this.#all.unshift(saved);
    this.#saved = saved;
    this.#is = 'none';
  }

  /** Saves what etcd has, as `keelson restore` does before it begins. */
  async saveBefore(process: SimProcess, shape: Shape): Promise<void> {
    if (this.#sim.vault.identity?.etcd.restoredOn !== undefined) return;
    this.#wayBack = (await save(this.#sim, process, shape)) ?? this.#wayBack;
  }

  has(file: BackupFile): boolean {
    return this.#find(file) !== null;
  }

  /** Names the backup that the next restores take. */
  choose(file: BackupFile): void {
    this.#saved = this.#find(file) ?? this.#saved;
    if (this.#is === 'done') this.#is = 'none';
  }

  #find(file: BackupFile): Saved | null {
    return file === '--undo' ? this.#wayBack : ((file === 'latest' ? this.#all[0] : this.#all.at(-1)) ?? null);
  }

  /** Saves what the member with the latest log has, although etcd has no quorum, as `keelson restore --from-member` does first. */
  async saveFromMember(start: () => SimProcess, shape: Shape, own: Policy): Promise<Applied> {
    const { etcd, machines, clock } = this.#sim;
    const destroyed = [...this.#sim.destroyed];
    const keys = [...machines.values()].flatMap(({ id }) => {
      const data = this.#sim.answers(id) ? etcd.data(id) : undefined;
      return data === undefined ? [] : etcd.raft.acknowledgedIn(data).map(({ key }) => key);
    });
    const look = (work: 'begin' | 'end'): Promise<Applied> =>
      apply(start(), shape, { policy: own, intent: { kind: 'survivors', work, destroyed } });
    const begun = await look('begin');
    if (begun.is === 'failed' || begun.is === 'died') return begun;
    const { ports, exit } = start();
    const { view } = await makePlan(subjectOf(shape), ports, { kind: 'apply' }, never, own);
    const best = await latestMember(ports, view, never);
    const { identity } = this.#sim.vault;
    const made = { clusterUid: identity?.clusterUid ?? '', createdAt: clock.now().toISOString() };
    const backup =
      best === undefined
        ? null
        : await readFrom(ports, subjectOf(shape), survivorEndpoint(best.host), { ...made, member: best.host });
    exit();
    const last = await look('end');
    if (backup !== null)
      this.#saved = { backup, keys: [...new Set(keys)].filter((key) => !/^(?: |keelson)/.test(key)) };
    return last;
  }

  /** `keelson restore` with the last backup, and `--destroyed` for these machines. */
  async run(process: SimProcess, shape: Shape, own: Policy, destroyed: readonly HostId[] = []): Promise<Applied> {
    if (this.#saved === null) throw new Error('there is no backup');
    const [was, wasEnding, runs] = [this.#is, this.#sim.ending, this.#sim.journals.size];
    // A restore ends all members. Until it is done there is no quorum to keep.
    this.#sim.ending = true;
    this.#is = 'begun';
    const word = String(this.#sim.clock.now().getTime());
    const intent = { kind: 'restore', backup: this.#saved.backup, destroyed, word } as const;
    const applied = await restoreWith(process, subjectOf(shape), intent, own);
    // A cluster that is made anew is nobody's until apply has ended.
    if (applied.is === 'done') [this.#is, this.#sim.ending] = ['done', this.#sim.vault.identity?.seed !== undefined];
    // One that is refused has changed nothing.
    else if (this.#sim.journals.size === runs) [this.#is, this.#sim.ending] = [was, wasEnding];
    return applied;
  }

  /** Says that keelson has found a restore that was cut off. */
  goOn(): void {
    this.#is = 'begun';
  }

  /** Says that the cluster has its former data again, or works with what a restore has brought. */
  over(): void {
    if (this.#is === 'begun') this.#is = 'none';
    this.#sim.ending = false;
  }

  /** Checks that every member has what was acknowledged before the backup. */
  check(): void {
    if (this.#saved === null || this.#is !== 'done') return;
    const { etcd } = this.#sim;
    for (const host of etcd.serving()) {
      const found = new Set(etcd.data(host)?.log.map(({ key }) => key));
      const lost = this.#saved.keys.filter((key) => !found.has(key));
      if (lost.length > 0)
        this.#sim.violate('no-write-lost', `the restore has not brought ${lost.join(', ')} to ${host}`);
    }
  }
}
