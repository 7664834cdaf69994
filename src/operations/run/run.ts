import { goDurationSeconds } from '../../config/fields/duration.ts';
import { patienceOf } from '../../config/patience.ts';
import type { ClusterConfig } from '../../config/schema.ts';
import type { OperatorFiles } from '../../desired/operator-files.ts';
import type { Renewal, Software } from '../../desired/types.ts';
import { executePlan } from '../../engine/execute.ts';
import type { EngineDeps, Ports, RunOutcome, RunSignals } from '../../engine/types.ts';
import { machineViews } from '../../engine/views.ts';
import { type ReadView, viewReader } from '../../facts/gather.ts';
import { withRunningPods } from '../../facts/running-pods.ts';
import { sharingReads } from '../../facts/shared-reads.ts';
import type { FactRef, View } from '../../facts/types.ts';
import { adviceOf } from '../../model/advice.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { RunEvent } from '../../model/events.ts';
import type { Finding } from '../../model/finding.ts';
import type { Digest, HostId, RunId } from '../../model/ids.ts';
import { withoutWaiting } from '../../plan/approved.ts';
import { changedNodes } from '../../plan/changed-nodes.ts';
import { asPlanned, leftOutWorkers, unreachableWorkers } from '../../plan/left-out-workers.ts';
import { recordKeelson, unlessOlder } from '../../plan/older-keelson.ts';
import { plan as planner } from '../../plan/planner.ts';
import { type Policy, standardPolicy } from '../../plan/policy.ts';
import { beingAdopted } from '../../plan/refusals/ownership/adoption.ts';
import { withoutMajority } from '../../plan/refusals/unreachable-hosts.ts';
import { newerVersion } from '../../plan/refusals/vault/newer-version.ts';
import type { Intent, Plan, PlanResult } from '../../plan/types.ts';
import { withSuitableDefaults } from '../../state/defaults.ts';
import { isDestroyed, namedDestroyed } from '../../state/etcd/destroyed.ts';
import { isUnreachable } from '../../state/nodes/leaving-machine.ts';
import { accessIn } from '../../state/removals.ts';
import { newerMark } from '../../state/vault/marks.ts';
import { recordJoining } from '../../steps/vault/joining.ts';
import { recordSecurityFlags } from '../../steps/vault/last-applied-settings.ts';
import { readWhole } from '../open/whole-view.ts';
import { recordRemovals } from '../removals.ts';
import type { Checkout, Meant } from '../undo/checkout.ts';
import { recordingFirstRun, recordRun } from '../undo/record.ts';
import { unlessUndoing } from '../undo/refusal.ts';
import { fetchVault } from '../vault/fetch.ts';
import { keeperOfRun } from '../vault/in-run.ts';
import { planWithMembersBack } from './await-members.ts';
import { withoutTimers } from './hold-off-timers.ts';
import { type Operator, runLocked } from './locked-run.ts';

export type { Operator };

/** The configuration of the cluster, with the files that belong to it. */
export interface Subject {
  config: ClusterConfig;
  configDigest: Digest;
  software: Software;
  /** PEM of the CA that the configuration names; null when keelson creates the CA. */
  configuredCa: string | null;
  files: OperatorFiles;
  renewal?: Renewal;
  checkout?: Checkout;
  meant?: Meant;
  /** The reason why the software source or the files could not be read. If set, `software` or `files` is a placeholder, and every plan is refused. */
  softwareUnread?: Finding;
  /** The reason why the vault's directory may lack the newest version. If set, every plan but a reset is refused. */
  vaultProblem?: Finding;
}

export interface MadePlan {
  result: PlanResult;
  view: View;
}

/** Reads only these facts, which is much faster than reading all. Look up a machine's facts with `factIfKnown`, because the others are missing. */
export function readSome(subject: Subject, ports: Ports, refs: readonly FactRef[], signal: AbortSignal): Promise<View> {
  return readWhole(readerOf(subject, ports, standardPolicy), null, ports.clock, signal, refs);
}

export function readAll(subject: Subject, ports: Ports, signal: AbortSignal): Promise<View> {
  return readWhole(readerOf(subject, ports, standardPolicy), null, ports.clock, signal);
}

