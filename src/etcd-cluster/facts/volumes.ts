import type { KubeObject } from '../../model/kube-object.ts';
import type { KubeApi, KubeCall } from '../../ports/kube-api.ts';
import { claimsOf } from '../render/names.ts';

interface Requirement {
  key: string;
  operator: string;
  values?: readonly string[];
}

interface Term {
  matchExpressions?: readonly Requirement[];
  matchFields?: readonly Requirement[];
}

interface Volume {
  spec?: { local?: object; nodeAffinity?: { required?: { nodeSelectorTerms?: readonly Term[] } } };
}

/**
 * Returns the members that are not scheduled because their volume is on a node that was removed from the cluster. Null when the user may not read nodes or
 * volumes. Zonal volumes do not count: another node of the same zone can mount them, and such a node may join within minutes.
 */
export async function strandedPods(
  api: Pick<KubeApi, 'get'>,
  call: KubeCall,
  { pods, claims, nodes }: Record<'pods' | 'claims', readonly KubeObject[]> & { nodes: readonly KubeObject[] | null },
): Promise<readonly string[] | null> {
  // A pod counts as scheduled only if its node still exists. Kubernetes deletes the pods of a removed node only about a minute later.
  const isPlaced = ({ spec }: KubeObject): boolean => {
    const { nodeName } = (spec ?? {}) as { nodeName?: string };
    return nodeName !== undefined && nodes?.some(({ metadata }) => metadata.name === nodeName) !== false;
  };
  const names = pods.filter(isPlaced).map(({ metadata }) => metadata.name);
  const waiting = claims.filter((claim) => !names.some((name) => claimsOf([claim], name).length > 0));
  if (waiting.length === 0) return [];
  if (nodes === null) return null;
  const stranded: string[] = [];
  for (const { metadata, spec } of waiting) {
    const { volumeName } = (spec ?? {}) as { volumeName?: string };
    if (volumeName === undefined) continue;
    const volume = await api.get(call, { apiVersion: 'v1', kind: 'PersistentVolume', name: volumeName });
    if (volume.is === 'refused') return null;
    if (volume.is === 'ok' && !nodes.some((node) => canHave(node, volume.object as Volume)))
      stranded.push(metadata.name.replace(/^etcd-(?:data|wal)-/, ''));
  }
  return [...new Set(stranded)];
}

/** Matches the labels that identify a single node: Kubernetes' own label, and those of drivers for local disks, such as `topology.topolvm.io/node`. */
const NAMES_NODE = /(?:^|\/)(?:hostname|node|nodename|nodeid)$/;

/** Whether a node can mount the volume: the volume is on this node, or not bound to any node. */
function canHave({ metadata }: KubeObject, { spec }: Volume): boolean {
  const terms = spec?.nodeAffinity?.required?.nodeSelectorTerms?.map(({ matchExpressions = [], matchFields = [] }) => ({
    matchExpressions: matchExpressions.filter(({ key }) => spec.local !== undefined || NAMES_NODE.test(key)),
    matchFields,
  }));
  if (terms === undefined) return true;
  const labels = new Map(Object.entries(metadata.labels ?? {}));
  const fields = new Map([['metadata.name', metadata.name]]);
  return terms.some(
    ({ matchExpressions, matchFields }) =>
      matchExpressions.every((one) => isMet(one, labels)) && matchFields.every((one) => isMet(one, fields)),
  );
}

function isMet({ key, operator, values = [] }: Requirement, labels: ReadonlyMap<string, string>): boolean {
  const value = labels.get(key);
  switch (operator) {
    case 'In':
      return value !== undefined && values.includes(value);
    case 'NotIn':
      return value === undefined || !values.includes(value);
    case 'Exists':
      return value !== undefined;
    case 'DoesNotExist':
      return value === undefined;
    default:
      // The remaining node selector operators (`Gt`, `Lt`) compare numbers, and never tie a volume to one node. So they count as met.
      return true;
  }
}
