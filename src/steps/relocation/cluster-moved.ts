import { parseEndpoint } from '../../config/fields/address.ts';
import { LOCAL_PLACE } from '../../config/fields/local-endpoint.ts';
import { controlPlaneEndpoint } from '../../desired/kubeadm-cluster.ts';
import { policiesImage } from '../../desired/pod-network.ts';
import { CLUSTER_INFO, FORMER_SERVER, KUBEADM_CONFIG, SERVER_LINE } from '../../facts/kube-trust.ts';
import type { View } from '../../facts/types.ts';
import { parseIp } from '../../model/ip.ts';
import { forwardEndpoint, restartNetworkPods } from '../../ports/commands/relocation/relocation.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { withFields } from '../../render/fields.ts';
import { KUBE_ROUTER } from '../../render/kube-router.ts';
import { desiredNode, liveCluster } from '../../state/cluster-view.ts';
import { formerPlaces, runningEndpoint } from '../../state/network/endpoint-change.ts';
import { flannelAddress, flannelAnnotation } from '../../state/network/flannel-address.ts';
import { haveAllMoved, movedServer, moveOf, movesIn } from '../../state/network/relocation.ts';
import { retryWhenApiReady } from '../kubernetes/control-plane/api-server.ts';
import { verdictFor } from '../lib/compare.ts';
import { changeConfigMap } from '../lib/config-map.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { defineStep } from '../lib/types.ts';
import { awaitNode } from './await-node.ts';
import { flannelPeerChanges, notifyFlannelPeers } from './flannel-peers.ts';

/** Replaces a dead server in kubeadm's ConfigMaps. cluster-info records the old one, as for any new endpoint, because workers that are down still use it. */
export const serverMoved = defineStep({
  kind: 'server-moved',
  traits: { changesCluster: true },
  risk: 'safe',
  attempts: 3,
  settleMs: 10_000,
  title: () => 'update the API’s address in kubeadm’s ConfigMaps',
  reads: () => ['kube', 'vault'],
  judge: (_params, view) => {
    if (liveCluster(view) !== null && Object.values(newServers(view)).every((url) => url === null))
      return { is: 'satisfied' };
    const maps = ['kube-public/cluster-info', 'kube-system/kubeadm-config', 'kube-system/kube-proxy'];
    return {
      is: 'needed',
      changes: maps.map((name) => ({ summary: `replace an old address in ConfigMap ${name}` })),
      effect: 'Your own kubeconfigs no longer work if they name an old address. Renew them with keelson kubeconfig.',
    };
  },
  apply: async (_params, ctx, view) => {
    const cluster = liveCluster(view);
    if (cluster === null) return retryWhenApiReady(ctx, view);
    const { join, kubeadm, proxy } = newServers(view);
    if (join !== null)
      await changeConfigMap(ctx, cluster.through, { ...CLUSTER_INFO, key: 'kubeconfig' }, (text) => ({
        text: text.replace(SERVER_LINE, `$1${join}`),
        annotations: { [FORMER_SERVER]: `${cluster.formerServer ?? ''} ${cluster.joinServer}`.trim() },
      }));
    if (kubeadm !== null)
      await changeConfigMap(ctx, cluster.through, { ...KUBEADM_CONFIG, key: 'ClusterConfiguration' }, (text) => ({
        text: withFields(text, [{ path: ['controlPlaneEndpoint'], wanted: kubeadm.replace('https://', '') }]),
      }));
    if (proxy !== null)
      await changeConfigMap(ctx, cluster.through, { name: 'kube-proxy', key: 'kubeconfig.conf' }, (text) => ({
        text: text.replace(SERVER_LINE, `$1${proxy}`),
      }));
  },
});

/** Returns the new URL for each ConfigMap; null where it stays. */
function newServers(view: View) {
  const [cluster, endpoint] = [liveCluster(view), runningEndpoint(view)];
  const next = (url = '') => (movedServer(view, url) === url ? null : movedServer(view, url));
  return {
    join: next(cluster?.joinServer),
    kubeadm: endpoint ? next(`https://${endpoint}`) : null,
    proxy: next(cluster?.kubeProxy?.server),
  };
}

/** Restarts a node's kube-proxy and flannel. Their pods stay, because a webhook that must admit new ones may itself wait for the pod network. */
export const networkMoved = defineStep({
  kind: 'network-moved',
  traits: { leavesNoTrace: true },
  risk: 'safe',
  attempts: 3,
  title: (_params, on) => `give the new addresses to the network pods on ${on}`,
  reads: () => ['kube', 'vault'],
  judge: (_params, view, on) => {
    const server = movedServer(view, liveCluster(view)?.kubeProxy?.server ?? '');
    const isMoved = moveOf(view, on) !== undefined;
    const hasNewServer =
      haveAllMoved(view, 'control-plane') || movesIn(view).some(({ address }) => server.includes(address));
    if (!isMoved && !hasNewServer && liveCluster(view) !== null) return { is: 'satisfied' };
    const restart = { summary: 'restart kube-proxy' };
    const forward = { summary: 'if flannel’s endpoint is gone, forward it to the new one until the pod is replaced' };
    const ofMove = [...flannelPeerChanges(view, on), { summary: 'restart kube-proxy and flannel' }];
    if (view.desired.podNetwork.isFlannel) return verdictFor([forward, ...(isMoved ? ofMove : [restart])]);
    if (!isMoved) return verdictFor([restart]);
    const effect = 'If your pod network does not follow the Node’s address, restart its pod on this node afterwards.';
    return { is: 'needed', changes: [restart], effect };
  },
  apply: async (_params, ctx, view, on) => {
    const cluster = liveCluster(view);
    if (cluster === null) return retryWhenApiReady(ctx, view);
    const isOld = (address = '') => moveOf(view, on)?.from.includes(address) === true;
    await forwardForFlannel(ctx, view);
    // These programs take the node's address from the Node.
    await awaitNode(ctx, view, on, 'the kubelet', ({ status }) =>
      Object(status).addresses?.some(({ address }: { address: string }) => isOld(address)),
    );
    if (moveOf(view, on) !== undefined) await notifyFlannelPeers(ctx, view, on);
    const firewall = policiesImage(view.desired.config) === undefined ? [] : [KUBE_ROUTER];
    const flannel = isOld(flannelAddress(view, on)) ? ['flanneld', ...firewall] : [];
    await runOrThrow(ctx, restartNetworkPods(cluster.kubeProxy?.server ?? '', ['kube-proxy', ...flannel]));
    const announced = flannelAnnotation(desiredNode(view, on).address);
    if (flannel.length > 0)
      await awaitNode(ctx, view, on, 'flannel', ({ metadata }) => isOld(metadata.annotations?.[announced]));
  },
});

/** A flannel pod has the endpoint in its spec. It must work once more, so that webhooks can admit the pod that replaces it in the next plan. */
async function forwardForFlannel(ctx: StepContext, view: View): Promise<void> {
  const now = parseEndpoint(controlPlaneEndpoint(view.desired.config));
  const old = formerPlaces(view)
    .filter((place) => place !== LOCAL_PLACE)
    .flatMap((place) => parseEndpoint(place) ?? [])
    .findLast(({ host }) => parseIp(host) !== null && host !== now?.host);
  if (view.desired.podNetwork.isFlannel && old !== undefined && now !== null)
    await runOrThrow(ctx, forwardEndpoint(old, now));
}
