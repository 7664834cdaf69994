import { paths } from '../../../desired/paths.ts';
import { KUBELET } from '../../../desired/units.ts';
import type { View } from '../../../facts/types.ts';
import { KeelsonError } from '../../../model/errors.ts';
import type { HostId } from '../../../model/ids.ts';
import { setServer } from '../../../ports/commands/kubeadm/kubeadm.ts';
import { restartNetworkPods } from '../../../ports/commands/relocation/relocation.ts';
import { listAll } from '../../../ports/kube-list.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { isLocalhost } from '../../../state/adoption/own-proxies.ts';
import { desiredNode, liveCluster } from '../../../state/cluster-view.ts';
import { factOf, newerThan } from '../../../state/fact.ts';
import { endpointChange, endpointUrl, isToMove, placeOf } from '../../../state/network/endpoint-change.ts';
import { isFlannelBehind } from '../../../state/network/flannel-address.ts';
import { flagsWithAddress, hasMoved } from '../../../state/nodes/kubelet-flags.ts';
import { fileChanges, verdictFor } from '../../lib/compare.ts';
import { placeFiles } from '../../lib/place-files.ts';
import { runOrThrow } from '../../lib/run-or-throw.ts';
import { type Change, defineStep } from '../../lib/types.ts';
import { awaitNode } from '../../relocation/await-node.ts';
import { flannelPeerChanges, notifyFlannelPeers } from '../../relocation/flannel-peers.ts';
import { retryWhenApiReady } from '../control-plane/api-server.ts';
import { runningConfig } from './node-kubelet.ts';
import { restartKubelet } from './restart-kubelet.ts';

const POD = { apiVersion: 'v1', kind: 'Pod' } as const;

/**
 * Makes a node use its machine's new address: first the kubelet, then kube-proxy and the flannel pod. kube-proxy would follow the Node by itself, but
 * it needs up to 45 s to notice that its connection from the old address is dead. Its Service rules are stale for that long.
 */
export const nodeAddress = defineStep({
  kind: 'node-address',
  traits: { sparesEtcd: true, seenByApi: true },
  risk: 'disruptive',
  attempts: 2,
  settleMs: 120_000,
  stops: () => [],
  title: (_params, on) => `give the node ${on} its new address`,
  reads: (_params, on) => [{ on, fact: 'files' }, { on, fact: 'units' }, { on, fact: 'node' }, 'kube', 'vault'],
  judge: (_params, view, on) => {
    const changes = [
      ...kubeletChanges(view, on),
      ...(needsNewFlannel(view, on) ? [{ summary: 'restart the node’s flannel pod' }] : []),
    ];
    if (changes.length === 0) return { is: 'satisfied' };
    if (!hasMoved(view, on) && !isFlannelBehind(view, on) && view.desired.cluster.seed !== null)
      return { is: 'needed', changes, title: `let the node ${on} use the new endpoint` };
    if (hasProxy(view)) changes.push({ summary: 'restart the node’s kube-proxy' });
    if (view.desired.podNetwork.isFlannel) return verdictFor([...flannelPeerChanges(view, on), ...changes]);
    const effect = 'If your pod network does not follow the Node’s address, restart its pod on this node afterwards.';
    return { is: 'needed', changes, effect };
  },
  apply: async (_params, ctx, view, on) => {
    await notifyFlannelPeers(ctx, view, on);
    const file = flagsWithAddress(view, on);
    const written = file === null ? [] : [file];
    if (file !== null) await placeFiles(ctx, view, on, written);
    if (missedEndpoint(view, on)) await runOrThrow(ctx, setServer(endpointUrl(view), [paths.kubeletKubeconfig]));
    if (kubeletChanges(view, on).length > 0) await restartKubelet(ctx, view, on, runningConfig(view, on), written);
    if (hasProxy(view)) await restartProxy(ctx, view, on);
    if (!needsNewFlannel(view, on)) return;
    const cluster = liveCluster(view);
    if (cluster === null) return retryWhenApiReady(ctx, view);
    const call = { on: cluster.through, signal: ctx.signal };
    const namespace = 'kube-flannel';
    const selection = { namespace, labels: 'app=flannel', fields: `spec.nodeName=${desiredNode(view, on).name}` };
    const pods = await listAll(ctx.kube, call, POD, selection);
    const remove = (name: string) => ctx.kube.remove(call, { ...POD, namespace, name });
    const answers =
      pods.is === 'ok' ? await Promise.all(pods.objects.map(({ metadata }) => remove(metadata.name))) : [pods];
    for (const answer of answers) {
      if (!('message' in answer)) continue;
      const message = `the API server refused to delete the flannel pod of ${on}: ${answer.message}`;
      throw new KeelsonError('kube.refused', message, { host: on });
    }
  },
});

/** A control plane's kubelet may use its own API server. While that is down, as after a restore, the kubelet cannot start a new pod. */
function needsNewFlannel(view: View, on: HostId): boolean {
  const { kube } = view.facts;
  const server = kube.is === 'known' ? kube.value.servers.get(on) : undefined;
  return isFlannelBehind(view, on) && (server === undefined || (server.is === 'ok' && server.ready));
}

function kubeletChanges(view: View, on: HostId): readonly Change[] {
  const files = factOf(view, on, 'files');
  const file = flagsWithAddress(view, on);
  const isStale = newerThan(files, paths.kubeletFlags, factOf(view, on, 'units').get(KUBELET)?.startedAt ?? 0);
  if (file === null && !isStale && !missedEndpoint(view, on)) return [];
  return [
    ...(file === null ? [] : fileChanges(files, file)),
    ...(missedEndpoint(view, on)
      ? [{ summary: `set the server in ${paths.kubeletKubeconfig} to ${endpointUrl(view)}` }]
      : []),
    { summary: `restart ${KUBELET} (containers keep running)` },
  ];
}

/** The cluster tells whether it has kube-proxy. cluster.yaml decides if no API server answers. */
function hasProxy(view: View): boolean {
  const cluster = liveCluster(view);
  return cluster === null ? view.desired.config.spec.network.withoutKubeProxy !== true : cluster.kubeProxy !== null;
}

/** kube-proxy takes its address from the Node at its start, so the Node must first show no address that the machine has lost. */
async function restartProxy(ctx: StepContext, view: View, on: HostId): Promise<void> {
  const cluster = liveCluster(view);
  const isLost = ({ type, address }: { type: string; address: string }) =>
    type === 'InternalIP' && factOf(view, on, 'node')?.addresses?.has(address) === false;
  if (cluster !== null)
    await awaitNode(ctx, view, on, 'the kubelet', ({ status }) => Object(status).addresses?.some(isLost));
  const server = missedEndpoint(view, on) ? cluster?.kubeProxy?.server : undefined;
  await runOrThrow(ctx, restartNetworkPods(server ?? '', ['kube-proxy']));
}

/**
 * Whether the node was down while the others got a new endpoint, or has survived a cluster that is rebuilt with one. The old one may be dead, and flannel starts
 * only if the node reaches the API.
 */
function missedEndpoint(view: View, on: HostId): boolean {
  const server = factOf(view, on, 'node')?.kubeconfigServers?.get('kubelet');
  if (view.desired.cluster.seed !== null && !view.desired.controlPlanes.has(on))
    return server !== undefined && !isLocalhost(server) && placeOf(view, server) !== placeOf(view, endpointUrl(view));
  return endpointChange(view) === 'published' && isToMove(view, server, on);
}
