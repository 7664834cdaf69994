import type { EtcdClusterConfig } from '../../config/etcd-cluster/schema.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { metadataOf, objectNames, peerUrl, podNames } from './names.ts';
import type { TlsForm } from './tls-form.ts';

// Two ConfigMaps determine how a member without data starts. Containers read them at each start, so a new value needs no new pod. The first ConfigMap makes all
// members bootstrap the cluster together. It never changes, so re-applying the same manifests has no effect. The second ConfigMap is created when the bootstrap
// is complete, and overrides the first.

/** The members that may start without data after the bootstrap. */
export type Newcomers =
  /** No member may start without data, so a lost volume never leads to a second cluster. */
  | 'none'
  /** Only this member may start without data. It joins the existing members. */
  | { pod: string; url: string; others: readonly string[] };

/**
 * The stage of a restore; no member may start during either stage. At `restore-begins` all volumes still have their old data. At `restore-replaces` some may
 * already have the backup's data.
 */
export type Halt = 'restore-begins' | 'restore-replaces';

/** The data keys of the two ConfigMaps that determine how a member without data starts. They become environment variables in the pods. */
export const bootstrapKeys = {
  state: 'INITIAL_CLUSTER_STATE',
  cluster: 'INITIAL_CLUSTER',
  token: 'INITIAL_CLUSTER_TOKEN',
} as const;

export function bootstrappingObject(config: EtcdClusterConfig, { peers }: Pick<TlsForm, 'peers'>): KubeObject {
  const { name, namespace } = config.metadata;
  const members = podNames(config).map((pod) => `${pod}=${peerUrl(config, pod, peers)}`);
  return {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: metadataOf(config, objectNames(config).bootstrap),
    data: {
      [bootstrapKeys.state]: 'new',
      [bootstrapKeys.cluster]: members.join(','),
      [bootstrapKeys.token]: `${namespace}-${name}`,
    },
  };
}

export function bootstrappedObject(config: EtcdClusterConfig, newcomers: Newcomers): KubeObject {
  return {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: metadataOf(config, objectNames(config).founded),
    data: { [bootstrapKeys.state]: 'existing', [bootstrapKeys.cluster]: listFor(newcomers) },
  };
}

/**
 * Returns the ConfigMap that keeps all members from starting, even those with data. It works in two ways. First, it sets an invalid `initial-cluster-state`, so
 * etcd exits before it reads its volume. Second, it sets that flag's environment variable, and etcd refuses to start when a flag is given both as a variable
 * and as an argument. The second way still works if somebody re-applies older manifests.
 */
export function haltedObject(config: EtcdClusterConfig, halt: Halt): KubeObject {
  const object = bootstrappedObject(config, 'none');
  return { ...object, data: { ...(object.data as object), [bootstrapKeys.state]: halt, [HALT]: halt } };
}

const HALT = `ETCD_${bootstrapKeys.state}`;

/** Returns the stage of an interrupted restore, which is recorded in the `<name>-founded` ConfigMap; null when no restore is pending. */
export function haltOf(founded: KubeObject | null): Halt | null {
  const { data = {} } = (founded ?? {}) as { data?: Readonly<Record<string, string>> };
  return (data[HALT] as Halt | undefined) ?? null;
}

/**
 * Returns the value of `initial-cluster`, which controls who may start without data: such a member exits unless it finds its own name in this list. After the
 * bootstrap nobody may, so the list names no real member. During a join, the list names only the new member. The existing members get placeholder names,
 * because etcd compares only their URLs.
 */
function listFor(newcomers: Newcomers): string {
  if (newcomers === 'none') return 'nobody=http://localhost:1';
  const { pod, url, others } = newcomers;
  return [...others.map((other, index) => `member-${index}=${other}`), `${pod}=${url}`].join(',');
}
