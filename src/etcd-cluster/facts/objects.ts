import type { EtcdClusterConfig } from '../../config/etcd-cluster/schema.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { KubeKind, KubeObject } from '../../model/kube-object.ts';
import type { KubeApi, KubeCall } from '../../ports/kube-api.ts';
import { listAll } from '../../ports/kube-list.ts';
import { bootstrappedObject } from '../render/bootstrap.ts';
import { secretObjects, trustObject } from '../render/certificates.ts';
import { backupEgress } from '../render/guards.ts';
import { etcdSetObjects } from '../render/index.ts';
import { isOurs, labelledAs, objectNames } from '../render/names.ts';
import type { TlsForm } from '../render/tls-form.ts';

/**
 * The result of a dry run that applies one object. `live` is the object as it is in the cluster now. `would` is what the API server would store after a real
 * apply.
 */
export type ObjectFact =
  | {
      is: 'known';
      live: KubeObject | null;
      would: KubeObject;
      /** Set when the change requires that the object is deleted and created again. Objects that it owns stay. */
      anew?: true;
    }
  /** The API server refuses the object. `message` is the API server's message. */
  | { is: 'refused'; live: KubeObject | null; message: string; missingKind: boolean };

export function keyOf({ kind, metadata }: KubeObject): string {
  return `${kind} ${metadata.name}`;
}

export async function factOf(
  api: Pick<KubeApi, 'get' | 'preview'>,
  call: KubeCall,
  object: KubeObject,
): Promise<ObjectFact> {
  const now = await live(api, call, object);
  const made = await api.preview(call, labelledAs(now, object), { whole: true });
  if (made.is === 'ok') return { is: 'known', live: now, would: made.object };
  return { is: 'refused', live: now, message: made.message, missingKind: made.is === 'unknown-kind' };
}

/**
 * Previews a StatefulSet that must be recreated with other volume templates. The dry run uses the current templates, because the API server refuses to change
 * them.
 */
export async function factOfNewSet(
  api: Pick<KubeApi, 'get' | 'preview'>,
  call: KubeCall,
  object: KubeObject,
): Promise<ObjectFact> {
  const now = await live(api, call, object);
  const { volumeClaimTemplates } = (now?.spec ?? {}) as { volumeClaimTemplates?: unknown };
  const wanted = object.spec as Readonly<Record<string, unknown>>;
  const fact = await factOf(api, call, { ...object, spec: { ...wanted, volumeClaimTemplates } });
  if (fact.is !== 'known') return fact;
  const spec = { ...(fact.would.spec as object), volumeClaimTemplates: wanted.volumeClaimTemplates };
  return { ...fact, would: { ...fact.would, spec }, anew: true };
}

/** Returns the object in the cluster; null when it does not exist, or when the API server does not serve its kind. */
export async function live(
  api: Pick<KubeApi, 'get'>,
  call: KubeCall,
  { apiVersion, kind, metadata }: KubeObject,
): Promise<KubeObject | null> {
  const { name, namespace } = metadata;
  const got = await api.get(call, { apiVersion, kind, name, ...(namespace === undefined ? {} : { namespace }) });
  if (got.is === 'ok') return got.object;
  if (got.is === 'refused') throw unread(got, `${kind} ${name} cannot be read: ${got.message}`);
  return null;
}

export async function list(
  api: Pick<KubeApi, 'list'>,
  call: KubeCall,
  kind: KubeKind,
  selection: { namespace: string; labels?: string },
): Promise<readonly KubeObject[]> {
  const listed = await listAll(api, call, kind, selection);
  if (listed.is === 'ok') return listed.objects;
  const why = 'message' in listed ? listed.message : 'there are too many';
  throw unread(listed, `${kind.kind}s cannot be listed: ${why}`);
}

/** Returns the error for a failed read. Status 502 means that kubectl did not reach the API server, so it is not reported as a refusal. */
function unread(got: { is: string; status?: number }, message: string): KeelsonError {
  if (got.status !== 502) return new KeelsonError('kube.refused', message);
  const action = 'Run kubectl version to see the error. For another cluster, give --kubeconfig or --context.';
  return new KeelsonError('kube.unreachable', message, { action });
}

/**
 * Returns the leftovers of earlier configurations: objects in the cluster that belong to this etcd but are not in `objects`. For a reset, also returns the
 * objects that other programs have created from keelson's objects, such as cert-manager's Secrets. The data of Secrets is left out.
 */
export async function othersThan(
  objects: readonly KubeObject[],
  api: Pick<KubeApi, 'get'>,
  call: KubeCall,
  config: EtcdClusterConfig,
  { tls, isReset }: { tls: TlsForm; isReset: boolean },
): Promise<readonly KubeObject[]> {
  const names = objectNames(config);
  const everywhere = { clients: 'tls', peers: 'tls', issuers: [`Issuer/${names.ca.name}`, 'Issuer/other'] } as const;
  const everything = etcdSetObjects(
    { ...config, spec: { ...config.spec, access: { type: 'ClusterIP' } } },
    { replicas: 1, tls: everywhere, isEgressClosed: true },
  );
  const records = isReset ? [trustObject(config, ''), bootstrappedObject(config, 'none')] : [];
  const used = new Set([...objects, ...(isReset ? [] : secretObjects(config, tls))].map(keyOf));
  const found = await Promise.all(
    [...everything, ...secretObjects(config, everywhere), backupEgress(config), ...records]
      .filter((object) => !used.has(keyOf(object)))
      .map((object) => live(api, call, object)),
  );
  return found.flatMap((object) => {
    if (object === null || !isOurs(config, object)) return [];
    const { apiVersion, kind, metadata } = object;
    return [{ apiVersion, kind, metadata }];
  });
}
