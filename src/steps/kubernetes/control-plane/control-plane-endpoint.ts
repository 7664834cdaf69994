import { parseEndpoint } from '../../../config/fields/address.ts';
import { takeoverMs } from '../../../desired/load-balancer.ts';
import { CA_FILE, endpointAnswer } from '../../../facts/load-balancer.ts';
import type { EndpointFact, View } from '../../../facts/types.ts';
import { KeelsonError } from '../../../model/errors.ts';
import type { HostId } from '../../../model/ids.ts';
import { runRead } from '../../../ports/answer.ts';
import { probeEndpoint } from '../../../ports/commands/load-balancer/load-balancer.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { apiPortOf } from '../../../state/adoption/own-proxies.ts';
import { desiredNode, liveCluster } from '../../../state/cluster-view.ts';
import { factOf } from '../../../state/fact.ts';
import { endpointFault, endpointText, endpointWord, mayWake } from '../../../state/network/endpoint.ts';
import { wordParam } from '../../lib/params.ts';
import { defineStep, type StepVerdict } from '../../lib/types.ts';
import { waitUntil } from '../../lib/wait.ts';

/**
 * How long to wait for keelson's own load balancer to respond. This includes the time that haproxy needs to detect a new API server: up to two health checks.
 * `awaitEndpoint` adds the time that keepalived needs to take the virtual IP.
 */
const OWN_WAIT_MS = 21_000;
/** How long to wait for the user's own load balancer. It should be set up already, so only its health checks of a new API server take time. */
const USERS_WAIT_MS = { open: 5_000, answers: 60_000 } as const;
const PAUSE_MS = 250;

type Params = { state: 'open' | 'answers' };

/**
 * Checks from a control plane that the cluster's endpoint responds. The param `state` says which response is required:
 * - `open`, before `kubeadm init` and before the machine's own join: any response is enough, even a refused connection or a load balancer without a backend. A
 *   timeout is an error, because joins would hang. {@link mayWake} describes the exception.
 * - `answers`, after the init or join: an API server of this cluster must respond.
 *
 * Source: "Creating Highly Available Clusters with kubeadm", on testing the connection to the load balancer.
 */
export const controlPlaneEndpoint = defineStep<Params, Params>({
  kind: 'control-plane-endpoint',
  risk: 'safe',
  settleMs: 10_000,
  parse: (params) => ({ state: wordParam(params, 'state', ['open', 'answers']) }),
  title: ({ state }, on) =>
    state === 'open'
      ? `check from ${on} that the endpoint can be reached`
      : `check from ${on} that the API answers at the endpoint`,
  reads: (_params, on) => [{ on, fact: 'endpoint' }, 'kube'],
  judge: ({ state }, view, on): StepVerdict => {
    const fact = factOf(view, on, 'endpoint');
    if (state === 'open' && joined(view, on)) return { is: 'satisfied' };
    if (fact !== null && (right(state, fact) || (state === 'open' && mayWake(view, fact)))) return { is: 'satisfied' };
    const seen = fact === null ? '' : `: ${endpointWord(fact)}`;
    return { is: 'needed', changes: [{ summary: `connect to ${endpointText(view)} from ${on}${seen}` }] };
  },
  apply: ({ state }, ctx, view, on) => awaitEndpoint(ctx, view, on, state),
});

/** Probes the control plane endpoint from machine `on` until it responds as `state` requires. Rejects with the reason if the wait times out. */
export async function awaitEndpoint(ctx: StepContext, view: View, on: HostId, state: Params['state']): Promise<void> {
  const own = { host: parseEndpoint(endpointText(view))?.host ?? '', port: apiPortOf(view), by: 'user' };
  const endpoint = view.desired.endpoint ?? own;
  const withinMs = endpoint.by === 'user' ? USERS_WAIT_MS[state] : OWN_WAIT_MS + takeoverMs(view.desired.loadBalancer);
  let fact: EndpointFact | null = null;
  const late = await waitUntil(ctx, { withinMs, everyMs: PAUSE_MS, mayStop: true, tells: true }, async () => {
    fact = await probe(ctx, endpoint);
    return right(state, fact) || (state === 'open' && mayWake(view, fact))
      ? null
      : `${endpointText(view)}: ${endpointWord(fact)}`;
  });
  if (late !== null && fact !== null) throw failure(view, on, fact);
}

async function probe(ctx: StepContext, { host, port }: { host: string; port: number }): Promise<EndpointFact> {
  const { stdout } = await runRead(ctx.host, probeEndpoint(host, port, CA_FILE), ctx.signal);
  return endpointAnswer(stdout);
}

function right(state: 'open' | 'answers', { is }: EndpointFact): boolean {
  return is === 'answers' || (state === 'open' && (is === 'refused' || is === 'silent' || is === 'not-ready'));
}

/**
 * Whether `kubeadm init` has finished, and the machine is a node of the cluster. Such a machine skips the endpoint check `open`, which accepts even a refused
 * connection. Only the stricter check `answers` applies, in which an API server must respond.
 */
function joined(view: View, on: HostId): boolean {
  const cluster = liveCluster(view);
  return cluster?.lacking.length === 0 && cluster.nodes.has(desiredNode(view, on).name);
}

function failure(view: View, on: HostId, fact: EndpointFact): KeelsonError {
  const { code, message, action } = endpointFault(view, on, fact);
  return new KeelsonError(code, message, { host: on, action });
}
