import type { Node } from '../desired/nodes.ts';
import type { HostId } from '../model/ids.ts';
import type { KubeObject } from '../model/kube-object.ts';
import type { PodShape } from '../model/kube-shapes.ts';
import type { KubeApi } from '../ports/kube-api.ts';
import { listAll } from '../ports/kube-list.ts';
import { podFact } from './kube-pods.ts';
import type { View } from './types.ts';

/** The state of a static pod, as its kubelet reports it. */
export interface StaticPodFact {
  /** True if the kubelet reports that the pod is ready, or that all its containers have started and are running. */
  ready: boolean;
  /** The time of the pod's last readiness change (RFC 3339, by the kubelet's clock). Empty until the kubelet has reported it. */
  since: string;
}

/** The static pods of a control plane. The key is the pod's name: `kube-scheduler-cp-0`. */
export type StaticPods = ReadonlyMap<string, StaticPodFact>;

/** Reads the static pods of the control planes. Plans do not use them. A control plane is left out if the API request for its pods fails. */
export async function gatherStaticPods(
  { desired, facts }: View,
  kube: KubeApi,
  signal: AbortSignal,
): Promise<ReadonlyMap<HostId, StaticPods>> {
  const through = facts.kube.is === 'known' ? facts.kube.value.cluster?.through : undefined;
  if (through === undefined) return new Map();
  const read = async ({ host, name }: Node): Promise<[HostId, StaticPods][]> => {
    try {
      const selection = { namespace: 'kube-system', fields: `spec.nodeName=${name}` };
      const listed = await listAll(kube, { on: through, signal }, { apiVersion: 'v1', kind: 'Pod' }, selection);
      return listed.is === 'ok' ? [[host, staticPodsIn(listed.objects)]] : [];
    } catch {
      signal.throwIfAborted();
      return [];
    }
  };
  const controlPlanes = desired.nodes.filter(({ role }) => role === 'control-plane');
  return new Map((await Promise.all(controlPlanes.map(read))).flat());
}

export function staticPodsIn(objects: readonly KubeObject[]): StaticPods {
  return new Map(
    objects
      .filter((object) => podFact(object).mirror)
      .map((object) => {
        const { conditions = [], containerStatuses = [] } = (object as PodShape).status ?? {};
        const ready = conditions.find(({ type }) => type === 'Ready');
        // A scheduler with `delayCacheUntilActive` is ready only while it is the leader. So a running pod also counts as ready here; the liveness probe
        // restarts a broken one.
        const runs =
          containerStatuses.length > 0 &&
          containerStatuses.every(({ started, state }) => started === true && state?.running !== undefined);
        return [
          object.metadata.name,
          { ready: ready?.status === 'True' || runs, since: ready?.lastTransitionTime ?? '' },
        ];
      }),
  );
}
