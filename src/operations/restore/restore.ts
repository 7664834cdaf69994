import { paths } from '../../desired/paths.ts';
import { KeelsonError } from '../../model/errors.ts';
import { hostId } from '../../model/ids.ts';
import type { PlanResult } from '../../plan/types.ts';
import { etcdDataBrought } from '../../steps/etcd/restored-data.ts';
import { apply } from '../apply.ts';
import type { SavedBefore } from '../backup/before-restore.ts';
import { stopsIn } from '../backup/restore.ts';
import { refuseLocked } from '../lock.ts';
import { noRun, type RunReport } from '../reports/run-report.ts';
import { planOf } from '../run/run.ts';
import { type OneRun, runAndReport } from '../run/run-and-report.ts';
import { sparingWorkers } from '../run/sparing-workers.ts';
import type { Target } from '../target.ts';
import { checkRestore, type RestoreTargetRequest } from './restore-request.ts';
import type { MachinesRestorer, PlannedBackup, PlannedRebuild, PlannedRun, Restorer } from './restorer.ts';

/** A restore request with its defaults filled in, and the cluster or etcd to restore. */
type Job = RestoreTargetRequest &
  Required<Pick<RestoreTargetRequest, 'note' | 'reading' | 'signals' | 'commandLine' | 'destroyed'>> & {
    target: Target;
  };

const never = new AbortController().signal;

/**
 * Restores a backup: plans, asks for confirmation, saves the current data, and restores etcd's data. In a cluster of machines, only one member is restored,
 * and an `apply` then adds the other members again. Returns the report of the last run; null when a plan was not confirmed.
 */
export async function restore(target: Target, request: RestoreTargetRequest): Promise<RunReport | null> {
  checkRestore(target.kind, request);
  const {
    note = () => {},
    reading = (work) => work,
    signals = { cancel: never, stop: never },
    commandLine = (command) => `keelson ${command}`,
    destroyed = [],
  } = request;
  const job: Job = { ...request, note, reading, signals, commandLine, destroyed, target };
  const restorer = await target.restorer();
  const { machines } = restorer;
  if (machines !== undefined) {
    if (job.discardOld === true) return discardOld(machines, job);
    if (job.fromMember === true)
      return restoreFile(restorer, await saveSurvivor(machines, job), { ...job, skipBackup: true });
    // An interrupted restore has moved the old data aside. That data can be put back, unless etcd has run with other data since.
    const back = job.undo === true ? await reading(machines.planOldData('put-back', signals.cancel)) : null;
    if (back !== null && planOf(back.report.result).steps.length > 0) {
      const consequence = 'The cluster continues with the data that it had when the restore stopped it.';
      if (!(await isWanted(back, consequence, job))) return null;
      await run(back, { more: true }, job);
      return applyRest(machines, job);
    }
  }
  if (job.file !== undefined) return restoreFile(restorer, job.file, job);
  const file = await restorer.lastSaved();
  note(`restores ${file}`);
  return restoreFile(restorer, file, job);
}

async function restoreFile({ plan, machines }: Restorer, file: string, job: Job): Promise<RunReport | null> {
  const { target, destroyed, note, reading, signals } = job;
  const planned = await reading(plan({ file, destroyed }, signals.cancel));
  if (planned.is === 'rebuild') {
    if (machines === undefined || !(await beginRebuild(planned, job))) return null;
    return applyRest(machines, job, `The cluster is not rebuilt yet, so keep ${planned.seed.file}.`);
  }
  const { report } = planned;
  const shown = job.skipBackup === true ? { ...report, result: withoutSaving(report.result) } : report;
  const consequence = `This replaces everything that the ${target.kind} holds.`;
  if (!(await isWanted({ ...planned, report: shown }, consequence, job))) return null;
  if (job.skipBackup !== true) {
    const request = { undoes: job.undo === true, note, ...progressOf(job) };
    const saved = await reading(planned.saveFirst(request, signals.cancel));
    if (saved !== null) note(savedLine(target.kind, saved));
  }
  if (machines === undefined) return run(planned, { next: 'status' }, job);
  await restoreMember(planned, job);
  note(
    `\nThe data of ${planned.createdAt} is restored. keelson now restores the rest of the cluster. If this fails or is interrupted, run keelson apply.`,
  );
  return applyRest(machines, job);
}

/** Shows the plan, and asks whether to run it. Rejects when the plan is refused, or another run has the lock. */
async function isWanted({ report, locked }: PlannedRun, consequence: string, job: Job): Promise<boolean> {
  const plan = planOf(report.result);
  await refuseLocked(locked, (await job.target.operator('restore')).isDead, job.signals.cancel);
  job.plan?.(report);
  return plan.steps.length === 0 || job.confirm(plan, consequence);
}

function run(planned: PlannedRun, after: Pick<OneRun, 'more' | 'next'>, job: Job): Promise<RunReport> {
  const one = { command: 'restore', run: planned.run(planOf(planned.report.result)), ...after };
  return runAndReport(job.target, one, job.signals, job);
}

