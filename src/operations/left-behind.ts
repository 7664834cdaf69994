import { plural } from '../checks/text.ts';
import { rotates } from '../desired/key-rotation.ts';
import { CLUSTER_INFO, TRUSTED_SINCE } from '../facts/kube-trust.ts';
import type { View } from '../facts/types.ts';
import { type Finding, finding } from '../model/finding.ts';
import type { KubeObject } from '../model/kube-object.ts';
import { list } from '../model/text.ts';
import type { KubeApi, KubeCall } from '../ports/kube-api.ts';
import { listFacts } from '../ports/kube-list.ts';
import { clusterOf } from '../state/cluster-view.ts';

const MOST_NAMED = 10;

interface PodShape {
  spec?: { volumes?: readonly { projected?: { sources?: readonly { configMap?: { name?: string } }[] } }[] };
  status?: { containerStatuses?: readonly { state?: { running?: { startedAt?: string } } }[] };
}

/**
 * Finds what a later pass of a rotation of Kubernetes' keys may break, and keelson does not manage: pods that run since before the new CA was published, and
 * Secrets with a token of the former key. Call it when the present pass is complete.
 */
export async function findLeftBehind(view: View, kube: KubeApi, signal: AbortSignal): Promise<readonly Finding[]> {
  const { desired } = view;
  const { keyRotation } = desired;
  const cluster = clusterOf(view);
  if (keyRotation === undefined || keyRotation.back === true || keyRotation.pass === 'drop' || cluster === null)
    return [];
  // As long as the former CA vouches for the new one, pods go on that trust only the former CA.
  const breaksPods =
    rotates(desired, 'kubernetes-ca') && (keyRotation.pass === 'issue' || keyRotation.cross === undefined);
  const pods = breaksPods ? await oldPods(kube, { on: cluster.through, signal }, keyRotation.begunAt) : [];
  const secrets = (cluster.trust?.oldTokens ?? []).map(({ namespace, name }) => `${namespace}/${name}`);
  const found: Finding[] = [];
  if (pods === null || pods.length > 0) {
    const which =
      pods === null
        ? 'some pods (the API server does not list them)'
        : `${plural(pods.length, 'pod')} (${list(pods, MOST_NAMED)})`;
    found.push(finding('rotate.old-pods', 'warning', `${which} may trust only the former Kubernetes CA`));
  }
  if (secrets.length > 0)
    found.push(
      finding(
        'rotate.old-tokens',
        'warning',
        `the last pass replaces the token in ${plural(secrets.length, 'Secret')}: ${list(secrets, MOST_NAMED)}`,
      ),
    );
  return found;
}

/** Returns the pods that mount the cluster's CA, and have a container that started before both CAs were published; null when they cannot be listed. */
async function oldPods(kube: KubeApi, call: KubeCall, begunAt: string): Promise<readonly string[] | null> {
  const info = await kube.get(call, CLUSTER_INFO);
  const published = (info.is === 'ok' ? info.object.metadata.annotations?.[TRUSTED_SINCE] : undefined) ?? '';
  // Containers tell their start in whole seconds.
  const since = Date.parse(published > begunAt ? published : begunAt) - 1000;
  const isOld = (pod: KubeObject): boolean => {
    const { spec, status } = pod as KubeObject & PodShape;
    const sources = (spec?.volumes ?? []).flatMap(({ projected }) => projected?.sources ?? []);
    return (
      pod.metadata.deletionTimestamp === undefined &&
      sources.some(({ configMap }) => configMap?.name === 'kube-root-ca.crt') &&
      (status?.containerStatuses ?? []).some(({ state }) => Date.parse(state?.running?.startedAt ?? '') < since)
    );
  };
  const running = { fields: 'status.phase=Running' };
  const listed = await listFacts(kube, call, { apiVersion: 'v1', kind: 'Pod' }, running, (pod) =>
    isOld(pod) ? [`${pod.metadata.namespace}/${pod.metadata.name}`] : [],
  );
  return listed.is === 'ok' ? listed.objects : null;
}
