import { goDurationSeconds } from '../../../config/fields/duration.ts';
import type { PodTrouble } from '../../../diagnosis/pod-trouble.ts';
import { readKube, readNodesAgain } from '../../../facts/kube.ts';
import type { KubeNodeFact, MachineFacts, View } from '../../../facts/types.ts';
import { KeelsonError } from '../../../model/errors.ts';
import type { HostId } from '../../../model/ids.ts';
import { liveCluster, liveNodeNamed } from '../../../state/cluster-view.ts';
import { hasOldNetwork } from '../../../state/network/network-change.ts';
import { isNodeGone } from '../../../state/nodes/known-machine.ts';
import { becauseOfLoad } from '../../../state/nodes/overload.ts';
import { machineFacts } from '../../../state/nodes/reboot.ts';
import { workersBehind } from '../../../state/software/workers-behind.ts';
import { optionalHosts, waitParam } from '../../lib/params.ts';
import { defineStep, type StepVerdict } from '../../lib/types.ts';
import { watchPods } from './pod-watch.ts';

const POLL_MS = 250;
const NOT_READY = 'node.kubernetes.io/not-ready';
/** A kubelet with `--cloud-provider=external` registers its node with this taint. The cloud controller manager removes it. */
export const UNINITIALIZED = 'node.cloudprovider.kubernetes.io/uninitialized';

/**
 * Waits until every configured node is Ready. After this step the cluster may be used, and pods can move to these nodes. If the user installs the pod network,
 * nodes cannot become Ready before that installation. Until then, the step only waits until all nodes have joined.
 */
export const nodesReady = defineStep<
  { within: string; except: readonly HostId[] | null },
  { within: string; except?: string }
>({
  kind: 'nodes-ready',
  traits: { onlyWaits: true },
  risk: 'safe',
  settleMs: 30_000,
  parse: (params) => ({ ...waitParam(params), ...optionalHosts({ except: Object(params).except }, 'except') }),
  title: ({ except }) => `wait until every ${except === null ? 'node' : 'worker'} is Ready`,
  reads: () => ['kube'],
  judge: ({ except }, view): StepVerdict => {
    const moving = view.desired.nodes.filter(({ host }) => !except?.includes(host) && hasOldNetwork(view, host));
    const waiting = [
      ...moving.map(({ name }) => ({ why: `${name} needs the new pod network` })),
      ...unreadyNodes(view, except),
    ];
    return waiting.length === 0
      ? { is: 'satisfied' }
      : { is: 'needed', changes: waiting.map(({ why }) => ({ summary: why })) };
  },
  apply: async ({ within, except }, ctx, view) => {
    const patience = becauseOfLoad(view) === '' ? 1 : WHEN_OVERLOADED;
    const end = ctx.clock.monotonicMs() + patience * goDurationSeconds(within) * 1000;
    const look = watchPods(ctx, view.desired);
    let told = '';
    const readCluster = () => readKube(view.desired, ctx.kube, ctx.signal);
    let kube = await readCluster();
    for (;;) {
      const seen: View = { ...view, facts: { ...view.facts, kube: { is: 'known', value: kube, at: '' } } };
      const waiting = awaitedNodes(seen, except);
      if (waiting.length === 0) return;
      const nodes = waiting.map(({ node }) => node);
      const pods = await look(liveCluster(seen)?.through, nodes);
      if (pods !== null) {
        if (pods.hopeless || ctx.clock.monotonicMs() >= end) throw notReady(view, waiting, pods.troubles);
        const state = sentences(waiting, pods.troubles).join('; ');
        if (state !== told) ctx.note(`waiting: ${state}`);
        told = state;
      }
      await ctx.clock.sleep(POLL_MS, ctx.idle);
      // A reading of the whole cluster takes dozens of requests, while the control planes are busy with starting pods.
      kube = (await readNodesAgain(kube, ctx.kube, ctx.signal)) ?? (await readCluster());
    }
  },
});

/** The factor by which waits are longer on overloaded machines. */
const WHEN_OVERLOADED = 3;

interface Waiting {
  node: string;
  why: string;
  /** The key of the taint that keeps pods from the node, if that is the reason. */
  taint?: string;
}

/**
 * Returns the nodes that a run waits for. While no API server answers, the nodes' state is unknown. The result then has a single entry that says so, and
 * reports no node as missing.
 */
