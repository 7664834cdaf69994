import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type SavedBefore, saveBefore } from '../../../src/operations/backup/before-restore.ts';
import { type BackupReport, createBackup } from '../../../src/operations/backup/create.ts';
import { backupFromMember } from '../../../src/operations/backup/from-member.ts';
import { isGone, planRebirth, type Rebirth } from '../../../src/operations/backup/rebuild-cluster.ts';
import { planRestore, restoreIntent } from '../../../src/operations/backup/restore.ts';
import type { OperationDeps } from '../../../src/operations/deps.ts';
import { systemClock } from '../../../src/operations/open/local.ts';
import { restore as restoreTo } from '../../../src/operations/restore/restore.ts';
import { makePlan, type Subject } from '../../../src/operations/run/run.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import type { SimProcess } from '../../../src/testing/sim/process.ts';
import { realFileSystem } from '../../../src/vault/files.ts';
import { makeIdentity } from '../../../src/vault/identity.ts';
import { type Applied, apply, describeApplied, reported } from './apply.ts';
import { restoreWith } from './restoring.ts';
import { targetIn } from './target.ts';
import { policy, type Shape, subjectOf } from './world.ts';

const HOURS = 6 * 3_600_000;
const never = new AbortController().signal;

/** The backups of a test, in a directory of their own. */
export interface Backups extends AsyncDisposable {
  folder: string;
  identityFile: string;
}

export async function backups(): Promise<Backups> {
  const folder = await mkdtemp(join(tmpdir(), 'keelson-restore-'));
  const identityFile = join(folder, 'identity.txt');
  await makeIdentity(realFileSystem, identityFile, systemClock);
  return { folder, identityFile, [Symbol.asyncDispose]: () => rm(folder, { recursive: true }) };
}

/** Backs the simulated cluster up, and returns the file. */
export async function backUp(sim: SimCluster, shape: Shape, { folder, identityFile }: Backups): Promise<string> {
  const process = sim.process();
  const serving = sim.etcd.serving().length;
  const request = { out: join(folder, 'lab.backup'), force: true, configuration: '' };
  const context = { ports: process.ports, subject: subjectOf(shape), identityFile };
  const { file } = await sim.clock.drive(createBackup(context, request, never));
  process.exit();
  // The file is written in real time. Hours may have passed in the simulation meanwhile, and etcd may just be electing a leader.
  while (sim.etcd.serving().length < serving) await sim.clock.advance(1_000);
  return file;
}

export interface RestoreOptions {
  identityFile: string;
  destroyed?: readonly string[];
  /** The first Ctrl-C. */
  cancel?: AbortSignal;
}

/** `keelson restore`, without the apply that follows. */
export async function restore(
  sim: SimCluster,
  process: SimProcess,
  shape: Shape,
  file: string,
  { identityFile, destroyed = [], cancel }: RestoreOptions,
): Promise<Applied> {
  // The file is a real one, and takes real time.
  const intent = await restoreIntent({ file, destroyed }, identityFile);
  return sim.clock.drive(restoreWith(process, subjectOf(shape), intent, policy, cancel), HOURS);
}

/**
 * `keelson restore` when no machine of cluster.yaml has anything of the cluster, up to the moment from which `apply` makes it anew. Returns null when a machine
 * has something of it.
 */
export async function restoreAnew(
  sim: SimCluster,
  shape: Shape,
  file: string,
  { identityFile, destroyed = [] }: RestoreOptions,
  subject: Subject = subjectOf(shape),
): Promise<Rebirth | null> {
  const process = sim.process();
  const context = { ports: process.ports, subject, identityFile };
  try {
    const planned = await meanwhile(sim, planRestore(context, { file, destroyed }, never));
    if (!isGone(planned.view)) return null;
    const rebirth = await sim.clock.drive(planRebirth(context, planned, never));
    if (rebirth.plan.result.ok) await sim.clock.drive(rebirth.begin());
    return rebirth;
  } finally {
    process.exit();
  }
}

/** What a command reads of the cluster before it writes a file. */
function contextOf(sim: SimCluster, shape: Shape, { identityFile }: Backups) {
  const process = sim.process();
  return { process, context: { ports: process.ports, subject: subjectOf(shape), identityFile } };
}

/** Lets simulated time pass until real work has ended. */
export async function meanwhile<T>(sim: SimCluster, work: Promise<T>): Promise<T> {
  let isOver = false;
  const ended = work.finally(() => {
    isOver = true;
  });
  // The test gets the rejection from `work` itself.
  ended.catch(() => {});
  while (!isOver) {
    await sim.clock.advance(1_000);
    await new Promise(setImmediate);
  }
  return ended;
}

/** Saves what the cluster holds, as `keelson restore` does first, and with `undoes` as `restore --undo` does. */
export async function saveFirst(
  sim: SimCluster,
  shape: Shape,
  own: Backups,
  undoes = false,
): Promise<SavedBefore | null> {
  const { process, context } = contextOf(sim, shape, own);
  const { view } = await sim.clock.drive(makePlan(context.subject, context.ports, { kind: 'apply' }, never));
  const saving = saveBefore(context, view, { configuration: '', undoes }, never, own.folder);
  const saved = await meanwhile(sim, saving);
  process.exit();
  return saved;
}

/** Saves the data of the member with the most recent log, with a `keelson restore --from-member` whose plan is not confirmed. */
export async function saveSurvivor(sim: SimCluster, shape: Shape, own: Backups): Promise<BackupReport> {
  const process = sim.process();
  let saved: BackupReport | undefined;
  const deps: Partial<OperationDeps> = {
    backupFromMember: async (context, view, request, signal) => {
      saved = await backupFromMember(context, view, { ...request, folder: own.folder }, signal);
      return saved;
    },
  };
  const target = targetIn(process, subjectOf(shape), deps, { identityFile: own.identityFile, folder: own.folder });
  const ended = await meanwhile(
    sim,
    reported(process, () => restoreTo(target, { fromMember: true, confirm: async () => false })),
  );
  if (saved === undefined) throw new Error(describeApplied(ended));
  return saved;
}

/** Applies until nothing is left to do, as the command does after a restore. Returns how the last apply ended. */
export async function putBack(sim: SimCluster, shape: Shape): Promise<string> {
  let last = '';
  for (let tries = 0; tries < 5 && last !== 'nothing-to-do'; tries += 1) {
    last = describeApplied(await sim.clock.drive(apply(sim.process(), shape), HOURS));
    await sim.clock.advance(20_000);
  }
  return last;
}
