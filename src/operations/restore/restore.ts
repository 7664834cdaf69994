import { paths } from '../../desired/paths.ts';
import { type Advice, advise, insteadOfAgain, run as runKeelson } from '../../model/advice.ts';
import { KeelsonError } from '../../model/errors.ts';
import { hostId } from '../../model/ids.ts';
import { commandText, pathWord, word } from '../../model/shell-word.ts';
import type { PlanResult } from '../../plan/types.ts';
import { etcdDataBrought } from '../../steps/etcd/restored-data.ts';
import { apply } from '../apply.ts';
import type { SavedBefore } from '../backup/before-restore.ts';
import { stopsIn } from '../backup/restore.ts';
import type { RunReport } from '../reports/run-report.ts';
import { type Command, runCommand, UNINTERRUPTED } from '../run/command.ts';
import { planOf } from '../run/run.ts';
import { sparingWorkers } from '../run/sparing-workers.ts';
import type { Target } from '../target.ts';
import { checkRestore, type RestoreTargetRequest } from './restore-request.ts';
import type { MachinesRestorer, PlannedBackup, PlannedRebuild, PlannedRun, Restorer } from './restorer.ts';

/** A restore request with its defaults filled in, and the cluster or etcd to restore. */
type Job = RestoreTargetRequest &
  Required<Pick<RestoreTargetRequest, 'note' | 'reading' | 'signals' | 'clusterArguments' | 'destroyed'>> & {
    target: Target;
    markSaved: Restorer['markSaved'];
  };

/**
 * Restores a backup: plans, asks for confirmation, saves the current data, and restores etcd's data. In a cluster of machines, only one member is restored,
 * and an `apply` then adds the other members again. Returns the report of the last run; null when a plan was not confirmed.
 */
export async function restore(target: Target, request: RestoreTargetRequest): Promise<RunReport | null> {
  checkRestore(target.kind, request);
  const {
    note = () => {},
    reading = (work) => work,
    signals = UNINTERRUPTED,
    clusterArguments = [],
    destroyed = [],
  } = request;
  const restorer = await target.restorer();
  const { machines, markSaved } = restorer;
  const job: Job = { ...request, note, reading, signals, clusterArguments, destroyed, target, markSaved };
  if (machines !== undefined) {
    if (job.discardOld === true) return discardOld(machines, job);
    if (job.fromMember === true)
      return restoreFile(restorer, await saveSurvivor(machines, job), { ...job, skipBackup: true });
    // An interrupted restore has moved the old data aside. That data can be put back, unless etcd has run with other data since.
    const back = job.undo === true ? await reading(machines.planOldData('put-back', signals.cancel)) : null;
    if (back?.saveReturned !== undefined) return restoreFile(restorer, await saveServed(back.saveReturned, job), job);
    if (back !== null && planOf(back.report.result).steps.length > 0) {
      const consequence = 'The cluster continues with the data that it had when the restore stopped it.';
      if ((await run(back, consequence, { isPart: true }, job)) === null) return null;
      return applyRest(machines, job);
    }
  }
  if (job.file !== undefined) return restoreFile(restorer, job.file, job);
  const file = await restorer.lastSaved();
  note(`restores ${word(file)}`);
  return restoreFile(restorer, file, job);
}

async function restoreFile({ plan, machines }: Restorer, file: string, job: Job): Promise<RunReport | null> {
  const { destroyed, note, reading, signals } = job;
  const planned = withWarnings(await reading(plan({ file, destroyed }, signals.cancel)), job);
  if (planned.is === 'rebuild') {
    if (machines === undefined || !(await beginRebuild(planned, job))) return null;
    return finishRestore(machines, job, `The cluster is not rebuilt yet, so keep ${planned.seed.file}.`);
  }
  if (machines === undefined) return replaceData(planned, { next: 'status' }, job);
  if ((await restoreMember(planned, job)) === null) return null;
  note(
    `\nThe data of ${planned.createdAt} is restored. keelson now restores the rest of the cluster. If this fails or is interrupted, run keelson apply.`,
  );
  return finishRestore(machines, job);
}

