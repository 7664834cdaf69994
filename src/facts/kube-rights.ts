import pLimit from 'p-limit';
import { APPLIED } from '../desired/network.ts';
import { besideDefaults } from '../desired/rights.ts';
import type { Desired } from '../desired/types.ts';
import { canonicalJson } from '../model/canonical-json.ts';
import { isMap } from '../model/fields.ts';
import type { KubeKind, KubeObject } from '../model/kube-object.ts';
import { readQuantity } from '../model/quantity.ts';
import type { KubeApi, KubeCall, KubeSelection } from '../ports/kube-api.ts';
import { listAll } from '../ports/kube-list.ts';
import { currentGroup, KUBECONFIG_BINDING } from '../render/kubeconfig-binding.ts';
import { amountsOf, bindingNames, pullSecretsOf, READERS, RIGHTS } from '../render/rights.ts';
import { AT_A_TIME, askFor, foundIn } from './kube-applied.ts';
import { isKeelsons } from './kube-owners.ts';
import { keyOf } from './kube-refs.ts';
import type { KubeClusterFact, KubeRightFact } from './types.ts';

const RBAC = 'rbac.authorization.k8s.io/v1';

/**
 * The list requests for the objects that keelson manages. Role bindings are selected by name, not by label. Otherwise somebody could keep a revoked
 * permission by removing the label.
 */
const queries: readonly { kind: KubeKind; select: KubeSelection }[] = [
  ...['Namespace', 'ResourceQuota'].map((kind) => ({
    kind: { apiVersion: 'v1', kind },
    select: { labels: RIGHTS },
  })),
  ...['ClusterRoleBinding', 'RoleBinding'].flatMap((kind) =>
    bindingNames.map((name) => ({ kind: { apiVersion: RBAC, kind }, select: { fields: `metadata.name=${name}` } })),
  ),
  ...['ClusterRoleBinding', 'ClusterRole'].map((kind) => ({
    kind: { apiVersion: RBAC, kind },
    select: { fields: `metadata.name=${READERS}` },
  })),
  {
    kind: { apiVersion: RBAC, kind: KUBECONFIG_BINDING.kind },
    select: { fields: `metadata.name=${KUBECONFIG_BINDING.name}` },
  },
];

const LIMIT_RANGE = { apiVersion: 'v1', kind: 'LimitRange' };

const READ_BY_NAME = ['Namespace', 'ServiceAccount'];

type Rights = Pick<KubeClusterFact, 'rights' | 'otherDefaults'>;

/** Reads the role bindings, namespaces, quotas and limit ranges that keelson manages. Returns null when the API server does not list them. */
export async function readRights(
  { rights, addons, cluster }: Desired,
  kube: KubeApi,
  call: KubeCall,
): Promise<Rights | null> {
  // If keelson creates LimitRanges for default requests, it reads all LimitRanges, because other people's defaults may conflict with its own. Otherwise it
  // reads only those with its label.
  const hasDefaults = rights.some(({ object }) => object.kind === LIMIT_RANGE.kind);
  const ranges = { kind: LIMIT_RANGE, select: hasDefaults ? {} : { labels: RIGHTS } };
  const lists = await pLimit(AT_A_TIME).map([ranges, ...queries], async ({ kind, select }) => ({
    kind,
    listed: await listAll(kube, call, kind, select),
  }));
  const others = lists.flatMap(({ kind, listed }) =>
    kind === LIMIT_RANGE && listed.is === 'ok' ? listed.objects.filter((one) => !isOwnRange(one)) : [],
  );
  const coming = addons.flatMap(({ manifests }) => manifests).filter(({ object }) => object.kind === LIMIT_RANGE.kind);
  const otherDefaults = defaultsIn([...others, ...coming.map(({ object }) => object)]);
  const sent = new Map(besideDefaults(rights, otherDefaults).map(({ object }) => [keyOf(object), object]));
  const found = new Map<string, KubeRightFact>();
  for (const { kind, listed } of lists) {
    if (listed.is !== 'ok') return null;
    for (const one of listed.objects.filter(kind === LIMIT_RANGE ? isOwnRange : isOwn)) {
      const object = { ...one, ...kind };
      // `keelson kubeconfig` manages its own binding. Plans see it only after a restore, and revoke it like any binding that cluster.yaml does not list.
      if (one.metadata.name === KUBECONFIG_BINDING.name && currentGroup(object, cluster.etcdClusterId)) continue;
      found.set(keyOf(object), factOf(object, sent.get(keyOf(object))));
    }
  }
  // A configured namespace may exist without keelson's label, so namespaces that the lists have missed are read by name.
  // ServiceAccounts are read only by name, because keelson deletes none.
  const unlisted = rights.filter(({ object }) => READ_BY_NAME.includes(object.kind) && !found.has(keyOf(object)));
  const answers = await askFor(unlisted, kube, call);
  if (answers.some(({ got }) => got.is === 'refused')) return null;
  for (const one of foundIn(answers)) found.set(keyOf(one.sent), factOf(one.found, one.sent));
  return { rights: found, ...(otherDefaults.size === 0 ? {} : { otherDefaults }) };
}

