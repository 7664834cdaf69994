import { executePlan } from '../../engine/execute.ts';
import { setViews } from '../../engine/set-views.ts';
import type { EngineLimits } from '../../engine/types.ts';
import { type EtcdClusterView, type ReadSetOptions, readSet } from '../../etcd-cluster/facts/view.ts';
import { planSet } from '../../etcd-cluster/plan/planner.ts';
import { planSetReset } from '../../etcd-cluster/plan/reset.ts';
import { planSetRestore, type SetRestore } from '../../etcd-cluster/plan/restore.ts';
import { planSetRotation } from '../../etcd-cluster/plan/rotate.ts';
import { setRules } from '../../etcd-cluster/plan/rules.ts';
import { objectNames } from '../../etcd-cluster/render/names.ts';
import { receiver } from '../../etcd-cluster/render/restore-pod.ts';
import { setStepKinds } from '../../etcd-cluster/steps/index.ts';
import { progressOf } from '../../host/uplink.ts';
import { KeelsonError } from '../../model/errors.ts';
import { type Digest, type HostId, KUBERNETES } from '../../model/ids.ts';
import { checkApproved } from '../../plan/approved.ts';
import { recordKeelson, unlessOlder } from '../../plan/older-keelson.ts';
import type { IntentOf, Plan, PlanResult } from '../../plan/types.ts';
import type { Artefact, LockHost, WriteHost } from '../../ports/host.ts';
import { leaseLock } from '../../ports/lease-lock.ts';
import type { Machine } from '../../ports/machine.ts';
import type { VaultState } from '../../ports/vault.ts';
import { type Operator, runLocked } from '../run/locked-run.ts';
import { type Ran, type RunRequest, refused } from '../run/run.ts';
import type { EtcdClusterContext } from './open.ts';

const LIMITS: EngineLimits = { steps: 8, stepsPerHost: 8, hostReturnMs: 600_000, leftoverMs: 0 };

export interface SetPlan {
  result: PlanResult;
  view: EtcdClusterView;
}

export type SetIntent = 'apply' | 'reset' | IntentOf<'rotate'> | SetRestore;

/** Reads the objects of an etcd on Kubernetes, and makes a plan. Changes nothing. */
export async function planEtcdCluster(
  context: EtcdClusterContext,
  signal: AbortSignal,
  intent: SetIntent = 'apply',
): Promise<SetPlan> {
  const now = context.clock.now().toISOString();
  const view = await read(context, intent, signal);
  const result = resultOf(view, context.configDigest, now, intent);
  return { result: unlessOlder(result, await readableVault(context), 'apply'), view };
}

/** Returns null if the vault cannot be read. The facts report that if the etcd needs its vault. */
export function readableVault({ vault }: EtcdClusterContext): Promise<VaultState | null> {
  return vault.read().catch(() => null);
}

function resultOf(view: EtcdClusterView, config: Digest, now: string, intent: SetIntent): PlanResult {
  if (intent === 'apply') return planSet(view, config, now);
  if (intent === 'reset') return planSetReset(view, config, now);
  return 'kind' in intent ? planSetRotation(view, config, now, intent) : planSetRestore(view, config, now, intent);
}

function read(
  context: EtcdClusterContext,
  intent: SetIntent,
  signal: AbortSignal,
  options: ReadSetOptions = {},
): Promise<EtcdClusterView> {
  const now = context.clock.now().toISOString();
  return readSet(context, { on: KUBERNETES, signal }, context.config, now, {
    ...options,
    text: context.text,
    isReset: intent === 'reset',
  });
}

/** Returns a map with one pseudo-machine that represents the Kubernetes API. The engine takes its lock on this machine. */
export function machinesOf(context: EtcdClusterContext): ReadonlyMap<HostId, Machine> {
  return new Map([[KUBERNETES, apiAsMachine(lockOf(context), context)]]);
}

function lockOf({ config, kube, clock }: EtcdClusterContext): LockHost {
  const { namespace } = config.metadata;
  return leaseLock({ id: KUBERNETES, namespace, name: objectNames(config).lease, kube, clock });
}

