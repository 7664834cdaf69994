import type { KubeManifest } from '../config/fields/kube-manifests.ts';
import { APPLIED } from '../desired/network.ts';
import type { KubeObject } from '../model/kube-object.ts';
import type { RbacSubject } from '../model/rbac.ts';
import type { KubeApplied } from '../ports/kube-api.ts';
import { POD_SECURITY } from '../render/rights.ts';
import { type Asked, digestsOf, foundIn } from './kube-applied.ts';
import type { QuotaUse } from './kube-quota-use.ts';
import { keyOf } from './kube-refs.ts';
import type { KubeRightFact } from './types.ts';

/** An object that is missing from the cluster, or differs from its manifest. */
export interface KubeChangeFact {
  sent: KubeObject;
  /** Null when the object does not exist. */
  live: KubeObject | null;
  /** The API server's answer to a dry run of the manifest. */
  dryRun?: KubeApplied;
  /** For a ResourceQuota, what its namespace uses. */
  used?: QuotaUse;
}

/** Returns the objects that are missing or differ, by key. Objects that could not be read are left out. */
export function changesIn(answers: readonly Asked[]): readonly (readonly [string, KubeChangeFact])[] {
  const digests = digestsOf(foundIn(answers));
  return answers
    .filter(
      ({ sent, got }) => got.is !== 'refused' && digests.get(keyOf(sent)) !== sent.metadata.annotations?.[APPLIED],
    )
    .map(({ sent, got }) => [keyOf(sent), { sent, live: got.is === 'ok' ? got.object : null }]);
}

/**
 * Returns the changed Namespaces and the new or changed ResourceQuotas of cluster.yaml. Other objects in `wanted` are left out, because applying them cannot
 * conflict with pods that already run. A namespace that gets new editors and has no Pod Security level is tried with `baseline`.
 */
export function changedLimits(
  wanted: readonly KubeManifest[],
  rights: ReadonlyMap<string, KubeRightFact>,
): readonly (readonly [string, KubeChangeFact])[] {
  return wanted.flatMap(({ object: sent }) => {
    const found = rights.get(keyOf(sent));
    const isOpen = [sent, found?.object].every((one) => one?.metadata.labels?.[POD_SECURITY] === undefined);
    if (
      sent.kind === 'Namespace' &&
      found !== undefined &&
      isOpen &&
      newEditors(wanted, rights, sent.metadata.name).length > 0
    )
      return [[keyOf(sent), { sent: withBaseline(sent), live: found.object }]];
    const isLimit = sent.kind === 'ResourceQuota' || (sent.kind === 'Namespace' && found !== undefined);
    if (!isLimit || found?.digest === sent.metadata.annotations?.[APPLIED]) return [];
    return [[keyOf(sent), { sent, live: found?.object ?? null }]];
  });
}

export function withBaseline(namespace: KubeObject): KubeObject {
  const { metadata } = namespace;
  return { ...namespace, metadata: { ...metadata, labels: { ...metadata.labels, [POD_SECURITY]: 'baseline' } } };
}

/** Returns those whom `wanted` lets run pods in the namespace, and whom keelson's bindings in the cluster do not. */
export function newEditors(
  wanted: readonly KubeManifest[],
  rights: ReadonlyMap<string, KubeRightFact> | undefined,
  namespace: string,
): readonly string[] {
  const editorsIn = (all: readonly { object: KubeObject }[]): string[] =>
    all.flatMap(({ object: { kind, metadata, roleRef, subjects = [] } }) =>
      kind === 'RoleBinding' && metadata.namespace === namespace && Object(roleRef).name !== 'view'
        ? (subjects as readonly RbacSubject[]).map((one) => [one.namespace, one.name].filter(Boolean).join('/'))
        : [],
    );
  return [...new Set(editorsIn(wanted)).difference(new Set(editorsIn([...(rights?.values() ?? [])])))];
}
