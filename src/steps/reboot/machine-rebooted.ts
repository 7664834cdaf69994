import { staticPodComponents } from '../../desired/components.ts';
import { KUBELET } from '../../desired/units.ts';
import { kubeletExit } from '../../diagnosis/component-cause.ts';
import { machineProbe } from '../../facts/machine.ts';
import { askFact } from '../../facts/probe.ts';
import type { View } from '../../facts/types.ts';
import type { ErrorCode } from '../../model/codes.ts';
import { KeelsonError } from '../../model/errors.ts';
import { refusal } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { joinWords, sanitizedLine } from '../../model/text.ts';
import { reboot } from '../../ports/commands/node/reboot.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { isLeader } from '../../state/etcd/quorum.ts';
import { factIfKnown, hasExited } from '../../state/fact.ts';
import { isInMaintenance } from '../../state/nodes/cordoned.ts';
import { nextBoot } from '../../state/nodes/next-boot.ts';
import { balancerServices, machineFacts, notBack } from '../../state/nodes/reboot.ts';
import { returnNode, usersCommandChanges } from '../drain/drain-node.ts';
import { readNodeLogs } from '../kubernetes/kubeadm/run-kubeadm.ts';
import { textParams } from '../lib/params.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { type Change, defineStep, type StepVerdict } from '../lib/types.ts';
import { waitUntil } from '../lib/wait.ts';
import { nodeToDrain, prepareReboot, refreshView } from './prepare-reboot.ts';

const POLL_MS = 1_000;
/** How long a machine may still answer after the reboot command. Services may take 90 s to stop. */
const GOES_DOWN_MS = 180_000;
/** Most machines are back within this time, so the first signal lets their step finish. */
const QUICK_RETURN_MS = 60_000;

/** Errors that are expected while a machine shuts down, is offline, or starts its services. */
const PASSING: ReadonlySet<ErrorCode> = new Set([
  'host.unreachable',
  'host.timeout',
  'host.auth',
  'host.shell',
  'host.command-failed',
]);

/**
 * Drains and reboots a machine, and waits until it is healthy again. `from` is the machine's boot id before the reboot. The step reboots only while the machine
 * still has this boot id, so an interrupted step never causes a second reboot.
 */
export const machineRebooted = defineStep<{ from: string }, { from: string }>({
  kind: 'machine-rebooted',
  risk: 'disruptive',
  attempts: 2,
  settleMs: 60_000,
  parse: textParams('from'),
  stops: (_params, view, on) => [
    ...(view.desired.controlPlanes.has(on) ? staticPodComponents : []),
    ...(balancerServices(view).includes(on) ? ['load-balancer' as const] : []),
  ],
  title: (_params, on) => `reboot ${on}`,
  reads: (_params, on) => [{ on, fact: 'machine' }, { on, fact: 'units' }, 'etcd', 'kube', 'vault'],
  judge: ({ from }, view, on): StepVerdict => {
    if (machineFacts(view, on)?.bootId !== from) return afterwards(view, on);
    if (nodeToDrain(view, on) !== undefined && liveCluster(view) === null)
      return { is: 'blocked', finding: refusal('kube.unreachable', 'no API server is ready to evict pods', on) };
    return { is: 'needed', changes: changesOf(view, on), ...effectOf(view, on) };
  },
  apply: async ({ from }, ctx, view, on) => {
    const machine = machineFacts(view, on);
    if (machine?.bootId === from) {
      if (machine.reboots !== true) await prepareReboot(ctx, view, on);
      await boot(ctx, view, on, from);
    }
    await works(ctx, view, on);
    if (view.desired.nodes.some(({ host }) => host === on)) await returnNode(ctx, view, on);
  },
});

/**
 * The user's command `spec.upgrade.onDrainedNode` may leave a worker in need of a reboot. If so, this reboots the worker while it is still drained, which saves
 * a second drain.
 */
export async function rebootIfAsked(ctx: StepContext, view: View, on: HostId): Promise<void> {
  if (view.desired.config.spec.upgrade?.onDrainedNode === undefined) return;
  const now = await refreshView(ctx, view, on);
  const machine = machineFacts(now, on);
  if (machine?.rebootFor === undefined) return;
  const [obstacle] = nextBoot(now, on);
  if (obstacle !== undefined) return ctx.note(`not rebooting: ${obstacle.message}`, 'important');
  await boot(ctx, view, on, machine.bootId);
  await works(ctx, view, on);
}

async function boot(ctx: StepContext, view: View, on: HostId, from: string): Promise<void> {
  ctx.note('rebooting');
  await tell(ctx, from);
  await hasBooted(ctx, view, on, from);
}

/** Returns what is left to do for a machine that has already rebooted: waiting until it is healthy, and uncordoning its node. */
function afterwards(view: View, on: HostId): StepVerdict {
  const why = notBack(view, on);
  const changes: Change[] = [
    ...(why === null ? [] : [{ summary: `wait, because ${why}` }]),
    ...(isInMaintenance(view, on) ? [{ summary: 'uncordon it, and wait for its pods' }] : []),
  ];
  if (changes.length === 0) return { is: 'satisfied' };
  return { is: 'needed', changes, risk: 'safe', title: `wait until ${on} is back` };
}

