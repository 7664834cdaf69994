import { serviceAddresses } from '../../../desired/service-addresses.ts';
import { type PodTrouble, podTroubles } from '../../../diagnosis/pod-trouble.ts';
import type { View } from '../../../facts/types.ts';
import { KeelsonError } from '../../../model/errors.ts';
import type { HostId } from '../../../model/ids.ts';
import { ifAnswered, runRead } from '../../../ports/answer.ts';
import { reachProblems, serviceReach } from '../../../ports/commands/node/service-reach.ts';
import type { ReadHost } from '../../../ports/host.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { desiredNode, liveCluster, liveNodeNamed, nodeVanished } from '../../../state/cluster-view.ts';
import { hasOldNetwork } from '../../../state/network/network-change.ts';
import { isNetworkSeen, networkSeenOn } from '../../../state/network/network-seen.ts';
import { machineFacts } from '../../../state/nodes/reboot.ts';
import { verdictFor } from '../../lib/compare.ts';
import { defineStep } from '../../lib/types.ts';
import { waitUntil } from '../../lib/wait.ts';
import { retryWhenApiReady } from '../control-plane/api-server.ts';
import { watchPods } from './pod-watch.ts';

const LIMIT_MS = 120_000;
const PAUSE_MS = 1_000;

/**
 * Checks that the node reaches the cluster's Services and DNS through its own kube-proxy and the pod network. The check runs once, and again if the Node or
 * its machine is replaced. A node can be Ready even if kube-proxy cannot write the node's network rules.
 */
export const nodeNetwork = defineStep({
  kind: 'node-network',
  traits: { seenByApi: true },
  risk: 'safe',
  settleMs: 5_000,
  title: (_params, on) => `check that ${on} reaches Services and DNS`,
  reads: () => ['kube'],
  judge: (_params, view, on) => {
    const node = liveNodeNamed(view, desiredNode(view, on).name);
    return verdictFor(
      node !== undefined && isNetworkSeen(node, machineFacts(view, on)) && !hasOldNetwork(view, on)
        ? []
        : [{ summary: 'ask the cluster’s DNS for kubernetes.default, through a Service' }],
    );
  },
  apply: async (_params, ctx, view, on) => {
    const look = watchPods(ctx, view.desired);
    let troubles: readonly PodTrouble[] = [];
    const wait = { withinMs: LIMIT_MS, everyMs: PAUSE_MS, mayStop: true, tells: true };
    const late = await waitUntil(ctx, wait, async () => {
      const problem = (await unreachedServices(ctx, view))?.join('; ') ?? 'the test cannot run on the machine';
      if (problem === '') return null;
      const pods = await look(liveCluster(view)?.through, [desiredNode(view, on).name]);
      troubles = pods?.troubles ?? [];
      if (pods?.hopeless === true) throw await unreached(ctx, view, on, { problem, seen: troubles });
      return problem;
    });
    if (late !== null) throw await unreached(ctx, view, on, { problem: late, seen: troubles });
    const cluster = liveCluster(view);
    const node = liveNodeNamed(view, desiredNode(view, on).name);
    if (cluster === null) return retryWhenApiReady(ctx, view);
    if (node === undefined) throw nodeVanished(on, desiredNode(view, on).name);
    const ref = { apiVersion: 'v1', kind: 'Node', name: desiredNode(view, on).name };
    const call = { on: cluster.through, signal: ctx.signal };
    const annotations = networkSeenOn(node, machineFacts(view, on));
    const patched = await ctx.kube.mergePatch(call, ref, { metadata: { annotations } });
    if (patched.is === 'ok') return;
    throw new KeelsonError(
      'kube.refused',
      `the API server refused to annotate the node ${on}: ${'message' in patched ? patched.message : 'it does not exist'}`,
      {
        host: on,
        action:
          'Check that the Node exists, and that no admission policy refuses the change. Then run the same command again.',
      },
    );
  },
});

/** Tests the Services of the API and of DNS from a machine, and describes those that do not work. Returns null if the test cannot run. */
export async function unreachedServices(
  { host, signal }: { host: ReadHost; signal: AbortSignal },
  { desired: { config } }: View,
): Promise<readonly string[] | null> {
  const { api, dns } = serviceAddresses(config);
  const question = serviceReach(api, dns, `kubernetes.default.svc.${config.spec.network.dnsDomain}`);
  const answer = await ifAnswered(runRead(host, question, signal));
  return answer === null ? null : reachProblems(answer.stdout);
}

/**
 * Returns the error for a node that cannot reach Services, and names the pod that most likely causes it. Permanent problems rank first, then problems of the
 * node's own pods, then problems of shared pods such as CoreDNS. `seen` lists problems from earlier checks. They count too, because a crash-looping container
 * may be running at this moment.
 */
async function unreached(
  ctx: StepContext,
  view: View,
  on: HostId,
  { problem, seen }: { problem: string; seen: readonly PodTrouble[] },
): Promise<KeelsonError> {
  const cluster = liveCluster(view);
  const { name } = desiredNode(view, on);
  const now = cluster === null ? [] : await podTroubles(ctx, view.desired, cluster.through, 'all');
  const all = [...seen, ...now.filter(({ uid }) => !seen.some((old) => old.uid === uid))];
  const rank = ({ certain, node }: PodTrouble): number => (certain ? 0 : node === name ? 1 : 2);
  const [first] = [...all].sort((a, b) => rank(a) - rank(b));
  const message = `${on} does not reach the cluster’s Services: ${problem}`;
  if (first === undefined) return new KeelsonError('node.network', message, { host: on });
  return new KeelsonError('node.network', `${message}. The pod ${first.pod}: ${first.why}`, {
    host: on,
    action: first.action,
    output: all.map(({ pod, why }) => `${pod}: ${why}`).join('\n'),
  });
}
