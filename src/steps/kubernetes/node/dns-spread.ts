import { DNS, DNS_PLACED, readDns } from '../../../facts/kube-dns.ts';
import type { KubeDnsFact, KubeNodeFact, View } from '../../../facts/types.ts';
import { asKeelsonError } from '../../../model/errors.ts';
import type { KubeCall } from '../../../ports/kube-api.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import type { RebootRequest } from '../../../ports/vault.ts';
import { liveCluster } from '../../../state/cluster-view.ts';
import { defineStep, type StepVerdict } from '../../lib/types.ts';
import { waitUntil } from '../../lib/wait.ts';
import { awaitsReboot, parseRequest } from '../../reboot/reboot-recorded.ts';
import { retryWhenApiReady } from '../control-plane/api-server.ts';
import { drainsForKubelet } from '../kubelet/node-kubelet-config.ts';
import { hasPendingJoins } from './join-tokens-removed.ts';
import { drainsForSettings } from './node-reassigned.ts';
import { wantedTaints } from './node-settings.ts';
import { unreadyNodes } from './nodes-ready.ts';

const READY_MS = 60_000;
const POLL_MS = 250;
const PROBE_MS = 1_000;
const PROBE_REQUESTED = 'keelson.dev/probe-requested';
/** The taints that kubeadm's CoreDNS tolerates. */
const TOLERATED: ReadonlySet<string> = new Set(['node-role.kubernetes.io/control-plane', 'CriticalAddonsOnly']);

/**
 * Moves one CoreDNS pod to another node. CoreDNS starts while the cluster has only one node, so all its pods run on that node. If that machine failed, no pod
 * could resolve names. The step evicts one pod, and the scheduler places the replacement on another node. The remaining CoreDNS pods answer in the meantime.
 * The step has params only in the plan of a reboot: the request whose drains it follows.
 */
export const dnsSpread = defineStep<RebootRequest | null, Readonly<Record<string, string>>>({
  kind: 'dns-spread',
  traits: { changesCluster: true, seenByApi: true },
  risk: 'safe',
  attempts: 2,
  settleMs: 5_000,
  parse: (params) => (JSON.stringify(params) === '{}' ? null : parseRequest(params)),
  title: () => 'spread CoreDNS over two nodes',
  reads: () => ['kube', 'vault'],
  judge: (reboot, view): StepVerdict => {
    const cluster = liveCluster(view);
    // The step stays in a plan with a join or a drain. A drain, for example, may move all CoreDNS pods to one node.
    const podsMove =
      reboot === null
        ? hasPendingJoins(view) ||
          view.desired.nodes.some(({ host }) => drainsForKubelet(view, host) || drainsForSettings(view, host))
        : awaitsReboot(reboot, view);
    if (podsMove) return { is: 'needed', changes: [] };
    if (cluster === null || cluster.dns === null || isSettled(cluster.dns)) return { is: 'satisfied' };
    // While some nodes are not Ready, it is not known which nodes can run a CoreDNS pod. So this step stays in the plan, and decides later whether to move a
    // pod. An earlier step of `apply` waits for those nodes.
    if (reboot === null && unreadyNodes(view).length > 0) return { is: 'needed', changes: [] };
    const node = onlyNodeOf(cluster.dns);
    if (node === null || [...cluster.nodes].filter(([name, fact]) => takesPods(view, name, fact)).length < 2)
      return { is: 'satisfied' };
    return {
      is: 'needed',
      changes: [{ summary: `move one of CoreDNS’ pods away from ${node}, where all of them run` }],
    };
  },
  apply: async (_params, ctx, view) => {
    const cluster = liveCluster(view);
    if (cluster === null) return retryWhenApiReady(ctx, view);
    const call = { on: cluster.through, signal: ctx.signal };
    const dns = await readDns(ctx.kube, call);
    if (dns === null || isSettled(dns)) return;
    const pod = dns.pods.find(({ ready }) => !ready) ?? dns.pods[0];
    if (pod === undefined) return;
    ctx.note(`evicting ${pod.name}`);
    const answer = await ctx.kube.evict(call, { namespace: 'kube-system', name: pod.name }, { uid: pod.uid });
    const held = answer.is === 'blocked' || answer.is === 'refused';
    const now = held ? dns : await placed(ctx, call, dns);
    if (isSettled(now)) return;
    // All CoreDNS pods are still on one node: the eviction was refused, as by a PodDisruptionBudget, or the scheduler chose that node again. The annotation
    // tells the next run not to repeat the eviction.
    ctx.note(held ? answer.message : `the scheduler has put it on ${onlyNodeOf(now) ?? 'no node'} again`, 'important');
    await ctx.kube.mergePatch(call, DNS, { metadata: { annotations: { [DNS_PLACED]: uidsOf(now) } } });
  },
});

