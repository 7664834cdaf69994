import { createHash } from 'node:crypto';
import type { Ports } from '../../../src/engine/types.ts';
import { clientEndpoint } from '../../../src/facts/etcd.ts';
import type { View } from '../../../src/facts/types.ts';
import { KeelsonError } from '../../../src/model/errors.ts';
import type { RunEvent } from '../../../src/model/events.ts';
import type { HostId } from '../../../src/model/ids.ts';
import { latestMember, noReadableData } from '../../../src/operations/backup/from-member.ts';
import type { OperationDeps } from '../../../src/operations/deps.ts';
import { restore } from '../../../src/operations/restore/restore.ts';
import { makePlan, type Subject } from '../../../src/operations/run/run.ts';
import type { Policy } from '../../../src/plan/policy.ts';
import type { BackupToRestore } from '../../../src/plan/types.ts';
import type { RestoreIntent } from '../../../src/plan/workflows/restore.ts';
import type { EtcdEndpoint } from '../../../src/ports/etcd-admin.ts';
import { restoredOn } from '../../../src/state/etcd/restored-on.ts';
import { returnedData } from '../../../src/state/etcd/returned-data.ts';
import { backupKeysOf } from '../../../src/state/keys/backup-keys.ts';
import { survivorEndpoint } from '../../../src/steps/etcd/survivor.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import type { SimProcess } from '../../../src/testing/sim/process.ts';
import { type Applied, leaveOutApply, reported } from './apply.ts';
import { contextOf, subjectIn, targetIn } from './target.ts';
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
  const written = writtenNow(sim);
  const saving = makePlan(subjectIn(process, subjectOf(shape)), process.ports, { kind: 'apply' }, never, policy).then(
    ({ view }) => saveFrom(sim, process.ports, view, written),
  );
  const saved = await sim.clock.drive(saving);
  process.exit();
  return saved;
}

/** Writes a key through each member. Returns the time, and the keys that etcd has acknowledged. */
function writtenNow(sim: SimCluster): { at: string; keys: readonly string[] } {
  const at = sim.clock.now().toISOString();
  const wanted = [...sim.machines.keys()].map((host) => ({ host, key: `at ${at} through ${host}` }));
  return { at, keys: wanted.flatMap(({ host, key }) => (sim.etcd.clientPut(host, key, 'there') ? [key] : [])) };
}

async function saveFrom(
  sim: SimCluster,
  ports: Ports,
  view: View,
  { at, keys }: ReturnType<typeof writtenNow>,
): Promise<Saved | null> {
  const [first, ...others] = view.desired.members.filter(({ host }) => sim.etcd.serving().includes(host));
  const { identity } = sim.vault;
  const backup =
    first === undefined || identity === null
      ? null
      : await readFrom(ports, view, clientEndpoint(view.desired, sim.rng.pick([first, ...others])), {
          clusterUid: identity.clusterUid,
          createdAt: at,
        });
  sim.note(backup === null ? 'nobody gives a backup' : `backup ${backup.file}, with ${keys.length} keys`);
  return backup === null ? null : { backup, keys };
}

async function readFrom(
  ports: Ports,
  view: View,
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
    cluster: view.desired.config.metadata.name,
    keys: backupKeysOf(view),
    ...made,
    revision: read.value.revision,
    etcdVersion: '3.6.8',
  };
}

const agreed = { confirm: async () => true, consent: async () => true };

/** Runs `keelson restore --skip-backup` of the intent's backup, without the apply that follows. */
export function restoreWith(
  process: SimProcess,
  subject: Subject,
  intent: RestoreIntent,
  own: Policy = policy,
  cancel = never,
): Promise<Applied> {
  const deps = { policy: own, restoreIntent: async () => intent };
  const target = targetIn(process, subject, deps, { reopen: leaveOutApply });
  const signals = { cancel, stop: never };
  return reported(process, () => restore(target, { ...agreed, signals, file: intent.backup.file, skipBackup: true }));
}

/** The words with which an operator tells `keelson restore` which backup to take. */
export const backupFiles = ['latest', 'the-first.backup', '--undo'] as const;
export type BackupFile = (typeof backupFiles)[number];