/**
 * Reads all facts and makes a plan. Writes nothing. Facts in `seen` are reused only if the machines report that nothing has changed.
 *
 * Refusals and safety rules apply, but this function skips the checks that commands add: preflight, and those before an upgrade or a drain. So `apply` may refuse
 * a plan that it returns.
 */
export async function makePlan(
  subject: Subject,
  ports: Ports,
  intent: Intent,
  signal: AbortSignal,
  policy: Policy = standardPolicy,
  seen: View | null = null,
): Promise<MadePlan & { planned: View; readView: ReadView }> {
  const { readView, read } = await readCluster(subject, ports, policy, seen, signal);
  const { softwareUnread, vaultProblem, configDigest } = subject;
  const refusals: Policy['refusals'] = (...asked) => {
    // All other refusals would mislead if the vault is the wrong one.
    const old = vaultProblem === undefined || intent.kind === 'reset' ? newerVersion(...asked) : [vaultProblem];
    return old.length > 0
      ? old
      : [...policy.refusals(...asked), ...(softwareUnread === undefined ? [] : [softwareUnread])];
  };
  const now = ports.clock.now().toISOString();
  const planWith = (view: View) =>
    planner(view, withRecorded(view, intent), { ...policy, refusals }, configDigest, now);
  const draft = planWith(read);
  // Pods are read only for the nodes that change, so an empty plan reads none.
  const view = await withRunningPods(read, changedNodes(draft.result, read), ports.kube, signal);
  const { result, view: planned } = view === read ? draft : planWith(view);
  const { vault } = view.facts;
  const allowed = unlessOlder(result, vault.is === 'known' ? vault.value : null, intent.kind);
  const hasNewestLog = isOpen(view) && vaultProblem === undefined && newerVersion(view, intent).length === 0;
  return {
    result: hasNewestLog ? await unlessUndoing(allowed, subject, ports.vault, intent) : allowed,
    view,
    planned,
    readView,
  };
}

/** Adds the machines that an earlier restore has recorded as destroyed, so that nobody has to name them again. */
function withRecorded(view: View, intent: Intent): Intent {
  if (intent.kind !== 'restore') return intent;
  const recorded = namedDestroyed(view).filter((host) => isUnreachable(view, host));
  return { ...intent, destroyed: [...new Set([...intent.destroyed, ...recorded])] };
}

function readerOf(subject: Subject, ports: Ports, policy: Policy): ReadView {
  const { renewal } = subject;
  return viewReader({
    config: subject.config,
    software: subject.software,
    configuredCa: subject.configuredCa,
    files: subject.files,
    hosts: new Map([...ports.machines].map(([id, machine]) => [id, machine.read])),
    etcd: ports.etcd,
    kube: ports.kube,
    vault: ports.vault,
    cache: ports.cache,
    clock: ports.clock,
    bundleKubeadm: ports.bundleKubeadm,
    desire: renewal === undefined ? policy.desire : (...given) => ({ ...policy.desire(...given), renewal }),
  });
}

export interface RunRequest {
  intent: Intent;
  /** The run must lock a majority of these machines. The default is all machines. The engine locks any other machine before it first writes to that machine. */
  lockOn?: readonly HostId[];
  /** The plan that the user has approved. The run is refused if the fresh plan has a step that this plan lacks. */
  approved: Plan;
  /** The facts from the earlier planning. The run reuses those that have not changed, and skips machines that were already dead. */
  seen?: View;
  emit: (event: RunEvent) => void;
  /** Receives a finding for each unreachable machine that the fresh plan leaves out. */
  leftOut?: (found: readonly Finding[]) => void;
  /** Receives messages that belong to no step: unreachable machines, locks that were taken over. */
  note: (text: string) => void;
  signals: RunSignals;
  question?: EngineDeps['question'];
}

export interface Ran<V = View> extends RunOutcome<V> {
  run: RunId;
  plan: Plan;
}

/**
 * Opens the journal, takes the lock, stops leftover commands of earlier runs, and plans again with fresh facts. Runs the new plan only if the approved plan
 * contains all its steps. Returns `nothing-to-do` if the new plan is empty.
 *
 * This function skips the same checks as {@link makePlan}. It also makes no backup before an upgrade, and tests no pods afterwards. `apply` does all of that.
 */