/** Waits until as many CoreDNS pods are ready as there were before the eviction, and returns CoreDNS's last state. */
async function placed(ctx: StepContext, call: KubeCall, before: KubeDnsFact): Promise<KubeDnsFact> {
  let seen = before;
  let probeAt = ctx.clock.monotonicMs() + 2 * PROBE_MS;
  await waitUntil(ctx, { withinMs: READY_MS, everyMs: POLL_MS, mayStop: false }, async () => {
    seen = (await readDns(ctx.kube, call)) ?? seen;
    if (ctx.clock.monotonicMs() >= probeAt) {
      const starting = seen.pods.find(({ uid, ready }) => !ready && !before.pods.some((old) => old.uid === uid));
      if (starting !== undefined) await requestProbe(ctx, call, starting.name);
      probeAt = ctx.clock.monotonicMs() + PROBE_MS;
    }
    return seen.pods.filter(({ ready }) => ready).length >= before.pods.length ? null : 'a pod of it is not ready';
  });
  return seen;
}

/**
 * Makes the kubelet run a pod's readiness probe now, which it does whenever an unready pod changes. CoreDNS often misses its first probe, and the next one
 * would follow after 10 s. A refused patch only costs that time.
 */
async function requestProbe({ kube, clock }: StepContext, call: KubeCall, name: string): Promise<void> {
  const annotations = { [PROBE_REQUESTED]: clock.now().toISOString() };
  const pod = { apiVersion: 'v1', kind: 'Pod', namespace: 'kube-system', name };
  await kube.mergePatch(call, pod, { metadata: { annotations } }).catch((error: unknown) => {
    // An admission webhook may hang.
    if (asKeelsonError(error).code !== 'kube.timeout') throw error;
  });
}

/**
 * Whether the CoreDNS pods can stay where they are. This is the case when there are fewer than two pods, when they run on several nodes, or when an earlier
 * attempt to spread them has failed.
 */
function isSettled(dns: KubeDnsFact): boolean {
  const nodes = new Set(dns.pods.flatMap(({ node }) => (node === null ? [] : [node])));
  return dns.pods.length < 2 || nodes.size > 1 || uidsOf(dns) === dns.together;
}

/** Returns the node on which all CoreDNS pods run; null when they run on several nodes, or when there are fewer than two pods. */
function onlyNodeOf({ pods }: KubeDnsFact): string | null {
  const nodes = new Set(pods.map(({ node }) => node));
  const [node = null] = nodes;
  return pods.length > 1 && nodes.size === 1 ? node : null;
}

function uidsOf({ pods }: KubeDnsFact): string {
  return pods
    .map(({ uid }) => uid)
    .sort()
    .join();
}

/** Whether CoreDNS pods can be scheduled on a node. The check assumes that the node already has the taints from cluster.yaml. */
function takesPods({ desired }: View, name: string, fact: KubeNodeFact): boolean {
  const node = desired.nodes.find((one) => one.name === name);
  const { ready, unschedulable } = fact;
  const taints = node === undefined ? fact.taints : wantedTaints(node, fact);
  const open = taints.every(({ key, effect }) => effect === 'PreferNoSchedule' || TOLERATED.has(key));
  return ready && !unschedulable && open;
}