/** Restores the data on one member. An error also says whether etcd is stopped, and how to continue or undo the restore. */
async function restoreMember(planned: PlannedBackup, job: Job): Promise<void> {
  const plan = planOf(planned.report.result);
  const stopping = stopsIn(plan);
  const copy = plan.steps.find(({ kind }) => kind === etcdDataBrought.kind);
  let [isStopped, hasCopied] = [false, false];
  const event: Job['event'] = (one) => {
    isStopped ||= one.type === 'step.started' && stopping.has(one.step);
    hasCopied ||= one.type === 'step.started' && one.step === copy?.id;
    job.event?.(one);
  };
  await run(planned, { more: true }, { ...job, event }).catch((error: unknown) => {
    if (!(error instanceof KeelsonError)) throw error;
    const part = ` If you abandon the restore, delete ${paths.restoreDirectory} on ${copy?.on}: it may hold an unencrypted part of the backup.`;
    const now = isStopped
      ? `etcd stays stopped until a restore has finished. Run the same command again, or ${job.commandLine('restore --undo')}, which brings back the old data.`
      : `Nothing was stopped: the cluster keeps running.${hasCopied ? part : ''}`;
    throw new KeelsonError(error.code, error.message, { ...error.details, action: `${error.action} ${now}` });
  });
}

/**
 * Asks for confirmation, and records in the vault that the cluster is to be rebuilt from the backup. The next apply creates the cluster. Returns whether the
 * user has agreed.
 */
async function beginRebuild({ plan, seed, former, warnings, begin }: PlannedRebuild, job: Job): Promise<boolean> {
  job.note(
    `No machine has any data of ${job.target.name}. keelson creates the cluster again, with the data of ${seed.createdAt} (revision ${seed.revision}).`,
  );
  if (former.length > 0) {
    const names = former.map(({ name, address }) => `${name} (${address})`).join(', ');
    job.note(`Its old machines and disks must never come back: ${names}.`);
  }
  for (const { message, action } of warnings) job.note(`Warning: ${message}. ${action}`);
  if (!(await job.confirm(plan, 'They could keep running as a second cluster with the same name.'))) return false;
  await begin();
  return true;
}

/**
 * Runs `apply` after a restore. The restore leaves etcd with only one member, and this apply adds the others. So it runs without asking the user to confirm.
 * `state` tells a user who interrupts it where the restore stands.
 */
async function applyRest(
  { reopen }: MachinesRestorer,
  job: Job,
  state = 'The data is restored.',
): Promise<RunReport | null> {
  try {
    await using target = await reopen();
    return await apply(sparingWorkers(target), { ...job, skipBackup: false, confirm: async () => true });
  } catch (error) {
    if (!(error instanceof KeelsonError) || error.code !== 'interrupted') throw error;
    const action = `${state} To continue, run ${job.commandLine('apply')}.`;
    throw new KeelsonError(error.code, error.message, { ...error.details, action });
  }
}

/** Deletes the data that earlier restores have moved aside. */
async function discardOld({ planOldData }: MachinesRestorer, job: Job): Promise<RunReport | null> {
  const planned = await job.reading(planOldData('discard-old', job.signals.cancel));
  if (!(await isWanted(planned, 'This cannot be undone.', job))) return null;
  if (planOf(planned.report.result).steps.length > 0) return run(planned, {}, job);
  return { ...noRun, command: 'restore', cluster: job.target.name, outcome: 'nothing-to-do' };
}

/** Backs up an etcd that has lost its quorum, from the member with the most recent Raft log. Returns the path of the backup. */
async function saveSurvivor({ planSurvivors }: MachinesRestorer, job: Job): Promise<string> {
  const { note, reading, signals } = job;
  const survivors = async (work: 'begin' | 'end') => {
    const intent = { kind: 'survivors', work, destroyed: job.destroyed.map(hostId) } as const;
    const planned = await reading(planSurvivors(intent, signals.cancel));
    if (planOf(planned.report.result).steps.length > 0) await run(planned, { more: true }, job);
    return planned;
  };
  // An interrupted run may have left copies of etcd's data on the machines. They are outdated, so they are removed first.
  await survivors('end');
  const { save } = await survivors('begin');
  try {
    const { file, member, revision } = await reading(save(progressOf(job), signals.cancel));
    note(`${file} has the data of ${member}, up to revision ${revision}.`);
    note(
      'Writes that reached only the lost members are missing, and the last writes in the file may never have been acknowledged.',
    );
    return file;
  } finally {
    await survivors('end');
  }
}

function progressOf({ onProgress }: Job): Pick<Job, 'onProgress'> {
  return onProgress === undefined ? {} : { onProgress };
}

/** Changes the plan's warning about data loss so that it says that the current data is not saved first. */
function withoutSaving(result: PlanResult): PlanResult {
  const action = 'The current data is not saved first.';
  return {
    ...result,
    warnings: result.warnings.map((one) => (one.code === 'restore.loses' ? { ...one, action } : one)),
  };
}

/** Returns a message that names the backup of the current data, and the command that restores this backup. */
function savedLine(kind: Target['kind'], { file, isWayBack }: SavedBefore): string {
  return `The current data of the ${kind} is saved in ${file}: keelson restore ${isWayBack ? '--undo' : file} brings it back.`;
}