function changesOf(view: View, on: HostId): Change[] {
  const packages = machineFacts(view, on)?.rebootFor ?? [];
  const reason = packages.length === 0 ? '' : `, for ${joinWords(packages.map(sanitizedLine))}`;
  return [
    ...(nodeToDrain(view, on) === undefined ? [] : [{ summary: 'drain the node, and uncordon it afterwards' }]),
    ...(view.desired.nodes.some(({ host }) => host === on)
      ? usersCommandChanges(view, nodeToDrain(view, on) !== undefined)
      : []),
    ...(isLeader(view, on) && view.desired.members.length > 1
      ? [{ summary: 'transfer etcd’s leadership to another member' }]
      : []),
    { summary: `reboot it${reason}` },
  ];
}

function effectOf({ desired }: View, on: HostId): { effect?: string } {
  const { members, controlPlanes } = desired;
  const isOnlyServer = controlPlanes.size === 1 && controlPlanes.has(on);
  if (isOnlyServer) return { effect: 'It is the only API server: the API is unavailable until it is back.' };
  const isOnlyMember = members.length === 1 && members[0]?.host === on;
  return isOnlyMember ? { effect: 'It is the only member of etcd: nobody can read or write until it is back.' } : {};
}

/**
 * Sends the reboot command. Connection errors are ignored, because the reboot may close the connection before the answer arrives. The caller then waits for a
 * new boot id, which shows whether the command has worked.
 */
async function tell(ctx: StepContext, from: string): Promise<void> {
  try {
    await runOrThrow(ctx, reboot(from));
  } catch (error) {
    ctx.signal.throwIfAborted();
    if (!(error instanceof KeelsonError) || (error.code !== 'host.unreachable' && error.code !== 'host.timeout'))
      throw error;
  }
}

/**
 * Waits for the machine. A signal ends a wait that has become long, and the next run resumes it. A time limit does not, because nobody may be there to uncordon
 * the node.
 */
function awaitReturn(ctx: StepContext, within: string, look: () => Promise<string | null>): Promise<string | null> {
  const begin = ctx.clock.monotonicMs();
  return waitUntil(ctx, { within, everyMs: POLL_MS, mayStop: false, tells: true }, async () => {
    const state = await look();
    const { aborted, reason } = ctx.idle;
    const isSignalled = aborted && !(reason instanceof KeelsonError && reason.code === 'timeout');
    if (state === null || !isSignalled || ctx.clock.monotonicMs() - begin < QUICK_RETURN_MS) return state;
    throw new KeelsonError('interrupted', `interrupted while ${state}`, { cause: reason });
  });
}

async function hasBooted(ctx: StepContext, view: View, on: HostId, from: string): Promise<void> {
  const { hostReturn } = view.desired.config.spec.timeouts;
  const begin = ctx.clock.monotonicMs();
  const goesDownMs = GOES_DOWN_MS * (ctx.patience ?? 1);
  let stays = false;
  const late = await awaitReturn(ctx, hostReturn, async () => {
    try {
      const { bootId } = await askFact(ctx.host, machineProbe, view.desired, ctx.signal);
      if (bootId !== from) return null;
      stays = ctx.clock.monotonicMs() - begin > goesDownMs;
      return stays ? null : 'waiting: it goes down';
    } catch (error) {
      ctx.signal.throwIfAborted();
      if (error instanceof KeelsonError && !PASSING.has(error.code)) throw error;
      return 'waiting: it boots';
    }
  });
  if (stays)
    throw notReturned(on, `it still runs ${Math.round(goesDownMs / 60_000)} minutes after it was told to reboot`);
  if (late !== null) throw notReturned(on, `it does not answer ${hostReturn} after it was told to reboot`);
}

async function works(ctx: StepContext, view: View, on: HostId): Promise<void> {
  const { hostReturn } = view.desired.config.spec.timeouts;
  const late = await awaitReturn(ctx, hostReturn, async () => {
    const now = await refreshView(ctx, view, on);
    const why = notBack(now, on);
    if (why === null) return null;
    const exits = hasExited(factIfKnown(now.facts, on, 'units')?.get(KUBELET));
    return `waiting: ${(exits ? await whyKubeletExits(ctx) : null) ?? why}`;
  });
  if (late !== null) throw notReturned(on, `${late.replace(/^waiting: /, '')}, ${hostReturn} after its boot`);
}

async function whyKubeletExits(ctx: StepContext): Promise<string | null> {
  const logs = await readNodeLogs(ctx, (text) => text);
  if (logs === null || logs.complaints.length === 0) return null;
  return `its kubelet exits after each start: ${sanitizedLine(kubeletExit(logs))}`;
}

function notReturned(on: HostId, why: string): KeelsonError {
  return new KeelsonError('reboot.not-back', `${on} has not come back from its reboot: ${why}`, { host: on });
}
