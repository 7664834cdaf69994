import { readyServers } from '../../facts/ready-servers.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { joinWords } from '../../model/text.ts';
import { usersCommand } from '../../ports/commands/users-command.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { desiredNode } from '../../state/cluster-view.ts';
import { AWAITED, isAgent } from '../../state/nodes/awaited-pods.ts';
import { listed } from '../../state/nodes/leaving-pods.ts';
import { annotate, cordon, uncordon } from '../kubernetes/node/cordon.ts';
import type { Change } from '../lib/types.ts';
import { addedPressures } from './added-pressures.ts';
import { anyServer } from './any-server.ts';
import { awaitAgents, awaitReplacements, readAwaited, recordWorkloads, updateAwaited } from './awaited-workloads.ts';
import { type Drain, evictPods } from './evict-pods.ts';
import { takeTurn } from './take-turn.ts';
import { mustSucceed, oneLine } from './users-command.ts';

// A node is upgraded, rebooted or given new settings between the calls of `drainNode` and `returnNode`.

export interface DrainOptions {
  purpose: 'upgrade' | 'reboot' | 'rebuild' | 'kubelet';
  /** Whether the node's pods are evicted. Even if they are not, keelson waits after the upgrade or reboot until they are ready. */
  evicts: boolean;
  /** A final check after the drain, which rejects if the machine must not be stopped any more. Another machine may have failed during a long drain. */
  check?: () => Promise<void>;
}

/**
 * Prepares a node for an upgrade, a reboot or new settings. Waits until the node may be drained, cordons it, records its workloads, and evicts its
 * pods. For an upgrade or a reboot, it then runs `spec.upgrade.onDrainedNode`. If any of this fails, the node is uncordoned: nothing has changed its kubelet
 * yet, so it can still run pods.
 */
export async function drainNode(
  ctx: StepContext,
  view: View,
  on: HostId,
  { purpose, evicts, check }: DrainOptions,
): Promise<void> {
  const { name: node, role } = desiredNode(view, on);
  // No pod can move without an API server. A worker waits for one. A control plane does not, because its own change may repair the API server.
  if (role === 'control-plane' && readyServers(view).length === 0) return check?.();
  const drain: Drain = { node, purpose, ask: anyServer(ctx, view, on) };
  if (role === 'worker') await takeTurn(ctx, view, drain);
  try {
    if (evicts) await drain.ask((call) => cordon(ctx, call, node));
    await recordWorkloads(ctx, drain);
    if (evicts) await evictPods(ctx, view, drain);
    if (purpose === 'upgrade' || purpose === 'reboot') await runUsersCommand(ctx, usersLine(view, evicts));
    await check?.();
  } catch (error) {
    ctx.signal.throwIfAborted();
    // A machine that has just become unreachable is not uncordoned. The engine waits for it, and repeats the step.
    if (error instanceof KeelsonError && error.code.startsWith('host.')) throw error;
    const lacks = await reopen(ctx, drain).catch(() => null);
    throw lacks !== null && evicts ? takesPodsAgain(error, node, lacks) : error;
  }
}

/**
 * Returns a node to service after its disruption. Waits until the node's DaemonSet pods are ready again, uncordons the node, and then waits until the
 * replacements of the evicted pods are ready. If a wait times out, or the node is newly under pressure, rejects with `drain.worse-off`, which stops the run.
 */
export async function returnNode(ctx: StepContext, view: View, on: HostId): Promise<void> {
  const { nodeReady, drain } = view.desired.config.spec.timeouts;
  const place = { node: desiredNode(view, on).name, ask: anyServer(ctx, view, on) };
  const awaited = await readAwaited(ctx, place);
  await awaitAgents(ctx, place, awaited?.filter(isAgent) ?? [], nodeReady);
  // Uncordons the node before waiting for the pods that replace the evicted ones, because some of these pods can run only on this node.
  await place.ask((call) => uncordon(ctx, call, place.node));
  await stopAtPressure(ctx, view, on);
  if (awaited === null) return;
  await awaitReplacements(
    ctx,
    place,
    awaited.filter((workload) => !isAgent(workload)),
    drain,
  );
  await place.ask((call) => annotate(ctx, call, place.node, AWAITED, null));
}

async function stopAtPressure(ctx: StepContext, view: View, on: HostId): Promise<void> {
  const added = await addedPressures(ctx, view, on);
  if (added.length === 0) return;
  throw new KeelsonError('drain.worse-off', `${on} evicts pods since keelson has worked on it: ${joinWords(added)}`, {
    host: on,
    action: `Free that resource on ${on}, and on the other nodes, which may fare the same. Then run the same command again.`,
  });
}

/** Returns the plan's entry for the user's shell command in `spec.upgrade.onDrainedNode`. The list is empty if the command will not run on this node. */
export function usersCommandChanges(view: View, evicts: boolean): readonly Change[] {
  const line = usersLine(view, evicts);
  return line === undefined ? [] : [{ summary: `run on it: ${oneLine(line)}` }];
}

/**
 * Returns the user's shell command from `spec.upgrade.onDrainedNode`, if it is to run on this node. It runs only on a drained node, or on a cluster's only
 * node, which cannot be drained.
 */
function usersLine({ desired: { config, nodes, away } }: View, evicts: boolean): string | undefined {
  return evicts || nodes.length + away.length === 1 ? config.spec.upgrade?.onDrainedNode : undefined;
}

async function runUsersCommand(ctx: StepContext, line: string | undefined): Promise<void> {
  if (line === undefined) return;
  ctx.note('running spec.upgrade.onDrainedNode');
  mustSucceed(ctx, `spec.upgrade.onDrainedNode on ${ctx.host.id}`, await ctx.host.run(usersCommand(line), ctx.signal));
}

async function reopen(ctx: StepContext, drain: Drain): Promise<readonly string[]> {
  await drain.ask((call) => uncordon(ctx, call, drain.node));
  return updateAwaited(ctx, drain);
}

function takesPodsAgain(error: unknown, node: string, lacks: readonly string[]): unknown {
  if (!(error instanceof KeelsonError)) return error;
  const missing = lacks.length === 0 ? '' : `, and evicted pods are not back yet: ${listed(lacks)}`;
  return new KeelsonError(error.code, `${error.message}; ${node} is uncordoned again${missing}`, {
    ...error.details,
    cause: error,
  });
}
