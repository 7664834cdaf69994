import { controlPlaneEndpoint } from '../../../desired/kubeadm-cluster.ts';
import { paths } from '../../../desired/paths.ts';
import { KUBELET } from '../../../desired/units.ts';
import { CLUSTER_INFO, FORMER_SERVER, KUBEADM_CONFIG, SERVER_LINE } from '../../../facts/kube-trust.ts';
import type { View } from '../../../facts/types.ts';
import type { HostId } from '../../../model/ids.ts';
import { setServer } from '../../../ports/commands/kubeadm/kubeadm.ts';
import { withFields } from '../../../render/fields.ts';
import { kubeletUsesProxy } from '../../../state/adoption/own-proxies.ts';
import { liveCluster } from '../../../state/cluster-view.ts';
import { factOf, newerThan } from '../../../state/fact.ts';
import { endpointText } from '../../../state/network/endpoint.ts';
import {
  endpointChange,
  endpointUrl,
  formerPlaces,
  isToMove,
  ownerOf,
  placeOf,
  runningEndpoint,
} from '../../../state/network/endpoint-change.ts';
import { retiredPlaces } from '../../../state/network/former-endpoint.ts';
import { isRelocating } from '../../../state/network/relocation.ts';
import { blockedRestart } from '../../drain/displaced-pods.ts';
import { verdictFor } from '../../lib/compare.ts';
import { changeConfigMap } from '../../lib/config-map.ts';
import { type ClientParams, clientParams } from '../../lib/params.ts';
import { runOrThrow } from '../../lib/run-or-throw.ts';
import { defineStep } from '../../lib/types.ts';
import { mustPatch } from '../../rotation/restart-pods.ts';
import { runningConfig } from '../kubelet/node-kubelet.ts';
import { restartKubelet } from '../kubelet/restart-kubelet.ts';
import { retryWhenApiReady } from './api-server.ts';
import { awaitEndpoint } from './control-plane-endpoint.ts';
import { kubeconfigPath } from './control-plane-kubeconfigs.ts';

// These steps set the `controlPlaneEndpoint` of a cluster that is already running. kubeadm has no command for that.

/** Checks from a node that the API answers at the new endpoint, before any client depends on it. */
export const endpointReached = defineStep<ClientParams, ClientParams>({
  kind: 'endpoint-reached',
  traits: { leavesNoTrace: true, seenByApi: true },
  risk: 'safe',
  parse: clientParams,
  title: ({ from }, on) =>
    from === undefined
      ? `check from ${on} that the API answers at the new endpoint`
      : `check from ${on} that the endpoint can replace localhost`,
  reads: () => ['kube'],
  judge: ({ from }, view) =>
    verdictFor(
      from !== undefined || isRelocating(view) || endpointChange(view) === 'wanted'
        ? [{ summary: `connect to ${endpointText(view)}` }]
        : [],
    ),
  apply: (_params, ctx, view, on) => awaitEndpoint(ctx, view, on, 'answers'),
});

/**
 * Writes the new endpoint to the ConfigMaps cluster-info and kubeadm-config, which `kubeadm join` reads. An annotation on cluster-info records the old
 * endpoint, because clients such as the kubelets still use it.
 */
export const endpointPublished = defineStep({
  kind: 'endpoint-published',
  traits: { changesCluster: true, seenByApi: true },
  risk: 'safe',
  attempts: 3,
  settleMs: 5_000,
  title: () => 'give the cluster its new endpoint',
  reads: () => ['kube'],
  judge: (_params, view) => {
    if (endpointChange(view) !== 'wanted' && liveCluster(view)?.joinServer === endpointUrl(view))
      return { is: 'satisfied' };
    return {
      is: 'needed',
      changes: [
        { summary: `set the server in ConfigMap kube-public/cluster-info to ${endpointUrl(view)}` },
        ...(hasEndpoint(view) ? [{ summary: 'set controlPlaneEndpoint in ConfigMap kube-system/kubeadm-config' }] : []),
      ],
      ...(retiredPlaces(view).length === 0 && {
        effect:
          'The old address keeps working. keelson does not change your own kubeconfigs, a pod network’s settings such as Cilium’s k8sServiceHost, or Nodes that cluster.yaml does not list.',
      }),
    };
  },
  apply: async (_params, ctx, view) => {
    const cluster = liveCluster(view);
    if (cluster === null) return retryWhenApiReady(ctx, view);
    const former = formerPlaces(view).map((place) => `https://${place}`);
    const metadata = { annotations: { [FORMER_SERVER]: former.join(' ') } };
    await mustPatch(ctx, { on: cluster.through, signal: ctx.signal }, CLUSTER_INFO, { metadata });
    const wanted = controlPlaneEndpoint(view.desired.config);
    if (hasEndpoint(view))
      await changeConfigMap(ctx, cluster.through, { ...KUBEADM_CONFIG, key: 'ClusterConfiguration' }, (text) => ({
        text: withFields(text, [{ path: ['controlPlaneEndpoint'], wanted }]),
      }));
    await changeConfigMap(ctx, cluster.through, { ...CLUSTER_INFO, key: 'kubeconfig' }, (text) => ({
      text: text.replace(SERVER_LINE, `$1${endpointUrl(view)}`),
    }));
  },
});

