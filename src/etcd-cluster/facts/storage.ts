import type { EtcdClusterConfig } from '../../config/etcd-cluster/schema.ts';
import { parseQuantity } from '../../config/fields/quantity.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { ClaimStatus } from '../../model/kube-shapes.ts';
import { quantityText } from '../../model/quantity.ts';
import { plainText } from '../../model/text.ts';
import type { KubeApi, KubeCall } from '../../ports/kube-api.ts';
import { listAll } from '../../ports/kube-list.ts';
import { claimsOf, podNames } from '../render/names.ts';
import { type ClaimTemplate, claimTemplates } from '../render/stateful-set.ts';

/** A difference between a member's volume and the configuration. */
export interface StorageGap {
  pod: string;
  /** The PersistentVolumeClaim of the volume. */
  claim: string;
  /** A description for the user, such as `etcd-data-etcd-0 has 8Gi, and 16Gi are wanted`. */
  what: string;
  /** Whether the volume can be expanded to the wanted size. If not, a new volume replaces it. */
  grows: boolean;
}

interface ClaimSpec {
  storageClassName?: string;
  resources?: { requests?: { storage?: string } };
}

/**
 * Returns why a volume is still smaller than its claim requests, and whether the expansion has failed permanently. Returns null when the volume has the
 * requested size, or will get it when its member next starts.
 */
export function whyNotGrown({ spec, status }: KubeObject): { why: string; isFinal: boolean } | null {
  const { capacity, allocatedResourceStatuses, conditions = [] } = (status ?? {}) as ClaimStatus;
  const wanted = (spec as ClaimSpec | undefined)?.resources?.requests?.storage ?? '';
  if (capacity?.storage === undefined || (parseQuantity(capacity.storage) ?? 0) >= (parseQuantity(wanted) ?? 0))
    return null;
  if (conditions.some(({ type, status: is }) => type === 'FileSystemResizePending' && is === 'True')) return null;
  const state = allocatedResourceStatuses?.storage ?? '';
  const said = conditions.flatMap(({ message = '' }) => (message === '' ? [] : [message]));
  const because = [state, ...said].filter((text) => text !== '').join(': ');
  const why = `it has ${capacity.storage}, and was asked to grow to ${wanted}${because === '' ? '' : ` (${plainText(because, 300)})`}`;
  return { why, isFinal: state.endsWith('Infeasible') };
}

/** Compares the members' volumes with the configuration. A volume that is larger than configured is accepted. */
export async function readStorageGaps(
  api: Pick<KubeApi, 'preview'>,
  call: KubeCall,
  config: EtcdClusterConfig,
  claims: readonly KubeObject[],
  isServing: (pod: string) => boolean,
): Promise<readonly StorageGap[]> {
  const templates = claimTemplates(config);
  const gaps = podNames(config).flatMap((pod) => {
    const own = claimsOf(claims, pod);
    const left = own.filter(({ metadata: { name } }) => !templates.some((one) => claimOf(one, pod) === name));
    return [
      ...templates.map((template) => gapOf(template, pod, own, isServing(pod))),
      ...left.map(({ metadata: { name } }) => gap(pod, name, `${name} is not wanted any more`)),
    ];
  });
  return Promise.all(gaps.flatMap((found) => (found === null ? [] : [asked(api, call, config, found)])));
}

function claimOf({ metadata }: ClaimTemplate, pod: string): string {
  return `${metadata.name}-${pod}`;
}

function gap(pod: string, claim: string, what: string, grows = false): StorageGap {
  return { pod, claim, what, grows };
}