/**
 * Runs the `apply` after the data has been replaced, and reports that administrators' kubeconfigs are revoked. The steps cannot tell that: if the backup is
 * older than the binding of these files, they stop working without any step.
 */
async function finishRestore(machines: MachinesRestorer, job: Job, state?: string): Promise<RunReport | null> {
  const hasApi = job.target.layout?.().machines.some(({ roles }) => roles.includes('control-plane')) === true;
  const marked = (report: RunReport): RunReport =>
    hasApi && report.outcome === 'done' ? { ...report, kubeconfigsRevoked: true } : report;
  const report: Job['report'] = async (one, next) => job.report?.(marked(one), next);
  const last = await applyRest(machines, { ...job, report }, state);
  return last === null ? null : marked(last);
}

function withWarnings(
  planned: PlannedBackup | PlannedRebuild,
  { warnings = [], undo, fromMember }: Job,
): PlannedBackup | PlannedRebuild {
  if (planned.is === 'rebuild') return { ...planned, warnings: [...warnings, ...planned.warnings] };
  const { report } = planned;
  const better = (undo === true ? undefined : planned.betterWay?.(fromMember === true ? 'survivor' : 'backup')) ?? [];
  const result = { ...report.result, warnings: [...warnings, ...report.result.warnings, ...better] };
  return { ...planned, report: { ...report, result } };
}

/** Runs one of the restore's plans. The user is asked about it if it has a `consequence`. */
function run(
  { report, locked, run }: PlannedRun,
  consequence: string | null,
  more: Partial<Command>,
  job: Job,
): Promise<RunReport | null> {
  const command: Command = {
    name: 'restore',
    plan: async () => ({ report, locked, run }),
    isFixed: true,
    ...(consequence === null ? { agree: async () => true } : { idle: () => job.plan?.(report) }),
    ...more,
  };
  return runCommand(job.target, command, { ...job, confirm: (plan) => job.confirm(plan, consequence ?? '') });
}

/** Saves the current data, and replaces it with the backup's. */
async function replaceData(planned: PlannedBackup, more: Partial<Command>, job: Job): Promise<RunReport | null> {
  const { target, note, reading, signals, markSaved, skipBackup = false, undo: undoes = false } = job;
  const { report } = planned;
  const consequence = `This replaces everything that the ${target.kind} holds.`;
  const begin = async (): Promise<void> => {
    const request = { undoes, note, ...progressOf(job) };
    const saved = skipBackup ? null : await reading(planned.saveFirst(request, signals.cancel));
    if (saved !== null) note(savedLine(target.kind, saved));
    await markSaved(saved?.isWayBack === true || undoes || planned.isRepeated ? 'continued' : 'outdated');
  };
  const shown = skipBackup ? { ...planned, report: { ...report, result: withoutSaving(report.result) } } : planned;
  const done = await run(shown, consequence, { ...more, begin }, job);
  if (done !== null) await markSaved(undoes ? 'outdated' : 'restored');
  return done;
}