function factOf(object: KubeObject, wanted: KubeObject | undefined): KubeRightFact {
  const kept = wanted === undefined || isAsSent(wanted, object);
  return { object, digest: kept ? (object.metadata.annotations?.[APPLIED] ?? '') : '' };
}

/**
 * Returns, by namespace, the resources (such as `cpu`) for which these LimitRanges give containers a default request. `min` and `max` count too, because the
 * API server derives a default request from them.
 */
function defaultsIn(ranges: readonly KubeObject[]): ReadonlyMap<string, readonly string[]> {
  const given = new Map<string, readonly string[]>();
  for (const {
    metadata: { namespace = 'default' },
    spec,
  } of ranges) {
    const limits = isMap(spec) && Array.isArray(spec.limits) ? spec.limits.filter(isMap) : [];
    const resources = limits
      .filter(({ type }) => type === 'Container')
      .flatMap((limit) => [limit.defaultRequest, limit.default, limit.max, limit.min].filter(isMap))
      .flatMap((amounts) => Object.keys(amounts));
    given.set(namespace, [...(given.get(namespace) ?? []), ...resources]);
  }
  return given;
}

/** Whether keelson has made the LimitRange, even if somebody has removed its label. */
function isOwnRange(range: KubeObject): boolean {
  const { name, labels } = range.metadata;
  return labels?.[RIGHTS] === undefined ? name === 'keelson' && isKeelsons(range) : isOwn(range);
}

/** Whether the object is keelson's original, and not a copy that somebody made in another namespace. The label names the original's namespace. */
function isOwn({ metadata }: KubeObject): boolean {
  const label = metadata.labels?.[RIGHTS];
  return metadata.namespace === undefined || label === undefined || label === metadata.namespace;
}

/** Whether the object still has the values that keelson sent. The comparison covers only keys that keelson sets, because server-side apply keeps the keys of others. */
function isAsSent(sent: KubeObject, found: KubeObject): boolean {
  if (sent.kind === 'Namespace')
    return Object.entries(sent.metadata.labels ?? {}).every(([name, value]) => found.metadata.labels?.[name] === value);
  if (sent.kind === 'ServiceAccount')
    return sent.imagePullSecrets === undefined || pullSecretsOf(sent).join() === pullSecretsOf(found).join();
  if (sent.kind === 'ResourceQuota' || sent.kind === 'LimitRange') {
    const has = amountsOf(found);
    // Strings cannot be compared, because the API server rewrites `0.5` as `500m`.
    return Object.entries(amountsOf(sent)).every(
      ([name, amount]) => has[name] !== undefined && readQuantity(has[name]) === readQuantity(amount),
    );
  }
  return (['roleRef', 'subjects', 'rules'] as const).every(
    (name) => canonicalJson(sent[name]) === canonicalJson(found[name]),
  );
}
