import type { View } from '../../facts/types.ts';
import { readBudgets, readNodePods } from '../../facts/upgrade/node-pods.ts';
import type { PlacedPod } from '../../facts/upgrade/types.ts';
import { selects } from '../../model/label-selector.ts';
import type { KubeApi, KubeCall } from '../../ports/kube-api.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { mayBeBound, mustLeave } from '../../state/nodes/leaving-pods.ts';
import { webhookTitle } from '../../state/nodes/pod-webhooks.ts';
import { workersAtOnce } from '../../state/nodes/worker-budget.ts';
import type { Drain } from './evict-pods.ts';
import { servedWebhooks } from './own-webhooks.ts';

/**
 * Waits until a worker may be drained in parallel with the others. This is decided now and not in the plan, because pods move and
 * workers fail during a run.
 */
export async function takeTurn(ctx: StepContext, view: View, { node, ask }: Drain): Promise<void> {
  const atOnce = workersAtOnce(view);
  const shares = async (call: KubeCall): Promise<readonly string[]> => {
    const pods = (await readNodePods(ctx.kube, call, node)).filter(mustLeave);
    const hooks = [...(await servedWebhooks(ctx.kube, call, pods)).keys()];
    return [...(await tightBudgets(ctx.kube, call, pods, atOnce)), ...hooks.map(webhookTitle)];
  };
  await ctx.takeTurn(async () => ({ atOnce, shares: atOnce === 1 ? [] : await ask(shares) }));
}

/**
 * Returns the PodDisruptionBudgets that allow too few evictions for `atOnce` parallel drains. A budget counts only if its pods may be unable to run on another
 * node.
 *
 * Nodes that share such a budget are not drained together. Otherwise two drains could deadlock: each uses up one budget, and waits for the other budget until
 * the drain times out.
 */
async function tightBudgets(kube: KubeApi, call: KubeCall, pods: readonly PlacedPod[], atOnce: number) {
  const pinned = pods.filter(mayBeBound);
  const found: string[] = [];
  for (const [namespace, own] of Map.groupBy(pinned, (pod) => pod.namespace))
    for (const { name, selector, expectedPods, desiredHealthy } of await readBudgets(kube, call, namespace)) {
      const here = own.filter((pod) => selector !== null && selects(selector, pod.labels)).length;
      if (here > 0 && expectedPods - desiredHealthy < here * atOnce)
        found.push(`PodDisruptionBudget ${namespace}/${name}`);
    }
  return found;
}
