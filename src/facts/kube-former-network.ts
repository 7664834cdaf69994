import { APPLIED } from '../desired/network.ts';
import { chartNetworkName } from '../desired/pod-network.ts';
import type { Desired } from '../desired/types.ts';
import type { KubeObject } from '../model/kube-object.ts';
import type { KubeApi, KubeCall } from '../ports/kube-api.ts';
import { listAll } from '../ports/kube-list.ts';
import { FLANNEL_DAEMON_SET } from '../render/flannel.ts';
import type { Applied } from './kube-applied.ts';
import { readRevisions } from './kube-releases.ts';

/**
 * Finds a pod network that keelson has installed, and that cluster.yaml no longer names. A restore brings such a network back. Returns its name as the vault
 * records it. `present` has the objects of cluster.yaml's network that exist.
 */
export async function readFormerNetwork(
  desired: Desired,
  present: readonly Applied[],
  kube: KubeApi,
  call: KubeCall,
): Promise<string | undefined> {
  const { podNetwork, files, network } = desired;
  if (!podNetwork.isInstalled || files.unusable?.some(({ input }) => input.startsWith('network-'))) return undefined;
  if (!podNetwork.isFlannel && (await hasOwnFlannel(desired, kube, call))) return 'flannel';
  const isMissing = network.length > 0 && !present.some(({ found }) => found.kind === 'DaemonSet');
  return isMissing && !desired.releases.some(({ isPodNetwork }) => isPodNetwork)
    ? ownCilium(desired, kube, call)
    : undefined;
}

/** Returns when the newest DaemonSet among these objects was created. */
export function newestDaemonSet(objects: readonly KubeObject[]): string | undefined {
  return objects
    .flatMap(({ kind, metadata: { creationTimestamp } }) =>
      kind === 'DaemonSet' && typeof creationTimestamp === 'string' ? [creationTimestamp] : [],
    )
    .toSorted()
    .at(-1);
}

async function hasOwnFlannel({ network, addons }: Desired, kube: KubeApi, call: KubeCall): Promise<boolean> {
  const listed = [...network, ...addons.flatMap(({ manifests }) => manifests)];
  if (listed.some(({ object }) => object.metadata.name === FLANNEL_DAEMON_SET.name)) return false;
  const got = await kube.get(call, FLANNEL_DAEMON_SET);
  if (got.is !== 'ok' || got.object.metadata.annotations?.[APPLIED] === undefined) return false;
  // flannel's own manifest, which keelson may have applied for the user, does not name the endpoint.
  return JSON.stringify(got.object.spec).includes('KUBERNETES_SERVICE_HOST');
}

async function ownCilium({ releases }: Desired, kube: KubeApi, call: KubeCall): Promise<string | undefined> {
  const agents = await listAll(kube, call, { apiVersion: 'apps/v1', kind: 'DaemonSet' }, { labels: 'k8s-app=cilium' });
  const { annotations = {} } = (agents.is === 'ok' ? agents.objects[0]?.metadata : undefined) ?? {};
  const [name, namespace] = ['name', 'namespace'].map((part) => annotations[`meta.helm.sh/release-${part}`]);
  if (name === undefined || namespace === undefined || releases.some(({ id }) => id === `${namespace}/${name}`))
    return undefined;
  const revisions = await readRevisions({ entry: { name, namespace } }, kube, call);
  return revisions.at(-1)?.digest === undefined ? undefined : chartNetworkName({ name, namespace });
}