export function awaitedNodes(view: View, except: readonly HostId[] | null = null): Waiting[] {
  const [first] = view.desired.nodes;
  if (liveCluster(view) !== null || first === undefined) return unreadyNodes(view, except);
  return [{ node: first.name, why: `the API server does not answer just now${becauseOfLoad(view)}` }];
}

/** Returns the nodes that cannot run pods yet, with the reasons. */
export function unreadyNodes(view: View, except: readonly HostId[] | null = null): Waiting[] {
  const joined = awaitsNetwork(view);
  // keelson waits for the removal of the `UNINITIALIZED` taint only if `spec.cloudProvider` is set. Otherwise the taint comes from the user's own kubelet flag,
  // and the user may install the cloud controller manager later.
  const hasCloud = view.desired.config.spec.cloudProvider !== undefined;
  return view.desired.nodes.flatMap(({ name, host }) => {
    if (except?.includes(host) === true) return [];
    const node = liveNodeNamed(view, name);
    if (node === undefined)
      return [{ node: name, why: isNodeGone(view, host) ? `the Node ${name} was deleted` : `${name} has not joined` }];
    if (isOfFormerMachine(node, machineFacts(view, host)))
      return [
        { node: name, why: `the kubelet of ${name} has not reported yet: its Node still describes an old machine` },
      ];
    // A worker with an older version is skipped: it may become Ready only after its upgrade, and the upgrade step waits for that.
    if (joined || workersBehind(view).has(host)) return [];
    if (!node.ready)
      return [
        { node: name, why: `${name} is not Ready: ${node.why === '' ? 'its kubelet does not say why' : node.why}` },
      ];
    // The node controller removes `NOT_READY` a moment after the kubelet has reported Ready. Only then are pods scheduled to the node.
    const taint = node.taints.find(({ key }) => key === NOT_READY || (key === UNINITIALIZED && hasCloud));
    return taint === undefined
      ? []
      : [{ node: name, why: `${name} still has the taint ${taint.key}`, taint: taint.key }];
  });
}

/**
 * Whether the Node's status still comes from the kubelet of a former machine. For example, a Node restored from a backup stays Ready for almost a minute, even
 * if no kubelet runs.
 */
function isOfFormerMachine(node: KubeNodeFact, machine: MachineFacts | null): boolean {
  if (machine === null || node.machineId === '') return false;
  // The boot id alone is not enough: the machine may have rebooted since its facts were read.
  return node.machineId !== machine.machineId && node.bootId !== machine.bootId;
}

function isOthersNetwork({ desired }: View): boolean {
  return !desired.podNetwork.isInstalled;
}

/** Whether the user has yet to install the pod network. A kubelet reports Ready only with a pod network, so one Ready node shows that it exists. */
function awaitsNetwork(view: View): boolean {
  return isOthersNetwork(view) && ![...(liveCluster(view)?.nodes.values() ?? [])].some(({ ready }) => ready);
}

function sentences(waiting: readonly Waiting[], troubles: readonly PodTrouble[]): string[] {
  return [...waiting.map(({ why }) => why), ...troubles.map(({ pod, why }) => `${pod}: ${why}`)];
}

const OWN_NETWORK =
  'You manage the pod network yourself (spec.network.cni.kind is none): check that it runs on this node, then run the same command again. A node is drained only when all others are Ready.';

const CLOUD_CONTROLLER =
  'Only a cloud controller manager removes that taint. List yours first in spec.addons, or name its entry in spec.cloudProvider.addon. If it runs, check its credentials for the cloud. Then run the same command again.';

function notReady(view: View, waiting: readonly Waiting[], troubles: readonly PodTrouble[]): KeelsonError {
  // Persistent problems are reported first, because a missing image or a crash-looping container usually causes the other problems.
  const [first] = [...troubles].sort((a, b) => Number(b.lasting) - Number(a.lasting));
  const nodes = waiting.map(({ why }) => why).join('; ');
  const host = view.desired.nodes.find(({ name }) => name === (first?.node ?? waiting[0]?.node))?.host;
  const needsCloudController = waiting.some(({ taint }) => taint === UNINITIALIZED);
  return new KeelsonError(
    'node.not-ready',
    first === undefined ? nodes : `${nodes}. The pod ${first.pod}: ${first.why}`,
    {
      output: sentences(waiting, troubles).join('\n'),
      ...(host === undefined ? {} : { host }),
      ...(first !== undefined ? { action: first.action } : isOthersNetwork(view) ? { action: OWN_NETWORK } : {}),
      ...(needsCloudController && first?.certain !== true ? { action: CLOUD_CONTROLLER } : {}),
    },
  );
}
