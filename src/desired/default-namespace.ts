import type { KubeManifest } from '../config/fields/kube-manifests.ts';
import type { KubeObject } from '../model/kube-object.ts';
import type { DefinitionShape } from '../model/kube-shapes.ts';

/** Lists the built-in API groups that have namespaced kinds. Each value lists the group's exceptions: the kinds that are cluster-scoped. */
const MIXED_GROUPS: Readonly<Record<string, readonly string[]>> = {
  '': ['Namespace', 'Node', 'PersistentVolume'],
  apps: [],
  autoscaling: [],
  batch: [],
  policy: [],
  'networking.k8s.io': ['IngressClass', 'IPAddress', 'ServiceCIDR'],
  'rbac.authorization.k8s.io': ['ClusterRole', 'ClusterRoleBinding'],
};

/** Matches Kubernetes' own API groups whose kinds, as far as they occur in manifests, are all cluster-scoped. */
const CLUSTER_GROUPS =
  /^(?:admissionregistration|apiextensions|apiregistration|flowcontrol\.apiserver|node|scheduling|storage)\.k8s\.io$/;

/** Whether the object's kind is namespaced; undefined for a custom resource that `file` does not define. */
function isNamespaced({ apiVersion, kind }: KubeObject, file: readonly KubeManifest[]): boolean | undefined {
  const group = apiVersion.slice(0, Math.max(0, apiVersion.indexOf('/')));
  if (Object.hasOwn(MIXED_GROUPS, group)) return MIXED_GROUPS[group]?.includes(kind) === false;
  if (CLUSTER_GROUPS.test(group)) return false;
  const specs = file.flatMap(({ object }) =>
    object.kind === 'CustomResourceDefinition' ? [(object as DefinitionShape).spec] : [],
  );
  const scope = specs.find((spec) => spec?.group === group && spec.names?.kind === kind)?.scope;
  return scope === undefined ? undefined : scope === 'Namespaced';
}

/**
 * Sets `namespace` on objects that have none, as `kubectl apply -n` does. Objects of unknown kinds get it too: the API server ignores it if the kind is
 * cluster-scoped.
 */
export function inNamespace(file: readonly KubeManifest[], namespace: string | undefined): readonly KubeManifest[] {
  if (namespace === undefined) return file;
  return file.map(({ object, where }) => {
    const stays = typeof object.metadata.namespace === 'string' || isNamespaced(object, file) === false;
    return { object: stays ? object : { ...object, metadata: { ...object.metadata, namespace } }, where };
  });
}

/** Returns the manifests of namespaced objects that state no namespace. */
export function withoutNamespace(file: readonly KubeManifest[]): readonly KubeManifest[] {
  return file.filter(
    ({ object }) => typeof object.metadata.namespace !== 'string' && isNamespaced(object, file) === true,
  );
}