/** Whether kubeadm's ConfigMap needs a `controlPlaneEndpoint`. Without one, clients use the address of the only control plane. */
function hasEndpoint(view: View): boolean {
  return view.desired.endpoint !== null || runningEndpoint(view) !== null;
}

/** Points a node's kubelet and admin.conf at the endpoint. The components of a control plane still connect to the API server on their own machine. */
export const endpointUsed = defineStep<ClientParams, ClientParams>({
  kind: 'endpoint-used',
  traits: { seenByApi: true },
  risk: 'safe',
  attempts: 2,
  settleMs: 10_000,
  parse: clientParams,
  title: ({ from }, on) =>
    `let ${on} use the ${from === undefined ? 'new endpoint' : 'endpoint instead of its own proxy'}`,
  reads: (_params, on) => [{ on, fact: 'files' }, { on, fact: 'units' }, { on, fact: 'node' }, 'kube'],
  judge: (params, view, on) => {
    const { files, restart } = toMove(params, view, on);
    const blocked = restart ? blockedRestart(view, on) : null;
    if (blocked !== null) return blocked;
    return verdictFor([
      ...files.map((path) => ({ summary: `set the server in ${path} to ${endpointUrl(view)}` })),
      ...(restart ? [{ summary: `restart ${KUBELET} (containers keep running)` }] : []),
    ]);
  },
  apply: async (params, ctx, view, on) => {
    const { files, restart } = toMove(params, view, on);
    // Tests the endpoint again, because `endpointReached` has skipped workers that were down.
    await awaitEndpoint(ctx, view, on, 'answers');
    if (files.length > 0) await runOrThrow(ctx, setServer(endpointUrl(view), files));
    if (restart) await restartKubelet(ctx, view, on, runningConfig(view, on));
  },
});

/**
 * Returns the kubeconfigs to point at the new endpoint, and whether the kubelet must restart. super-admin.conf keeps a control plane's address: it is for
 * emergencies in which the load balancer may be down.
 */
function toMove({ from }: ClientParams, view: View, on: HostId): { files: readonly string[]; restart: boolean } {
  const servers = factOf(view, on, 'node')?.kubeconfigServers;
  const kubelet = from === undefined ? isToMove(view, servers?.get('kubelet'), on) : kubeletUsesProxy(view, on);
  const admin = view.desired.controlPlanes.has(on) && isToMove(view, servers?.get('admin'));
  const startedAt = factOf(view, on, 'units').get(KUBELET)?.startedAt ?? 0;
  // The kubelet reads its kubeconfig only at its start.
  const isUnread =
    servers?.get('kubelet') === endpointUrl(view) &&
    newerThan(factOf(view, on, 'files'), paths.kubeletKubeconfig, startedAt);
  const files = [...(kubelet ? [paths.kubeletKubeconfig] : []), ...(admin ? [kubeconfigPath('admin')] : [])];
  const emergency = placeOf(view, servers?.get('super-admin') ?? '') ?? '';
  if (isToMove(view, servers?.get('super-admin')) && ownerOf(view, emergency) === undefined)
    files.push(kubeconfigPath('super-admin'));
  return { files, restart: kubelet || isUnread };
}

export const endpointChangeEnded = defineStep({
  kind: 'endpoint-change-ended',
  traits: { changesCluster: true, seenByApi: true },
  risk: 'safe',
  attempts: 3,
  settleMs: 5_000,
  title: () => 'record that all nodes use the new endpoint',
  reads: () => ['kube'],
  judge: (_params, view) =>
    verdictFor(
      endpointChange(view) === null
        ? []
        : [{ summary: `remove the annotation ${FORMER_SERVER} from ConfigMap kube-public/cluster-info` }],
    ),
  apply: async (_params, ctx, view) => {
    const cluster = liveCluster(view);
    if (cluster === null) return retryWhenApiReady(ctx, view);
    const patch = { metadata: { annotations: { [FORMER_SERVER]: null } } };
    await mustPatch(ctx, { on: cluster.through, signal: ctx.signal }, CLUSTER_INFO, patch);
  },
});