export async function runPlan(
  subject: Subject,
  all: Ports,
  operator: Operator,
  request: RunRequest,
  policy: Policy = standardPolicy,
): Promise<Ran | 'nothing-to-do'> {
  const ports = withoutDead(all, request.seen, request.intent);
  const mayChange = (view: View | undefined): void => {
    const adopting = view === undefined || request.intent.kind === 'adopt' ? [] : beingAdopted(view);
    if (adopting.length > 0) throw refused(adopting);
  };
  // This is checked before the lock is taken, because taking the lock already writes to the machines.
  mayChange(request.seen);
  const { clock } = ports;
  const { cancel, stop } = request.signals;
  const { lockOn, intent, seen } = request;
  const leftOut = seen === undefined ? null : leftOutWorkers(seen, intent);
  const lockable = [...ports.machines.values()].filter(({ id }) => leftOut?.has(id) !== true).map((m) => m.lock);
  // A worker that `prepare` leaves out may have no disk space even for the lock. A machine that counts for the majority is always locked.
  const { held: full = [] } = intent.kind === 'prepare' ? intent : {};
  const locks = lockable.filter(({ id, counts }) => lockOn?.includes(id) ?? (counts !== false || !full.includes(id)));
  const limits = limitsOf(subject.config);
  const cluster = subject.config.metadata.name;
  const { note, signals } = request;
  const locking = { cluster, locks, lockable, operator, leftoverMs: limits.leftoverMs, note, signals };
  return runLocked(ports, locking, async ({ run, lock, locked, journal, engineBegins }) => {
    const signal = AbortSignal.any([cancel, stop]);
    const recording = { ...ports, vault: recordingFirstRun(ports.vault, subject, intent, lock.holder) };
    const keeper = await keeperOfRun(recording, {
      subject,
      intent,
      seen,
      locks,
      lock,
      locked,
      limits,
      note,
      signal: stop,
    });
    const kept = { ...ports, vault: keeper.vault };
    const fresh = await planWithMembersBack(
      () => makePlan(subject, kept, request.intent, signal, policy, request.seen),
      { clock, note, signal },
    );
    if (!fresh.result.ok) throw refused(fresh.result.refusals);
    mayChange(fresh.view);
    const { warnings } = fresh.result;
    const plan = withoutWaiting(fresh.result.plan, request.approved);
    request.leftOut?.(warnings);
    if (plan.steps.length === 0) return 'nothing-to-do';
    policy.approves(plan, request.approved);
    await ports.runStore.savePlan(plan.digest, plan);
    await recordKeelson(ports.vault, intent);
    if (['apply', 'rotate', 'revoke'].includes(intent.kind)) await recordRemovals(ports, accessIn(fresh.view));
    await recordRun(ports.vault, fresh.view.facts.vault, subject, intent, lock.holder);
    const view = await recorded(ports, fresh.planned, request.intent);
    await recordDestroyed(ports, view, intent);
    await keeper.store(newerMark(fresh.view)?.mark.serial);
    engineBegins();
    const held = { view: fresh.view, run, note, signal };
    const outcome = await withoutTimers(ports, held, () =>
      executePlan(
        plan,
        {
          cluster,
          holder: lock.holder,
          locks,
          locked,
          machines: withoutDead(ports, fresh.view, request.intent).machines,
          view,
          readView: async (...asked) => asPlanned(await fresh.readView(...asked), fresh.planned),
          views: machineViews,
          kinds: policy.kinds,
          rules: policy.rules,
          etcd: ports.etcd,
          kube: sharingReads(ports.kube),
          pki: ports.pki,
          vault: keeper.vault,
          vaultMark: keeper.mark,
          clock,
          random: ports.random,
          ...(ports.runLocally === undefined ? {} : { runLocally: ports.runLocally }),
          journal,
          emit: request.emit,
          limits,
          ...(request.question === undefined ? {} : { question: request.question }),
        },
        signals,
      ),
    );
    return { ...outcome, run, plan };
  }).catch((error: unknown) => {
    throw withWayOut(error, seen, intent);
  });
}

/** Replaces the general advice of a lock without a majority by that for the machines that do not answer. */
function withWayOut(error: unknown, seen: View | undefined, intent: Intent): unknown {
  if (!(error instanceof KeelsonError) || error.code !== 'lock.no-majority' || seen === undefined) return error;
  const advice = withoutMajority(seen, intent);
  return advice === null ? error : new KeelsonError(error.code, error.message, { ...error.details, ...advice });
}