/** Restores the data on one member. An error also says whether etcd is stopped, and how to continue or undo the restore. */
async function restoreMember(planned: PlannedBackup, job: Job): Promise<RunReport | null> {
  const plan = planOf(planned.report.result);
  const stopping = stopsIn(plan);
  const copy = plan.steps.find(({ kind }) => kind === etcdDataBrought.kind);
  let [hasBegun, isStopped, hasCopied] = [false, false, false];
  const begun: PlannedRun['run'] = (approved) => {
    hasBegun = true;
    return planned.run(approved);
  };
  const event: Job['event'] = (one) => {
    isStopped ||= one.type === 'step.started' && stopping.has(one.step);
    hasCopied ||= one.type === 'step.started' && one.step === copy?.id;
    job.event?.(one);
  };
  return replaceData({ ...planned, run: begun }, { isPart: true }, { ...job, event }).catch((error: unknown) => {
    if (!(error instanceof KeelsonError) || !hasBegun) throw error;
    const part = ` If you abandon the restore, delete ${paths.restoreDirectory} on ${copy?.on}: it may hold an unencrypted part of the backup.`;
    const now = isStopped
      ? `etcd stays stopped until a restore has finished. Run the same command again, or ${commandText('keelson', 'restore', '--undo', ...job.clusterArguments)}, which brings back the old data.`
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
  await job.markSaved('outdated');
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
    // The backup may have a pod network that has been replaced since. The restore's plan has announced that (`restore.network`).
    const agreed = { confirm: async () => true, network: async () => true };
    // `--destroyed` has named these machines. Those that cluster.yaml still lists do not leave.
    const listed = target.layout?.().machines.map(({ name }) => name) ?? [];
    const remove = [...(job.remove ?? []), ...job.destroyed.filter((name) => !listed.includes(name))];
    const invocation = ['apply', ...job.clusterArguments, '--yes', ...remove.flatMap((name) => ['--remove', name])];
    return await apply(sparingWorkers(target), { ...job, skipBackup: false, ...agreed, remove, invocation });
  } catch (error) {
    if (!(error instanceof KeelsonError)) throw error;
    throw afterRestore(error, state, job);
  }
}

/** Corrects the advice of the `apply` that follows a restore, because the restore must not be repeated. */
function afterRestore(error: KeelsonError, state: string, { clusterArguments }: Job): KeelsonError {
  const again = runKeelson('apply', ...clusterArguments);
  const { findings = [] } = error.details;
  const adviceFor = (advice: Advice): Advice =>
    error.code === 'interrupted'
      ? advise`${state} To continue, ${again}.`
      : advise`${state} ${insteadOfAgain(advice, again)}`;
  return new KeelsonError(error.code, error.message, {
    ...error.details,
    ...adviceFor(error.advice),
    ...(findings.length === 0 ? {} : { findings: findings.map((one) => ({ ...one, ...adviceFor(one) })) }),
  });
}

/** Deletes the data that earlier restores have moved aside. */
async function discardOld({ planOldData }: MachinesRestorer, job: Job): Promise<RunReport | null> {
  const planned = await job.reading(planOldData('discard-old', job.signals.cancel));
  return run(planned, 'This cannot be undone.', {}, job);
}

/**
 * Backs up the data from before the last restore, which etcd serves again. Returns the path of the backup. The data is kept by restoring it, because clients
 * have seen the higher revisions of the last restore, and would miss changes with lower ones.
 */
async function saveServed(save: PlannedBackup['saveFirst'], job: Job): Promise<string> {
  const { note, reading, signals } = job;
  const saved = await reading(save({ undoes: false, note, ...progressOf(job) }, signals.cancel));
  if (saved === null) throw new KeelsonError('backup.member', 'etcd did not deliver the data that it serves');
  note(
    `etcd serves the data from before the last restore. keelson has saved it in ${word(saved.file)}, and restores that.`,
  );
  return saved.file;
}

/** Backs up an etcd that has lost its quorum, from the member with the most recent Raft log. Returns the path of the backup. */
async function saveSurvivor({ planSurvivors }: MachinesRestorer, job: Job): Promise<string> {
  const { note, reading, signals } = job;
  const survivors = async (work: 'begin' | 'end') => {
    const intent = { kind: 'survivors', work, destroyed: job.destroyed.map(hostId) } as const;
    const planned = await reading(planSurvivors(intent, signals.cancel));
    await run(planned, null, { isPart: true }, job);
    return planned;
  };
  // An interrupted run may have left copies of etcd's data on the machines. They are outdated, so they are removed first.
  await survivors('end');
  const { save } = await survivors('begin');
  try {
    const { file, member, revision } = await reading(save(progressOf(job), signals.cancel));
    note(`${word(file)} has the data of ${member}, up to revision ${revision}.`);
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
  return `The current data of the ${kind} is saved in ${word(file)}: keelson restore ${isWayBack ? '--undo' : pathWord(file)} brings it back.`;
}
