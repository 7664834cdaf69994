import type { KubeObject } from '../model/kube-object.ts';
import type { PodShape } from '../model/kube-shapes.ts';
import type { KubeApi, KubeCall } from '../ports/kube-api.ts';
import { listAll } from '../ports/kube-list.ts';
import type { KubePodFact } from './types.ts';

const MIRROR = 'kubernetes.io/config.mirror';
const CORDON = 'node.kubernetes.io/unschedulable';

/** Lists every pod on a node, including pods that were not placed by the scheduler; null when the API server does not answer. */
export async function podsOn(kube: KubeApi, call: KubeCall, node: string): Promise<readonly KubePodFact[] | null> {
  const listed = await listAll(kube, call, { apiVersion: 'v1', kind: 'Pod' }, { fields: `spec.nodeName=${node}` });
  return listed.is === 'ok' ? listed.objects.map(podFact) : null;
}

export function podFact(object: KubeObject): KubePodFact {
  const { namespace = 'default', name, uid = '', ownerReferences = [], annotations = {} } = object.metadata;
  const { phase } = (object as PodShape).status ?? {};
  const ignoresCordon = (object as PodShape).spec?.tolerations?.some(
    ({ key = '', operator, effect = '' }) =>
      (key === CORDON || (key === '' && operator === 'Exists')) && (effect === '' || effect === 'NoSchedule'),
  );
  return {
    namespace,
    name,
    uid,
    controller: ownerReferences.find((owner) => owner.controller === true)?.kind ?? null,
    mirror: annotations[MIRROR] !== undefined,
    ended: phase === 'Succeeded' || phase === 'Failed',
    endsBy: object.metadata.deletionTimestamp ?? null,
    ...(ignoresCordon === true ? { ignoresCordon } : {}),
  };
}