interface RestoreFlags {
  /** By default the restore takes the same backup as the one before, or the last one that was made since. It saves nothing first then. */
  file?: BackupFile | '--from-member' | undefined;
  /** Starts the process for the `apply` that follows the restore. By default that apply is left out. */
  reopen?: (() => SimProcess | Promise<SimProcess>) | undefined;
  /** The cluster.yaml, if it is not the shape's. */
  subject?: Subject;
  event?: (event: RunEvent) => void;
}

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

  /** Makes a backup, and returns whether that has worked. While no member can give one, the last one stays. */
  async save(process: SimProcess, shape: Shape): Promise<boolean> {
    const saved = await save(this.#sim, process, shape);
    if (saved === null) return false;
    this.#all.unshift(saved);
    this.#saved = saved;
    this.#is = 'none';
    return true;
  }

  has(file: BackupFile): boolean {
    return this.#find(file) !== null;
  }

  #find(file: BackupFile): Saved | null {
    return file === '--undo' ? this.#wayBack : ((file === 'latest' ? this.#all[0] : this.#all.at(-1)) ?? null);
  }

  /** Runs `keelson restore`, with `--destroyed` for these machines. The backups are in memory. */
  async run(
    process: SimProcess,
    shape: Shape,
    own: Policy,
    destroyed: readonly HostId[] = [],
    { file, reopen, event = () => {}, subject = subjectOf(shape) }: RestoreFlags = {},
  ): Promise<Applied> {
    const sim = this.#sim;
    const [was, wasEnding] = [this.#is, sim.ending];
    let runsBefore: number | null = null;
    const restoreIntent: OperationDeps['restoreIntent'] = async () => {
      if (file !== undefined && file !== '--from-member') this.#saved = this.#find(file) ?? this.#saved;
      if (this.#saved === null) throw new Error('there is no backup');
      // A restore ends all members. Until it is done there is no quorum to keep.
      [this.#is, sim.ending, runsBefore] = ['begun', true, sim.journals.size];
      return { kind: 'restore', backup: this.#saved.backup, destroyed, word: String(sim.clock.wallMs()) };
    };
    let isOver = false;
    const afterRestore = async () => {
      isOver = true;
      // An undo that reads no backup has moved the old data back.
      if (runsBefore === null) this.over();
      // A cluster that is created again is nobody's until apply has ended.
      else [this.#is, sim.ending] = ['done', sim.vault.identity?.seed !== undefined];
      return reopen === undefined ? leaveOutApply() : contextOf(await reopen(), subject);
    };
    const target = targetIn(
      process,
      subject,
      { ...this.#files(), policy: own, restoreIntent },
      { reopen: afterRestore },
    );
    const which =
      file === '--undo'
        ? { undo: true }
        : file === '--from-member'
          ? { fromMember: true }
          : { file: file ?? 'the same' };
    const skipBackup = file === undefined || file === '--undo';
    const applied = await reported(process, () =>
      restore(target, { ...agreed, ...which, destroyed, skipBackup, event }),
    );
    // A restore that is refused has changed nothing.
    if (!isOver && runsBefore === sim.journals.size)
      [this.#is, sim.ending] = [was === 'done' ? 'none' : was, wasEnding];
    return applied;
  }

  /** Returns the means that write and find backups. */
  #files(): Pick<OperationDeps, 'saveBeforeRestore' | 'backupFromMember' | 'lastSaved'> {
    const sim = this.#sim;
    return {
      saveBeforeRestore: async ({ ports }, view) => {
        if (restoredOn(view) !== undefined && returnedData(view) === null) return null;
        const saved = await saveFrom(sim, ports, view, writtenNow(sim));
        this.#wayBack = saved ?? this.#wayBack;
        return saved === null ? null : { file: saved.backup.file, isWayBack: true };
      },
      backupFromMember: async ({ ports }, view) => {
        const best = await latestMember(ports, view, never);
        if (best === undefined) throw noReadableData(view);
        const keys = [...sim.machines.keys()].flatMap((id) => {
          const data = sim.answers(id) ? sim.etcd.data(id) : undefined;
          return data === undefined ? [] : sim.etcd.raft.acknowledgedIn(data).map(({ key }) => key);
        });
        const made = { clusterUid: sim.vault.identity?.clusterUid ?? '', createdAt: sim.clock.now().toISOString() };
        const backup = await readFrom(ports, view, survivorEndpoint(best.host), { ...made, member: best.host });
        if (!backup) throw new KeelsonError('backup.member', `keelson cannot read the copy on ${best.host}`);
        this.#saved = { backup, keys: [...new Set(keys)].filter((key) => !/^(?: |keelson)/.test(key)) };
        const { bytes, member = '', ...note } = backup;
        return { ...note, member, etcdClusterId: null, kubernetesVersion: '', sizeBytes: bytes, databaseBytes: bytes };
      },
      lastSaved: async () => {
        if (this.#wayBack === null) throw new KeelsonError('restore.no-way-back', 'no restore has saved anything');
        return this.#wayBack.backup.file;
      },
    };
  }

  /** Says that keelson has found a restore that was cut off. */
  goOn(): void {
    this.#is = 'begun';
  }

  /** Says that the cluster has its old data again, or works with what a restore has brought. */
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