/** Takes the lock, plans again and runs the new plan. The new plan may contain only steps that the approved plan also has. */
export async function applyEtcdCluster(
  context: EtcdClusterContext,
  operator: Operator,
  { approved, emit, note, signals }: Pick<RunRequest, 'emit' | 'note' | 'signals'> & { approved: Plan },
  intent: SetIntent = 'apply',
): Promise<Ran<EtcdClusterView> | 'nothing-to-do'> {
  const { config, kube, runStore, etcd, pki, vault, clock, random } = context;
  const lock = lockOf(context);
  const ports = { clock, random, runStore, kube };
  const locking = {
    cluster: config.metadata.name,
    locks: [lock],
    lockable: [lock],
    operator,
    leftoverMs: LIMITS.leftoverMs,
    note,
    signals,
  };
  return runLocked(ports, locking, async ({ run, lock: taken, locked, journal, engineBegins }) => {
    const signal = AbortSignal.any([signals.cancel, signals.stop]);
    await stamp(context, taken.fence, signal);
    const { result, view } = await planEtcdCluster(context, signal, intent);
    if (!result.ok) throw refused(result.refusals);
    const { plan } = result;
    if (plan.steps.length === 0) return 'nothing-to-do';
    checkApproved(plan, approved);
    await runStore.savePlan(plan.digest, plan);
    if ((await readableVault(context)) !== null) await recordKeelson(vault, plan.intent);
    engineBegins();
    const outcome = await executePlan(
      plan,
      {
        cluster: config.metadata.name,
        holder: taken.holder,
        locks: [lock],
        locked,
        machines: new Map([[KUBERNETES, apiAsMachine(lock, context)]]),
        view,
        readView: (_refs, _seen, asked) => read(context, intent, asked, { tls: view.desired.tls }),
        views: setViews,
        kinds: setStepKinds,
        rules: setRules,
        etcd,
        kube,
        pki,
        vault,
        clock,
        random,
        journal,
        emit,
        limits: LIMITS,
      },
      signals,
    );
    return { ...outcome, run, plan };
  });
}

/**
 * Writes this run's fencing number to an annotation on each Kubernetes object of the etcd cluster, such as its StatefulSet. This changes each object's
 * resourceVersion. The API server then rejects delayed writes of an earlier run, because they carry the old resourceVersion.
 */
async function stamp(context: EtcdClusterContext, fence: number, signal: AbortSignal): Promise<void> {
  const call = { on: KUBERNETES, signal };
  const { kube, config } = context;
  const { facts } = await readSet(context, call, config, '');
  if (facts.kube.is === 'unknown') return;
  const annotations = { 'keelson.dev/fence': String(fence) };
  await Promise.all(
    [...facts.kube.value.objects.values()].map(async ({ live }) => {
      if (live === null) return;
      const { apiVersion, kind, metadata } = live;
      const ref = { apiVersion, kind, name: metadata.name, namespace: config.metadata.namespace };
      const answer = await kube.mergePatch(call, ref, { metadata: { annotations } });
      if (answer.is === 'refused')
        throw new KeelsonError('kube.refused', `${kind} ${metadata.name}: ${answer.message}`);
    }),
  );
}

/**
 * Adapts the Kubernetes API to the engine's `Machine` interface. This machine can be locked, but cannot run commands. Writing a file to `POD:PATH` on it copies
 * the file into that pod.
 */
function apiAsMachine(lock: LockHost, { config, clock, sendToPod }: EtcdClusterContext): Machine {
  async function refuse(): Promise<never> {
    throw new KeelsonError('internal', 'shell commands cannot run through the Kubernetes API');
  }
  async function putArtefact(artefact: Artefact, signal: AbortSignal): Promise<'written'> {
    const { path: to, content, sizeBytes } = artefact;
    const [pod = '', path = ''] = to.split(':');
    if (content === undefined) return refuse();
    const { namespace } = config.metadata;
    const { container } = receiver;
    await sendToPod(
      { namespace, pod, container, path, sizeBytes },
      counted(content(), progressOf(artefact, 0, clock)),
      signal,
    );
    return 'written';
  }
  const id = KUBERNETES;
  const host: WriteHost = { id, runAll: refuse, run: refuse, putFiles: refuse, putArtefact };
  return { id, read: host, lock, bind: () => host };
}

/** Passes the chunks on, and tells `progress` how many bytes have been taken. */
async function* counted(chunks: AsyncIterable<Uint8Array>, progress: (bytes: number) => void) {
  let bytes = 0;
  for await (const chunk of chunks) {
    yield chunk;
    bytes += chunk.length;
    progress(bytes);
  }
}
