import { podNetworkOf } from '../desired/pod-network.ts';
import type { Desired } from '../desired/types.ts';
import type { KubeObject } from '../model/kube-object.ts';
import type { KubeApi, KubeCall } from '../ports/kube-api.ts';
import { listFacts } from '../ports/kube-list.ts';

/** Matches the images and names of programs that enforce NetworkPolicies, including those that run alongside flannel. */
const ENFORCES = /net(?:work)?-?pol|kube-router|calico|canal|cilium|antrea|weave-npc|kube-ovn/;
/** The maximum number of NetworkPolicies to list. A sample is enough for a finding, and a large cluster has thousands. */
const MOST = 20;

/**
 * Returns a sample of the cluster's NetworkPolicies, as `namespace/name`, if the cluster runs flannel without a program that enforces them. Returns null when
 * the API server does not list them. Rejects only when the signal is aborted.
 */
export async function gatherIgnoredPolicies(
  { config }: Desired,
  kube: Pick<KubeApi, 'list'>,
  call: KubeCall,
): Promise<readonly string[] | null> {
  try {
    const policies = await kube.list(
      call,
      { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy' },
      { limit: MOST },
    );
    if (policies.is !== 'ok') return null;
    if (policies.objects.length === 0) return [];
    const words = await listFacts(kube, call, { apiVersion: 'apps/v1', kind: 'DaemonSet' }, {}, wordsOf);
    if (words.is !== 'ok') return null;
    const isFlannel = podNetworkOf(config).isFlannel || words.objects.some((one) => one.includes('flannel'));
    if (!isFlannel || words.objects.some((one) => ENFORCES.test(one))) return [];
    return policies.objects.map(({ metadata }) => `${metadata.namespace}/${metadata.name}`);
  } catch {
    call.signal.throwIfAborted();
    return null;
  }
}

/** Returns the names and images of a DaemonSet and its containers. A mirror may have renamed an image. */
function wordsOf({ metadata, spec }: KubeObject): readonly string[] {
  const containers: readonly { name?: string; image?: string }[] = Object(spec).template?.spec?.containers ?? [];
  return [metadata.name, ...containers.flatMap(({ name = '', image = '' }) => [name, image])];
}
