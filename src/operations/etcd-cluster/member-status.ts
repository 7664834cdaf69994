import { parseQuantity } from '../../config/fields/quantity.ts';
import { whyNotRunning } from '../../diagnosis/pod-trouble.ts';
import { memberEndpoint, type ShownCertificate, shownBy } from '../../etcd-cluster/facts/members.ts';
import type { EtcdClusterView } from '../../etcd-cluster/facts/view.ts';
import { claimsOf } from '../../etcd-cluster/render/names.ts';
import { etcdClusterFacts, isCurrent, isReady, podIn, unmet } from '../../etcd-cluster/state/set.ts';
import { KUBERNETES } from '../../model/ids.ts';
import type { ClaimShape } from '../../model/kube-shapes.ts';
import type { EtcdClusterContext } from './open.ts';

export interface SetMemberReport {
  pod: string;
  /** Null while the pod is not scheduled to a node. */
  node: string | null;
  /** The failure zone of the node; null when the node has none, or when the user may not read nodes. */
  zone: string | null;
  volumes: readonly SetVolumeReport[];
  ready: boolean;
  /** Whether the member's pod has the current settings of the StatefulSet. */
  current: boolean;
  /** Why the member is not ready, if the reason is known. */
  problem: string | null;
  /** The member's own status; null when the member does not answer. */
  etcd: SetMemberStatus | null;
  /** The certificates that the member currently presents in TLS handshakes. Empty without TLS, or if the member does not answer. */
  shows: readonly ShownCertificate[];
}

export interface SetVolumeReport {
  claim: string;
  /** The volume's actual size, such as `8Gi`; null while the volume does not exist. */
  size: string | null;
  /** The size that the volume claim requests. */
  wanted: string | null;
  /** Whether the member's volume is still smaller than its claim requests. */
  growing: boolean;
  storageClass: string | null;
}

export interface SetMemberStatus {
  id: string;
  leader: boolean;
  version: string;
  dbSizeBytes: number;
  /** The revision of this member's data; null if the member does not answer. A slow member has a lower revision than the others. */
  revision: string | null;
  /** The errors that this member reports, including the alarms that it knows. */
  errors: readonly string[];
}

/** The etcd key that is read to get a member's revision. The key need not exist, because only the revision in the response is used. */
const ANY_KEY = 'keelson';

/** Reads the state of one member. Parts that the user has no permission to read are null. */
export async function readMember(
  context: EtcdClusterContext,
  view: EtcdClusterView,
  name: string,
  signal: AbortSignal,
): Promise<SetMemberReport> {
  const pod = podIn(view, name);
  const { nodeName = null } = (pod?.spec ?? {}) as { nodeName?: string };
  const ready = isReady(pod);
  const call = { on: KUBERNETES, signal };
  const { config, tls } = view.desired;
  const { secrets } = etcdClusterFacts(view);
  const [zone, why, etcd, shows] = await Promise.all([
    nodeName === null ? null : zoneOf(context, nodeName, signal),
    ready || pod === undefined ? null : whyNotRunning(context.kube, call, pod).catch(() => null),
    ready ? statusOf(context, name, signal) : null,
    ready ? shownBy(context.etcd, { config, tls, secrets }, name, signal) : [],
  ]);
  const problem =
    pod === undefined
      ? (etcdClusterFacts(view).noPod ?? 'there is no pod')
      : (why ?? (unmet(pod, 'Ready') || 'not ready'));
  return {
    pod: name,
    node: nodeName,
    zone,
    volumes: volumesOf(view, name),
    ready,
    current: isCurrent(view, name),
    problem: ready ? null : problem,
    etcd,
    shows,
  };
}

async function zoneOf({ kube }: EtcdClusterContext, name: string, signal: AbortSignal): Promise<string | null> {
  const got = await kube.get({ on: KUBERNETES, signal }, { apiVersion: 'v1', kind: 'Node', name });
  return got.is === 'ok' ? (got.object.metadata.labels?.['topology.kubernetes.io/zone'] ?? null) : null;
}

function volumesOf(view: EtcdClusterView, pod: string): SetVolumeReport[] {
  return claimsOf(etcdClusterFacts(view).claims, pod).map((claim) => {
    const { spec, status } = claim as ClaimShape;
    const size = status?.capacity?.storage ?? null;
    const wanted = spec?.resources?.requests?.storage ?? null;
    return {
      claim: claim.metadata.name,
      size,
      wanted,
      growing: size !== null && (parseQuantity(wanted ?? '') ?? 0) > (parseQuantity(size) ?? 0),
      storageClass: spec?.storageClassName ?? null,
    };
  });
}

async function statusOf(
  { config, etcd }: EtcdClusterContext,
  pod: string,
  signal: AbortSignal,
): Promise<SetMemberStatus | null> {
  const endpoint = memberEndpoint(config, pod);
  const [asked, read] = await Promise.all([
    etcd.status(endpoint, signal).catch(() => null),
    etcd.get(endpoint, ANY_KEY, signal, { linearizable: false }).catch(() => null),
  ]);
  signal.throwIfAborted();
  if (asked?.is !== 'ok') return null;
  const { memberId, leaderId, version, dbSizeBytes, errors } = asked.value;
  const revision = read?.is === 'ok' ? read.value.revision : null;
  return { id: memberId, leader: leaderId === memberId, version, dbSizeBytes, revision, errors };
}
