import type { Node } from '../../../desired/nodes.ts';
import type { View } from '../../../facts/types.ts';
import { KeelsonError } from '../../../model/errors.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { type Limit, waitUntil } from '../../lib/wait.ts';

const POLL_MS = 1_000;

/** Describes the restart of one of several API servers. Local load balancers serve only their nodes, so a user's kubeconfig names one control plane. */
export function othersServe({ desired }: View): string {
  const isLocal = desired.config.spec.controlPlane?.loadBalancer?.kind === 'local';
  const users = isLocal ? ' A kubeconfig that names this one gets no answer until it is back.' : '';
  return `The other API servers keep serving meanwhile.${users}`;
}

/**
 * Waits for an API server, and then always rejects, so that the engine retries the step with fresh facts. A step calls this function when its facts contain no
 * ready API server.
 */
export async function retryWhenApiReady(ctx: StepContext, view: View): Promise<never> {
  const back = await awaitApiServer(ctx, view);
  throw new KeelsonError(
    'kube.unreachable',
    back ? 'no API server was ready when the step began' : 'no API server of the cluster is ready',
  );
}

/** Waits for an API server, and returns whether one became ready in time. The default timeout is long enough for a short outage of etcd or of the machine. */
export async function awaitApiServer(
  ctx: StepContext,
  { desired }: View,
  limit: Limit = { within: desired.config.spec.timeouts.nodeReady },
  among: readonly Pick<Node, 'host'>[] = desired.nodes.filter((node) => node.role === 'control-plane'),
): Promise<boolean> {
  ctx.note('waiting for an API server');
  const late = await waitUntil(ctx, { ...limit, everyMs: POLL_MS, mayStop: true }, async () => {
    for (const { host } of among) {
      const readiness = await ctx.kube.readyz({ on: host, signal: ctx.signal }).catch(() => null);
      ctx.signal.throwIfAborted();
      if (readiness?.is === 'ok' && readiness.ready) return null;
    }
    return 'none is ready';
  });
  return late === null;
}