function gapOf(
  template: ClaimTemplate,
  pod: string,
  claims: readonly KubeObject[],
  serves: boolean,
): StorageGap | null {
  const name = claimOf(template, pod);
  const claim = claims.find(({ metadata }) => metadata.name === name);
  // A missing claim is a problem only if the pod is already serving. Otherwise the StatefulSet controller will create the claim.
  if (claim === undefined) return serves ? gap(pod, name, `${name} is missing`) : null;
  const { storageClassName, resources } = (claim.spec ?? {}) as ClaimSpec;
  const { storageClassName: wantedClass } = template.spec;
  if (wantedClass !== undefined && storageClassName !== wantedClass)
    return gap(pod, name, `${name} has class ${storageClassName ?? 'none'}, and ${wantedClass} is wanted`);
  const [size, wanted] = [resources?.requests?.storage ?? '', template.spec.resources.requests.storage];
  if ((parseQuantity(size) ?? Number.POSITIVE_INFINITY) >= (parseQuantity(wanted) ?? 0)) {
    const late = whyNotGrown(claim);
    // A failed expansion is no problem if the volume already has the configured size: that expansion may have asked for a larger size that is no longer wanted.
    return late === null || isAsLarge(claim, wanted) ? null : gap(pod, name, `${name}: ${late.why}`, true);
  }
  return gap(pod, name, `${name} has ${size}, and ${wanted} are wanted`, true);
}

function isAsLarge({ status }: KubeObject, wanted: string): boolean {
  const { capacity } = (status ?? {}) as ClaimStatus;
  return (parseQuantity(capacity?.storage ?? '') ?? 0) >= (parseQuantity(wanted) ?? 0);
}

/** Checks with a dry run whether the volume can be expanded. The API server refuses the request if the storage class does not allow expansion. */
async function asked(
  api: Pick<KubeApi, 'preview'>,
  call: KubeCall,
  config: EtcdClusterConfig,
  found: StorageGap,
): Promise<StorageGap> {
  if (!found.grows) return found;
  const answer = await api.preview(call, grownClaim(config, found.claim));
  return answer.is === 'ok' ? found : { ...found, what: `${found.what}, and it cannot grow`, grows: false };
}

/** Returns a partial PersistentVolumeClaim that sets only the configured size, for expanding a volume. */
export function grownClaim(config: EtcdClusterConfig, claim: string): KubeObject {
  const { size, wal } = config.spec.storage;
  const wanted = claim.startsWith('etcd-wal-') ? (wal?.size ?? size) : size;
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name: claim, namespace: config.metadata.namespace },
    spec: { resources: { requests: { storage: quantityText(wanted) } } },
  };
}

/** Stands for the cluster's default storage class. It is used when the configuration names no class for a volume. */
export const DEFAULT_CLASS = '';

/** Returns the configured storage classes that the cluster does not have. A class that the user may not read is not reported as missing. */
export async function missingClasses(
  api: Pick<KubeApi, 'get' | 'list'>,
  call: KubeCall,
  config: EtcdClusterConfig,
): Promise<readonly string[]> {
  const named = new Set(claimTemplates(config).map(({ spec }) => spec.storageClassName ?? DEFAULT_CLASS));
  const found = await Promise.all(
    [...named].map(async (name) => {
      if (name === DEFAULT_CLASS) return (await lacksDefault(api, call)) ? [name] : [];
      const got = await api.get(call, { apiVersion: 'storage.k8s.io/v1', kind: 'StorageClass', name });
      return got.is === 'absent' ? [name] : [];
    }),
  );
  return found.flat();
}

async function lacksDefault(api: Pick<KubeApi, 'list'>, call: KubeCall): Promise<boolean> {
  const listed = await listAll(api, call, { apiVersion: 'storage.k8s.io/v1', kind: 'StorageClass' });
  const isDefault = ({ metadata: { annotations = {} } }: KubeObject): boolean =>
    Object.entries(annotations).some(
      ([key, value]) => /^storageclass\..*is-default-class$/.test(key) && value === 'true',
    );
  return listed.is === 'ok' && !listed.objects.some(isDefault);
}

/**
 * Whether the volume templates of a StatefulSet differ from the configuration. If so, the StatefulSet must be recreated, because these templates are immutable.
 */
export function makesOthers(config: EtcdClusterConfig, set: KubeObject | null): boolean {
  if (set === null) return false;
  const { volumeClaimTemplates = [] } = set.spec as { volumeClaimTemplates?: readonly ClaimTemplate[] };
  return texts(volumeClaimTemplates) !== texts(claimTemplates(config));
}

/** Returns volume templates as text for comparison. The text has only the fields that keelson sets, because the API server adds others. */
function texts(templates: readonly ClaimTemplate[]): string {
  return templates
    .map(({ metadata, spec }) => [metadata.name, spec.storageClassName, parseQuantity(spec.resources.requests.storage)])
    .join(';');
}
