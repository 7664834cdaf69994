import { paths } from '../../desired/paths.ts';
import { type BrokenRepository, brokenRepositories, metLock, saidBy } from '../../diagnosis/apt-output.ts';
import { type Attempt, aptEnded, aptFailure } from '../../diagnosis/package-failure.ts';
import { ifAnswered, runRead } from '../../ports/answer.ts';
import type { WriteCommand } from '../../ports/command.ts';
import { removePaths } from '../../ports/commands/files/files.ts';
import { apt, packageLock } from '../../ports/commands/software/software.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { LOCK_MS, LOOK_MS, noteSkipped, packageLockError } from './package-errors.ts';

/**
 * Refreshes apt's package lists, and returns the repositories that failed. A failed repository is only logged, because it may not be needed. `installPackages`
 * knows the packages, and decides whether the failure matters.
 */
export async function refreshLists(ctx: StepContext): Promise<readonly BrokenRepository[]> {
  const { exitCode, said } = await runApt(ctx, 'refreshing the package lists', apt('update'));
  const broken = brokenRepositories(said);
  noteSkipped(ctx, 'apt', broken);
  if (broken.length > 0) ctx.output(said);
  if (exitCode === 0 || broken.length > 0) return broken;
  const error = aptEnded(ctx.host.id, exitCode, said);
  // apt accepts only one key for each repository. If a repository is listed with two different keys, every apt command on the machine fails, so keelson's own
  // entry has to be removed.
  if (error.code === 'software.source-twice') await runOrThrow(ctx, removePaths([paths.aptSource]));
  throw error;
}

/**
 * Installs packages, and holds those with an exact version. `broken` lists the repositories that failed in {@link refreshLists}, so that an error can name them
 * as the cause.
 */
export async function installPackages(
  ctx: StepContext,
  names: readonly string[],
  broken: readonly BrokenRepository[],
  os?: Attempt['os'],
): Promise<void> {
  await getPackages(ctx, `installing ${names.join(', ')}`, apt('install', names), names, broken, os);
}

/** Runs an apt command that downloads packages. If it fails, the error names the failed repository or the missing package. */
export async function getPackages(
  ctx: StepContext,
  doing: string,
  command: WriteCommand,
  names: readonly string[],
  broken: readonly BrokenRepository[],
  os?: Attempt['os'],
): Promise<void> {
  const { exitCode, said } = await runApt(ctx, doing, command);
  if (exitCode !== 0) throw aptFailure({ host: ctx.host.id, os, names, exitCode, said }, broken);
}

export async function markPackages(
  ctx: StepContext,
  action: 'hold' | 'unhold',
  names: readonly string[],
): Promise<void> {
  const doing = `${action === 'hold' ? 'holding' : 'no longer holding'} ${names.join(', ')}`;
  const { exitCode, said } = await runApt(ctx, doing, apt(action, names));
  if (exitCode !== 0) throw aptEnded(ctx.host.id, exitCode, said);
}

/** Runs apt. While another program holds apt's lock, this function logs that program's name, waits, and tries again. */
export async function runApt(
  ctx: StepContext,
  doing: string,
  command: WriteCommand,
): Promise<{ exitCode: number; said: string }> {
  const end = ctx.clock.monotonicMs() + LOCK_MS;
  ctx.note(doing);
  for (;;) {
    const result = await ctx.host.run(command, ctx.signal);
    const said = saidBy(result);
    if (result.exitCode === 0 || !metLock(said)) return { exitCode: result.exitCode, said };
    if (await othersEnd(ctx, end, said)) ctx.note(doing);
  }
}

/** Waits until no other program holds a lock of apt or dpkg. Returns whether it has logged a message about waiting for such a program. */
async function othersEnd(ctx: StepContext, end: number, said: string): Promise<boolean> {
  let told = '';
  for (;;) {
    const answer = await ifAnswered(runRead(ctx.host, packageLock(), ctx.signal));
    const [pid = '', name = '', file = ''] = (answer?.stdout ?? '').trim().split('|');
    const who = pid === '' ? 'another program' : `${name} (process ${pid})`;
    if (ctx.clock.monotonicMs() >= end) throw packageLockError(ctx, 'apt', who, pid, said);
    if (pid !== '' && who !== told) ctx.note(`waiting for ${who}, which has locked ${file}`, 'important');
    if (pid !== '') told = who;
    await ctx.clock.sleep(LOOK_MS, ctx.idle);
    if (pid === '') return told !== '';
  }
}
