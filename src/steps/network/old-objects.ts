import { identityOf } from '../../config/fields/kube-manifests.ts';
import type { ReleaseName } from '../../desired/pod-network.ts';
import { policiesImage } from '../../desired/pod-network.ts';
import { refOf } from '../../facts/kube-refs.ts';
import { DIGEST, readRevisions } from '../../facts/kube-releases.ts';
import { deployedIn } from '../../facts/release-preview.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { KubeCall } from '../../ports/kube-api.ts';
import { listAll } from '../../ports/kube-list.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { flannelParts } from '../../render/flannel.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { hasOldNetwork, type NetworkChange, networkChange, presentNodes } from '../../state/network/network-change.ts';
import { retryWhenApiReady } from '../kubernetes/control-plane/api-server.ts';
import { textParams } from '../lib/params.ts';
import { defineStep } from '../lib/types.ts';
import { waitUntil } from '../lib/wait.ts';
import { isKept } from '../objects/dropped-objects.ts';
import { isWorkload, mustRemove, titleOf } from '../objects/manifest-changes.ts';

const END_MS = 180_000;

/**
 * Deletes the objects of the old pod network, and waits until its agents have ended, because they would write their files again. The step runs again until all
 * nodes are cleared. A release is removed without helm, which cannot resume an uninstall, and whose hooks may need the network that is going.
 */
export const oldNetworkRemoved = defineStep<{ name: string }, { name: string }>({
  kind: 'pod-network-removed',
  traits: { changesCluster: true, seenByApi: true, besideEtcd: true, leavesNoTrace: true },
  risk: 'destructive',
  attempts: 3,
  parse: textParams('name'),
  stops: () => [],
  title: ({ name }) => `remove the pod network ${name}`,
  reads: () => ['vault', 'kube'],
  judge: ({ name }, view) => {
    const change = networkChange(view);
    const isThere = liveCluster(view)?.formerNetwork === change?.from;
    if (change === null || !(isThere || presentNodes(view).some(({ host }) => hasOldNetwork(view, host))))
      return { is: 'satisfied' };
    const effect = `The pod network is down on all nodes until the new one runs, usually for some minutes: its pods, their Services and DNS do not answer. etcd, the API servers and pods on the host network keep running. Confirm with --remove ${name}.`;
    return { is: 'needed', changes: summaries(view, change).map((summary) => ({ summary })), effect };
  },
  apply: async (_params, ctx, view) => {
    const [change, cluster] = [networkChange(view), liveCluster(view)];
    if (cluster === null) return retryWhenApiReady(ctx, view);
    const call = { on: cluster.through, signal: ctx.signal };
    if (change?.from === 'flannel') await removeObjects(ctx, call, view, flannelParts());
    else if (change?.release) await uninstall(ctx, call, view, change.release);
  },
});

function summaries(view: View, { from, release }: NetworkChange): readonly string[] {
  if (from === 'flannel') return removable(flannelParts()).map((object) => `delete ${titleOf(object)}`);
  return [
    release === null
      ? 'the objects of the old manifests stay: keelson does not know them'
      : `uninstall the release ${release.namespace}/${release.name}, without its hooks; its CRDs, custom resources, namespaces and volumes stay`,
    ...(view.desired.podNetwork.isFlannel && policiesImage(view.desired.config) === undefined
      ? ['NetworkPolicies lose their effect: flannel ignores them']
      : []),
  ];
}

function removable(objects: readonly KubeObject[]): readonly KubeObject[] {
  return objects.filter((object) => !isKept(object, []));
}

async function uninstall(ctx: StepContext, call: KubeCall, view: View, entry: ReleaseName): Promise<void> {
  const records = (await readRevisions({ entry }, ctx.kube, call)).map(({ record }) => record);
  const objects = new Map<string, KubeObject>();
  for (const record of records) {
    // The changed digest makes helm create the deleted objects again if cluster.yaml is reverted.
    const got = await ctx.kube.mergePatch(call, refOf(record), { metadata: { labels: { [DIGEST]: 'removing' } } });
    if (got.is === 'absent') continue;
    if (got.is !== 'ok')
      throw new KeelsonError('kube.refused', `${titleOf(record)} is not changed: ${got.message}`, { host: call.on });
    // An object that a later revision has dropped may belong to somebody else by now.
    if (got.object.metadata.labels?.status === 'superseded') continue;
    for (const { object } of deployedIn(got.object, entry.namespace).manifests) objects.set(identityOf(object), object);
  }
  await removeObjects(ctx, call, view, [...objects.values()]);
  await mustRemove(ctx, call, records);
}

async function removeObjects(ctx: StepContext, call: KubeCall, view: View, all: readonly KubeObject[]): Promise<void> {
  // Webhooks go before their pods, and operators before their agents: this is the reverse of helm's order.
  const objects = removable(all).toReversed();
  await mustRemove(ctx, call, objects);
  const nodes = presentNodes(view).map(({ name }) => name);
  for (const workload of objects.filter(isWorkload)) {
    const { selector, template } = Object(workload.spec);
    if (template?.spec?.hostNetwork !== true) continue;
    const labels = Object.entries<string>(selector?.matchLabels ?? template.metadata.labels).map(
      ([key, value]) => `${key}=${value}`,
    );
    const selection = { namespace: workload.metadata.namespace ?? 'default', labels: labels.join(',') };
    const late = await waitUntil(ctx, { withinMs: END_MS, everyMs: 1000, mayStop: true, tells: true }, async () => {
      const pods = await listAll(ctx.kube, call, { apiVersion: 'v1', kind: 'Pod' }, selection);
      if (pods.is !== 'ok') return pods.message;
      const left = pods.objects.find((pod) => nodes.includes(Object(pod.spec).nodeName));
      return left === undefined ? null : `${titleOf(left)} has not ended`;
    });
    if (late !== null)
      throw new KeelsonError('node.network', `the old pod network still runs: ${late}`, {
        action: 'Check the kubelet of that pod’s node. Then run the same command again.',
      });
  }
}
