import { patienceOf } from '../../config/patience.ts';
import { CONTAINERD } from '../../desired/units.ts';
import { serviceError } from '../../diagnosis/exit-reason.ts';
import { askFact } from '../../facts/probe.ts';
import { unitsProbe } from '../../facts/services.ts';
import type { UnitFacts, View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { FileSpec } from '../../model/file.ts';
import type { HostId } from '../../model/ids.ts';
import { plainText } from '../../model/text.ts';
import { ifAnswered, runRead } from '../../ports/answer.ts';
import { removePaths } from '../../ports/commands/files/files.ts';
import { serviceLog, systemctl } from '../../ports/commands/services.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { isBootstrapped } from '../../ports/vault.ts';
import { factOf, fileExists, isUp } from '../../state/fact.ts';
import { placeFiles } from './place-files.ts';
import { runOrThrow } from './run-or-throw.ts';
import { waitUntil } from './wait.ts';

/** A systemd unit that a step restarts. */
export interface Service {
  unit: string;
  /** The service's name in messages. */
  name: string;
  code: 'kubelet.ends' | 'service.ends';
  /** Set if a running service is reloaded instead of restarted. */
  reloads?: true;
  /** How long the service must run to count as started. */
  staysMs: (view: View) => number;
  /** Tests whether the service really works. Called once the service has stayed up for `staysMs`. */
  serves?: (ctx: StepContext, view: View) => Promise<boolean>;
  /** Reads why the service has failed within the last `seconds`. */
  log: (ctx: StepContext, seconds: number) => Promise<{ reason: string; output?: string }>;
}

/**
 * Returns the `Service` for a unit that notifies systemd when it is ready. After a restart, a short wait is therefore enough to see that the service stays up.
 * While the cluster is being bootstrapped, keelson does not wait: nothing depends on the service yet, and the next steps test it by using it.
 */
export function serviceOf(unit: string): Service {
  return {
    unit,
    name: unit.replace(/\.service$/, ''),
    code: 'service.ends',
    staysMs: ({ desired }) => (isBootstrapped(desired.cluster.phase) && unit.endsWith('.service') ? 2_000 : 0),
    log: async (ctx, seconds) => {
      const answer = await ifAnswered(runRead(ctx.host, serviceLog(unit, seconds), ctx.signal));
      const output = plainText(answer?.stdout.trim() ?? '', 16_000);
      return { reason: serviceError(output.split('\n')), ...(output === '' ? {} : { output }) };
    },
  };
}

export const containerdService = serviceOf(CONTAINERD);

/** A file as it was before a step changed it. A path alone stands for a file that did not exist. */
export type PreviousFile = FileSpec | string;

/** Returns the previous state of those `files` that the step changes. An existing file is left out unless its content has been read into `view`. */
export function previousFiles(view: View, on: HostId, files: readonly FileSpec[]): PreviousFile[] {
  const found = factOf(view, on, 'files');
  return files.flatMap(({ path, content: next }): PreviousFile[] => {
    const [content, fact] = [found.text.get(path), found.at.get(path)];
    if (!fileExists(found, path)) return [path];
    return content === undefined || content === next || fact?.is !== 'file' ? [] : [{ path, content, mode: fact.mode }];
  });
}

interface Restart {
  /** The files to restore if the service ran before, and fails now. */
  previous?: readonly PreviousFile[];
  /** Runs while the service starts. */
  meanwhile?: () => Promise<void>;
}

/**
 * Restarts or reloads a service, and waits until it stays up. If it does not, the function restores the previous files, restarts the service with them, and
 * rejects with the service's last log lines.
 */
export async function restartService(
  ctx: StepContext,
  view: View,
  service: Service,
  { previous = [], meanwhile }: Restart = {},
): Promise<void> {
  const on = ctx.host.id;
  const begun = ctx.clock.monotonicMs();
  const before = await restart(ctx, view, service);
  await meanwhile?.();
  const problem = await problemOf(ctx, view, service, before);
  if (problem === null) return;
  const error = await failure(ctx, service, problem, begun);
  if (previous.length === 0 || !isUp(factOf(view, on, 'units').get(service.unit))) throw error;
  throw new KeelsonError(
    error.code,
    `${error.message}. ${await rollBack(ctx, view, service, previous)}`,
    error.details,
  );
}

/** Restarts a service with its previous files, and returns a sentence about the result. */
export async function rollBack(
  ctx: StepContext,
  view: View,
  service: Service,
  previous: readonly PreviousFile[],
): Promise<string> {
  await restore(ctx, view, previous);
  return AFTER_ROLLBACK[(await problemOf(ctx, view, service, await restart(ctx, view, service))) ?? 'none'];
}

/** If the service is known to be down, waits for it to recover. Rejects if the service does not recover. */
export async function refuseEndedService(ctx: StepContext, view: View, service: Service): Promise<void> {
  const begun = ctx.clock.monotonicMs();
  const unit = await ifAnswered(unitOf(ctx, view, service));
  if (unit === null || unit === undefined || isUp(unit)) return;
  const problem = await problemOf(ctx, view, service, undefined);
  if (problem !== null) throw await failure(ctx, service, problem, begun);
}

/** `unloaded` means that a reload has failed, and the old process still serves. `useless` means that the service runs without doing its work. */
type Problem = 'exits' | 'unloaded' | 'useless';

const PROBLEMS = {
  exits: 'does not stay up',
  unloaded: 'has failed to reload',
  useless: 'runs, but does not work',
} as const;
const AFTER_ROLLBACK = {
  none: 'It runs again with its previous configuration',
  exits: 'It exits with its previous configuration, too',
  useless: 'It does not work with its previous configuration either',
  unloaded: 'Its previous configuration is restored, and the old process still runs',
} as const;

async function failure(ctx: StepContext, service: Service, problem: Problem, begun: number): Promise<KeelsonError> {
  const host = ctx.host.id;
  const { reason, ...details } = await service.log(ctx, Math.ceil((ctx.clock.monotonicMs() - begun) / 1000) + 1);
  const message = `${service.name} on ${host} ${PROBLEMS[problem]}`;
  return new KeelsonError(service.code, reason === '' ? message : `${message}: ${reason}`, { host, ...details });
}

async function restore(ctx: StepContext, view: View, previous: readonly PreviousFile[]): Promise<void> {
  const added = previous.filter((file) => typeof file === 'string');
  const changed = previous.filter((file) => typeof file !== 'string');
  ctx.note(`rolling back ${[...changed.map(({ path }) => path), ...added].join(', ')}`, 'important');
  if (changed.length > 0) await placeFiles(ctx, view, ctx.host.id, changed);
  if (added.length > 0) await runOrThrow(ctx, removePaths(added));
  await runOrThrow(ctx, systemctl('daemon-reload'));
}

async function unitOf(ctx: StepContext, view: View, { unit }: Service): Promise<UnitFacts | undefined> {
  return (await askFact(ctx.host, unitsProbe, view.desired, ctx.signal)).get(unit);
}

/**
 * Restarts the service, and returns its unit's state from just before the restart. That state is read from the machine again, because `view` may be outdated:
 * the step may have installed a package, and the package starts its service.
 */
async function restart(ctx: StepContext, view: View, service: Service): Promise<UnitFacts | undefined> {
  const before = (await ifAnswered(unitOf(ctx, view, service))) ?? factOf(view, ctx.host.id, 'units').get(service.unit);
  // systemd refuses to start a unit that has reached its start limit.
  if (before?.active === 'failed') await runOrThrow(ctx, systemctl('reset-failed', [service.unit]));
  await runOrThrow(ctx, systemctl(service.reloads ? 'reload-or-restart' : 'restart', [service.unit]));
  return before;
}

export const STARTS_MS = 60_000;
export const POLL_MS = 500;
/** How long to wait for a reload. This is ample: haproxy abandons a reload if it cannot bind its ports within about two seconds. */
const RELOADS_MS = 15_000;
/**
 * keelson stops waiting for a restarted service once the service has exited this many times. The rollback can then happen before Kubernetes marks the node as
 * NotReady.
 */
const EXITS = 3;

/**
 * Waits until a new process, or a reloaded one, stays up. A successful `systemctl` proves nothing: a crash-looping service looks healthy for a moment after
 * each start, and a service stays active after a failed reload.
 */
async function problemOf(
  ctx: StepContext,
  view: View,
  service: Service,
  before: UnitFacts | undefined,
): Promise<Problem | null> {
  const instanceOf = (unit: UnitFacts | undefined): string | null =>
    unit?.active === 'active' ? `${unit.mainPid} ${service.reloads ? unit.generation : ''}` : null;
  const old = instanceOf(before);
  const isReload = service.reloads === true && old !== null;
  const staysMs = service.staysMs(view) * patienceOf(view.desired.config).starts;
  let runs = { instance: old, since: 0 };
  let exits = { count: 0, isDown: false };
  let stays = false;
  ctx.note(`waiting for ${service.name}`);
  const wait = { withinMs: isReload ? RELOADS_MS : STARTS_MS, everyMs: { from: 100, to: POLL_MS }, mayStop: false };
  await waitUntil(ctx, wait, async () => {
    const unit = await ifAnswered(unitOf(ctx, view, service));
    if (unit === null) return 'its state is unknown';
    const [instance, now] = [instanceOf(unit), ctx.clock.monotonicMs()];
    const isDown = unit?.sub === 'auto-restart';
    exits = { count: exits.count + Number(isDown && !exits.isDown), isDown };
    if (instance !== runs.instance) runs = { instance, since: now };
    // `generation` is 0 when systemd reports that the unit's last reload has failed. Such a unit does not count as staying up.
    stays = instance !== null && instance !== old && unit?.generation !== 0 && now - runs.since >= staysMs;
    return stays || exits.count >= EXITS || hasEnded(unit) ? null : 'it does not stay up';
  });
  if (stays) return (await service.serves?.(ctx, view)) === false ? 'useless' : null;
  // This read rejects if the unit's state is still unknown, so that files are never rolled back on a guess.
  const last = await unitOf(ctx, view, service);
  return isReload && last?.active === 'active' && last.mainPid === before?.mainPid ? 'unloaded' : 'exits';
}

/** Whether the unit is down, and systemd will not start it again. For example, keepalived stays down after it exits, because its unit has no `Restart=`. */
function hasEnded(unit: UnitFacts | undefined): boolean {
  return (unit?.active === 'failed' || unit?.active === 'inactive') && unit.hasJob !== true;
}
