import { plural } from '../../checks/text.ts';
import { rotates } from '../../desired/key-rotation.ts';
import { paths } from '../../desired/paths.ts';
import { CLUSTER_INFO, runningPods, TRUSTED_SINCE } from '../../facts/kube-trust.ts';
import type { View } from '../../facts/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { joinWords } from '../../model/text.ts';
import type { KubeApi, KubeCall } from '../../ports/kube-api.ts';
import { listFacts } from '../../ports/kube-list.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { factIfKnown } from '../../state/fact.ts';

const MOST_NAMED = 10;

/**
 * Finds unmanaged clients that a later pass of a Kubernetes key rotation may break: pods that started before the new CA was published,
 * tokens signed with the old key, nodes that cluster.yaml does not list, and extension API servers. Call it when the current pass is complete.
 */
export async function findLeftBehind(view: View, kube: KubeApi, signal: AbortSignal): Promise<readonly Finding[]> {
  const { desired } = view;
  const { keyRotation } = desired;
  const cluster = liveCluster(view);
  if (keyRotation === undefined || keyRotation.back === true || keyRotation.pass === 'drop' || cluster === null)
    return [];
  // As long as the old CA cross-signs the new one, pods that trust only the old CA keep working.
  const breaksPods =
    rotates(desired, 'kubernetes-ca') && (keyRotation.pass === 'issue' || keyRotation.cross === undefined);
  const call = { on: cluster.through, signal };
  const hasTokens = rotates(desired, 'service-account') && keyRotation.pass === 'issue';
  const running = breaksPods || hasTokens ? await runningPods(kube, call) : [];
  const since = breaksPods ? await publishedAt(kube, call, keyRotation.begunAt) : 0;
  const pods = running?.filter(({ hasCa, startedAt }) => hasCa && startedAt < since).map(({ name }) => name) ?? null;
  const signsSince = passBeganAt(view);
  const holders = (hasTokens ? (running ?? []) : []).filter(
    ({ name, hasToken, startedAt }) => hasToken && startedAt < signsSince && !pods?.includes(name),
  );
  const secrets = (cluster.trust?.oldTokens ?? []).map(({ namespace, name }) => `${namespace}/${name}`);
  const found: Finding[] = [];
  if (pods === null || pods.length > 0) {
    const which =
      pods === null
        ? 'some pods (the API server does not list them)'
        : `${plural(pods.length, 'pod')} (${joinWords(pods, MOST_NAMED)})`;
    found.push(finding('rotate.old-pods', 'warning', `${which} may trust only the old Kubernetes CA`));
  }
  if (secrets.length > 0)
    found.push(
      finding(
        'rotate.old-tokens',
        'warning',
        `the last pass of the rotation will invalidate the old service account tokens, and write new ones into ${plural(secrets.length, 'Secret')}: ${joinWords(secrets, MOST_NAMED)}`,
      ),
    );
  if (breaksPods && keyRotation.cross === undefined && keyRotation.stolen !== true) {
    const message =
      keyRotation.pass === 'trust'
        ? 'the old CA cannot cross-sign the new one, so kubeconfigs from before the rotation stop working in pass 2'
        : 'kubeconfigs with a client certificate from before pass 2 stop working in the last pass';
    found.push(finding('rotate.old-kubeconfigs', 'warning', message));
  }
  const unlisted = [...cluster.nodes.keys()].filter((name) => !desired.nodes.some((node) => node.name === name));
  const extensions = keyRotation.pass === 'issue' ? await failingExtensions(kube, call) : [];
  return [
    ...found,
    ...oldClients(
      holders.map(({ name }) => name),
      'these pods have started with a token of the old key',
      'Most programs read their token again. Restart those that read it once, or that copy it.',
    ),
    ...oldClients(
      rotates(desired, 'kubernetes-ca') ? unlisted : [],
      'cluster.yaml does not list these nodes, and the new CA locks their kubelets out',
      'Add their machines to cluster.yaml, and run keelson apply. Or drain and delete these nodes.',
    ),
    ...oldClients(
      extensions,
      'these extension API servers do not answer the API servers, perhaps because of the new keys',
      'Restart their pods, until kubectl get apiservices shows them as available.',
    ),
  ];
}

function oldClients(names: readonly string[], what: string, action: string): readonly Finding[] {
  return names.length === 0
    ? []
    : [finding('rotate.old-clients', 'warning', `${what}: ${joinWords(names, MOST_NAMED)}`, { action })];
}

/** Returns the time in a CA rotation from which newly started pods trust both the old and the new Kubernetes CA. */
async function publishedAt(kube: KubeApi, call: KubeCall, begunAt: string): Promise<number> {
  const info = await kube.get(call, CLUSTER_INFO);
  const published = (info.is === 'ok' ? info.object.metadata.annotations?.[TRUSTED_SINCE] : undefined) ?? '';
  return Date.parse(published > begunAt ? published : begunAt) - 1000;
}

/** Returns the time at which the current pass of the key rotation reached the last control plane. */
function passBeganAt({ desired, facts }: View): number {
  const times = [...desired.controlPlanes.keys()].map((on) => {
    const mark = factIfKnown(facts, on, 'files')?.at.get(paths.keyRotation);
    return mark?.is === 'file' ? mark.mtime * 1000 : 0;
  });
  return Math.max(...times);
}

/**
 * Lists the extension API servers whose APIService is not Available. kube-apiserver sets that condition by calling each of them with its current front proxy
 * certificate. So the list includes servers that reject this certificate.
 */
async function failingExtensions(kube: KubeApi, call: KubeCall): Promise<readonly string[]> {
  const listed = await listFacts(
    kube,
    call,
    { apiVersion: 'apiregistration.k8s.io/v1', kind: 'APIService' },
    {},
    (service) => {
      const { conditions = [] } = (service.status ?? {}) as {
        conditions?: readonly { type: string; status: string }[];
      };
      return conditions.some(({ type, status }) => type === 'Available' && status === 'False')
        ? [service.metadata.name]
        : [];
    },
  );
  return listed.is === 'ok' ? listed.objects : [];
}
