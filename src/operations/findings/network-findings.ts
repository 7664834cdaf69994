import { networkManifests } from '../../desired/network.ts';
import type { Ports } from '../../engine/types.ts';
import { otherManager, readRevisions } from '../../facts/kube-releases.ts';
import type { View } from '../../facts/types.ts';
import { type Hook, readWebhooks } from '../../facts/upgrade/webhooks.ts';
import { KeelsonError } from '../../model/errors.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { selects } from '../../model/label-selector.ts';
import type { KubeSelection } from '../../ports/kube-api.ts';
import { listAll } from '../../ports/kube-list.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { networkChange } from '../../state/network/network-change.ts';
import { webhookTitle } from '../../state/nodes/pod-webhooks.ts';
import { titleOf } from '../../steps/objects/manifest-changes.ts';
import type { MadePlan } from '../run/run.ts';
import { stepsNeeding } from '../safeguards.ts';

/** Finds what would keep the new pod network from being installed once the old one is gone. */
export async function findBeforeOutage(
  made: MadePlan,
  { kube }: Pick<Ports, 'kube'>,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  const { view } = made;
  const on = liveCluster(view)?.through;
  if (stepsNeeding('outage', made).length === 0 || on === undefined) return [];
  const call = { on, signal };
  const all = async (apiVersion: string, kind: string, selection?: KubeSelection) => {
    const listed = await listAll(kube, call, { apiVersion, kind }, selection);
    if (listed.is === 'ok') return listed.objects;
    throw new KeelsonError('kube.refused', `the API server does not list the ${kind}s: ${listed.message}`, {
      host: on,
    });
  };
  const written = writtenObjects(view);
  const namespaces = [...written.filter(({ kind }) => kind === 'Namespace'), ...(await all('v1', 'Namespace'))];
  const askedFor = new Map<string, KubeObject | undefined>();
  const hooks = await readWebhooks(kube, call, (hook) => {
    const object = written.find((one) => isAsked(hook, one, namespaces));
    if (object !== undefined) askedFor.set(hook.name, object);
    return object !== undefined;
  });
  if ('unread' in hooks) throw new KeelsonError('kube.refused', hooks.unread, { host: on });
  const found: Finding[] = [];
  const refuse = (message: string, action: string) =>
    found.push(finding('change.setting', 'error', message, { action }));
  for (const hook of hooks) {
    const labels = Object.entries(hook.service.selector ?? {}).map(([key, value]) => `${key}=${value}`);
    const pods = await all('v1', 'Pod', { namespace: hook.service.namespace, labels: labels.join(',') });
    const object = askedFor.get(hook.name);
    if (object === undefined || (pods.length > 0 && pods.every(({ spec }) => Object(spec).hostNetwork === true)))
      continue;
    refuse(
      `the ${webhookTitle(hook)} needs the pod network, and would block ${titleOf(object)} while that is down`,
      'Exclude the new network’s objects from the webhook, or set its failurePolicy to Ignore for this change. If a controller such as Kyverno writes the webhook, do that in its settings. Then run the same command again.',
    );
  }
  // helm and the controllers go on without an extension API server, so only its own objects are blocked.
  for (const { metadata, spec } of await all('apiregistration.k8s.io/v1', 'APIService')) {
    const { service, group, version } = Object(spec);
    const object = service && written.find(({ apiVersion }) => apiVersion === `${group}/${version}`);
    if (object)
      refuse(
        `${titleOf(object)} needs the APIService ${metadata.name}, which may be down without a pod network`,
        'Leave the object out, and add it after the change.',
      );
  }
  const entry = networkChange(view)?.release;
  const manager = entry ? otherManager(await readRevisions({ entry }, kube, call)) : null;
  if (manager !== null)
    refuse(
      `${manager} manages the old pod network’s release, and may install it again`,
      'Remove the release there first.',
    );
  return found;
}

/** Returns what is written during the outage: the new network's objects and their pods, helm's record and namespace, and the Nodes. */
function writtenObjects({ desired }: View): readonly KubeObject[] {
  const releases = desired.releases.filter(({ isPodNetwork }) => isPodNetwork);
  const others = releases.flatMap(({ chart }) => [...(chart?.crds ?? []), ...(chart?.hooks ?? [])]);
  const objects = [...networkManifests(desired), ...others].map(({ object }) => object);
  const pods = objects.flatMap(({ metadata, spec }) => {
    const { template } = Object(spec);
    return template
      ? [{ apiVersion: 'v1', kind: 'Pod', metadata: { ...metadata, labels: template.metadata?.labels } }]
      : [];
  });
  const ofHelm = releases.flatMap(({ entry: { name, namespace } }) => [
    { apiVersion: 'v1', kind: 'Secret', metadata: { name: `sh.helm.release.v1.${name}.v1`, namespace } },
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } },
  ]);
  const nodes = desired.nodes.map(({ name }) => ({ apiVersion: 'v1', kind: 'Node', metadata: { name } }));
  return [...objects, ...pods, ...ofHelm, ...nodes];
}

/** Whether the webhook may be called for the object. Only an API server can evaluate `matchConditions`, so they exempt nothing here. */
function isAsked(hook: Hook, { apiVersion, kind, metadata }: KubeObject, namespaces: readonly KubeObject[]): boolean {
  const space = kind === 'Namespace' ? metadata.name : metadata.namespace;
  const own = namespaces.filter((one) => one.metadata.name === space).map((one) => one.metadata.labels);
  const labels = Object.assign({ 'kubernetes.io/metadata.name': space }, ...own);
  if (space !== undefined && !selects(hook.namespaceSelector ?? {}, labels)) return false;
  if (!selects(hook.objectSelector ?? {}, metadata.labels ?? {})) return false;
  const group = apiVersion.includes('/') ? apiVersion.split('/')[0] : '';
  const plural = `${kind
    .toLowerCase()
    .replace(/(?<![aeiou])y$/, 'ie')
    .replace(/s$/, 'se')}s`;
  return (hook.rules ?? []).some(
    ({ apiGroups = [], resources = [], operations = [], scope }) =>
      scope !== (metadata.namespace === undefined ? 'Namespaced' : 'Cluster') &&
      apiGroups.some((name) => name === '*' || name === group) &&
      resources.some((name) => ['*', '*/*', plural].includes(name)) &&
      operations.some((name) => ['*', 'CREATE', 'UPDATE'].includes(name)),
  );
}