/**
 * Records in the vault which machines are joining, and which security flags the run adds or removes. If there is no vault yet, the step that creates the vault
 * records the machines.
 */
async function recorded({ vault }: Ports, view: View, { kind }: Intent): Promise<View> {
  if (!isOpen(view) || (kind !== 'apply' && kind !== 'rotate' && kind !== 'restore')) return view;
  return recordSecurityFlags(vault, kind === 'rotate' ? view : await recordJoining(vault, view));
}

/** Records the machines that a confirmed restore names with `--destroyed`, before it stops anything. */
async function recordDestroyed({ vault }: Ports, view: View, intent: Intent): Promise<void> {
  const named = intent.kind === 'restore' ? intent.destroyed : [];
  const added = named.filter((host) => isUnreachable(view, host) && !isDestroyed(view, host));
  if (added.length > 0 && isOpen(view)) await vault.recordDestroyed(added);
}

/**
 * Removes dead machines from `ports.machines`: unreachable workers, and unreachable machines that are leaving or were declared destroyed. The run neither
 * locks these machines nor waits for them.
 */
export function withoutDead(ports: Ports, seen: View | undefined, intent: Intent): Ports {
  if (seen === undefined) return ports;
  const leaving = seen.desired.leaving.filter(({ host, replaced }) => !replaced && isUnreachable(seen, host));
  const { destroyed = [] } = intent.kind === 'restore' || intent.kind === 'survivors' ? intent : {};
  const gone = [...destroyed, ...namedDestroyed(seen)].filter((host) => isUnreachable(seen, host));
  const dead = new Set([...leaving.map(({ host }) => host), ...unreachableWorkers(seen, intent), ...gone]);
  return { ...ports, machines: new Map([...ports.machines].filter(([id]) => !dead.has(id))) };
}

/** Returns the plan. Throws when it was refused. */
export function planOf(result: PlanResult): Plan {
  if (!result.ok) throw refused(result.refusals);
  return result.plan;
}

/** Returns an error with the code and message of the first refusal. Its `findings` contain all refusals. */
export function refused(refusals: readonly Finding[]): KeelsonError {
  const [first] = refusals;
  if (first === undefined) throw new Error('a refusal without a reason');
  return new KeelsonError(first.code, first.message, {
    ...adviceOf(first),
    ...(first.host === undefined ? {} : { host: first.host }),
    findings: refusals,
  });
}

function limitsOf(config: ClusterConfig) {
  return {
    steps: config.spec.concurrency.hosts * 2,
    stepsPerHost: 2,
    hostReturnMs: goDurationSeconds(config.spec.timeouts.hostReturn) * 1000,
    leftoverMs: goDurationSeconds(config.spec.timeouts.lostCommand) * 1000,
    patience: patienceOf(config).starts,
  };
}

function isOpen({ facts: { vault } }: View): boolean {
  return vault.is === 'known' && vault.value.is === 'open';
}

const MOST_FETCHES = 3;

/** Reads all facts. They are read once more in the rare case that they show other defaults to suit the cluster. */
async function readCluster(
  subject: Subject,
  ports: Ports,
  policy: Policy,
  seen: View | null,
  signal: AbortSignal,
): Promise<{ readView: ReadView; read: View }> {
  const first = readerOf(subject, ports, policy);
  let read = await readWhole(first, seen, ports.clock, signal);
  // A colleague's run may have gone on since the vault was fetched.
  for (let tries = 0; tries < MOST_FETCHES && subject.vaultProblem === undefined; tries += 1) {
    const newer = newerMark(read);
    if (newer === undefined) break;
    await fetchVault(ports, subject.config.metadata.name, undefined, signal);
    if (((await ports.vaultCache.state()).known?.mark.serial ?? 0) < newer.mark.serial) break;
    read = await readWhole(first, null, ports.clock, signal);
  }
  const config = withSuitableDefaults(read);
  if (config === null) return { readView: first, read };
  const readView = readerOf({ ...subject, config }, ports, policy);
  return { readView, read: await readWhole(readView, null, ports.clock, signal) };
}
