import { APPLIED } from '../../desired/network.ts';
import { canonicalJson } from '../../model/canonical-json.ts';
import { type KubeObject, withoutServerFields } from '../../model/kube-object.ts';

/** Matches the API versions that Kubernetes itself serves. Other groups in `k8s.io`, such as the Gateway API's, come from CRDs. */
const BUILT_IN =
  /^[^.]+$|^(?:admissionregistration|apiextensions|apiregistration|certificates|coordination|discovery|events|flowcontrol\.apiserver|networking|node|rbac\.authorization|resource|scheduling|storage)\.k8s\.io\//;

const HOLD_DATA = ['PersistentVolumeClaim', 'PersistentVolume', 'Namespace', 'CustomResourceDefinition'];

/** Whether deleting the object may delete data. An operator may delete anything that its custom resource stands for. */
export function holdsData({ apiVersion, kind, spec }: KubeObject): boolean {
  const deletesClaims = Object(spec).persistentVolumeClaimRetentionPolicy?.whenDeleted === 'Delete';
  return HOLD_DATA.includes(kind) || !BUILT_IN.test(apiVersion) || deletesClaims;
}

/** These labels change with each version of a chart. */
const VERSION_LABELS = ['helm.sh/chart', 'chart', 'app.kubernetes.io/version'];

/** Whether a change is known to have no effect. Any other field may matter to a controller, even an annotation. */
export function isCosmetic(before: KubeObject, after: KubeObject): boolean {
  const textOf = (object: KubeObject): string => {
    const labels = Object.entries(object.metadata.labels ?? {}).filter(([name]) => !VERSION_LABELS.includes(name));
    const metadata = { ...object.metadata, labels: Object.fromEntries(labels) };
    return canonicalJson(withoutServerFields({ ...object, metadata }, [APPLIED]));
  };
  return textOf(before) === textOf(after);
}
