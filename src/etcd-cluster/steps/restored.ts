import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { revisionBump } from '../../steps/etcd/bring-data.ts';
import { textParams } from '../../steps/lib/params.ts';
import { defineStep, type StepVerdict } from '../../steps/lib/types.ts';
import { waitUntil } from '../../steps/lib/wait.ts';
import { type EtcdClusterView, readPods } from '../facts/view.ts';
import { claimsOf, podNames } from '../render/names.ts';
import { type RestoredMember, receiver, restorePod, restorePodName } from '../render/restore-pod.ts';
import { claimTemplates } from '../render/stateful-set.ts';
import { formOfSet } from '../render/tls-form.ts';
import {
  etcdClusterFacts,
  isReady,
  isRunning,
  leftByRestore,
  memberOf,
  podIn,
  RESTORED,
  RESTORING,
  statefulSetIn,
  whyNotReady,
} from '../state/set.ts';
import { removals } from './joining.ts';
import { admit, changeSet, haltMembers, removeClaims } from './membership.ts';
import { hasEnded, isReceiving, makePod, proveRestore, removePod, untilPod } from './restore-pods.ts';
import { removeObject } from './writes.ts';

/** The parameters of the restore step: the backup, and a token unique to this restore. */
interface Params extends Readonly<Record<string, string>> {
  file: string;
  bytes: string;
  createdAt: string;
  revision: string;
  token: string;
}

const ENDS_MS = 180_000;
const PLACED_MS = 600_000;
const REPLACED_MS = 1_800_000;
const POLL_MS = 500;

/** Stops all members, replaces their data with a backup's data, and starts them as a new cluster. No member keeps newer data. */
export const setRestored = defineStep<Params, Params, EtcdClusterView>({
  kind: 'set-restored',
  risk: 'destructive',
  settleMs: 600_000,
  parse: textParams('file', 'bytes', 'createdAt', 'revision', 'token'),
  title: ({ createdAt }) => `restore the backup from ${createdAt}`,
  reads: () => ['kube'],
  judge: ({ token }, view): StepVerdict => {
    const members = membersToRestore(view);
    const { annotations = {} } = statefulSetIn(view).live?.metadata ?? {};
    if (annotations[RESTORED] === token) {
      const waiting = votingPods(view).filter((pod) => !isReady(podIn(view, pod)));
      if (waiting.length === 0) return { is: 'satisfied' };
      const changes = waiting.map((pod) => ({ summary: `${pod} is not ready: ${whyNotReady(podIn(view, pod))}` }));
      return { is: 'needed', changes };
    }
    const lost = lostMembers(view);
    const later = lost.length === 0 ? '' : ` keelson apply adds ${lost.join(' and ')} afterwards.`;
    return {
      is: 'needed',
      changes: [
        { summary: 'stop all members' },
        ...members.map((pod) => ({ summary: `replace the data of ${pod}` })),
        ...lost.flatMap((pod) => removals(view, pod, 'whose node is gone')),
        { summary: 'start all members' },
      ],
      effect: `etcd serves no clients until all members have the data.${later}`,
    };
  },
  apply: async (params, ctx, view, on) => {
    const members = restoredMembers(view, params);
    await proveRestore(ctx, view, on, members);
    // From now on no member's container can start, even if somebody applies the manifests again and so recreates the pods.
    await haltMembers(ctx, view, on, leftByRestore(view) === 'half' ? 'restore-replaces' : 'restore-begins');
    await changeSet(ctx, view, on, {
      metadata: { annotations: { [RESTORING]: params.token } },
      spec: { replicas: 0 },
    });
    await untilEnded(ctx, view, on);
    await haltMembers(ctx, view, on, 'restore-replaces');
    for (const member of members) await replaceData(ctx, view, on, member, params);
    // The volumes of members on lost nodes are removed. If such a node returns, its member must not join again with data from before the restore.
    for (const pod of lostMembers(view)) await removeClaims(ctx, view, on, pod);
    await admit(ctx, view, on, 'none');
    const annotations = { [RESTORING]: null, [RESTORED]: params.token };
    await changeSet(ctx, view, on, { metadata: { annotations }, spec: { replicas: view.desired.standing } });
    await untilPlaced(ctx, view, on);
  },
});

/**
 * Returns the members that have a volume, and a node that can mount it. Whether they have a pod does not matter, because after an interrupted restore there are
 * no pods.
 */
export function membersToRestore(view: EtcdClusterView): string[] {
  const { stranded } = etcdClusterFacts(view);
  return withVolumes(view).filter((pod) => stranded?.includes(pod) !== true);
}

/** Returns the pods that are members in etcd's list. If etcd has no quorum and cannot return the list, returns all pods. */
function votingPods(view: EtcdClusterView): string[] {
  const { config, standing } = view.desired;
  const isListed = (pod: string) => etcdClusterFacts(view).members === null || memberOf(view, pod) !== undefined;
  return podNames(config, standing).filter(isListed);
}

/** Returns the members whose volume is lost, because it is on a node that was removed from the cluster. */
function lostMembers(view: EtcdClusterView): string[] {
  const restored = membersToRestore(view);
  return withVolumes(view).filter((pod) => !restored.includes(pod));
}

function withVolumes(view: EtcdClusterView): string[] {
  const { claims } = etcdClusterFacts(view);
  const names = new Set(claims.map(({ metadata }) => metadata.name));
  return podNames(view.desired.config, view.desired.standing).filter((pod) => names.has(`etcd-data-${pod}`));
}

function restoredMembers(view: EtcdClusterView, { revision, token }: Params): RestoredMember[] {
  const { live } = statefulSetIn(view);
  const all = membersToRestore(view);
  return all.map((pod) => ({
    pod,
    all,
    peers: live === null ? 'plain' : formOfSet(live).peers,
    hasLogVolume: claimsOf(etcdClusterFacts(view).claims, pod).some(({ metadata }) =>
      metadata.name.startsWith('etcd-wal-'),
    ),
    token,
    // The revision bump must be the same for all members, so it is computed from the restore's start time (`token`), not from the current time.
    bump: revisionBump(Number(revision), new Date(token)),
  }));
}

/**
 * Waits until no etcd member runs. Somebody may apply the manifests again in the meantime, which recreates the pods. Their containers still cannot start,
 * because the caller has blocked them with `haltMembers`.
 */
async function untilEnded(ctx: StepContext, view: EtcdClusterView, on: HostId): Promise<void> {
  const wait = { withinMs: ENDS_MS, everyMs: POLL_MS, mayStop: false, tells: true };
  const why = await waitUntil(ctx, wait, async () => {
    const pods = await readPods(ctx.kube, { on, signal: ctx.signal }, view.desired.config);
    const names = pods.filter(isRunning).map(({ metadata }) => metadata.name);
    if (names.length === 0) return null;
    await scaleToZero(ctx, view, on);
    return `${names.join(' and ')} still run`;
  });
  if (why !== null)
    throw new KeelsonError(
      'kube.refused',
      `the restore must stop all etcd pods before it replaces their data, but ${why}`,
      {
        action: 'Run kubectl describe pod to see why. keelson apply starts the members again with their old data.',
      },
    );
}

/**
 * Scales the StatefulSet back to zero if somebody has scaled it up during the restore. Otherwise its new pods could start on other nodes, and mount the
 * members' volumes there.
 */
async function scaleToZero(ctx: StepContext, view: EtcdClusterView, on: HostId): Promise<void> {
  const { apiVersion, kind, metadata } = statefulSetIn(view).live ?? {};
  if (apiVersion === undefined || kind === undefined || metadata === undefined) return;
  const { name, namespace = 'default' } = metadata;
  const got = await ctx.kube.get({ on, signal: ctx.signal }, { apiVersion, kind, name, namespace });
  const { replicas } = (got.is === 'ok' ? got.object.spec : {}) as { replicas?: number };
  if (replicas !== 0) await changeSet(ctx, view, on, { spec: { replicas: 0 } });
}

/**
 * Waits until each restored member is scheduled on a node. A member whose node was lost gets a new volume, so its pod may take the only node on which a
 * restored member can run. In that case the lost member's pod and claims are deleted, to free the node.
 */
async function untilPlaced(ctx: StepContext, view: EtcdClusterView, on: HostId): Promise<void> {
  const restored = membersToRestore(view);
  // Every member that is not restored counts as lost. `lostMembers` is not used here, because it finds members by their volume claims, and an interrupted
  // restore may already have deleted those claims.
  const lost = podNames(view.desired.config, view.desired.standing).filter((pod) => !restored.includes(pod));
  const wait = { withinMs: PLACED_MS, everyMs: POLL_MS, mayStop: true, tells: true };
  await waitUntil(ctx, wait, async () => {
    const pods = await readPods(ctx.kube, { on, signal: ctx.signal }, view.desired.config);
    const placed = pods.filter(({ spec }) => (spec as { nodeName?: string }).nodeName !== undefined);
    const waiting = restored.filter((pod) => !placed.some(({ metadata }) => metadata.name === pod));
    if (waiting.length === 0) return null;
    for (const pod of placed.filter(({ metadata }) => lost.includes(metadata.name))) {
      // The StatefulSet controller has created this pod's volume claims after keelson read the facts. The claims' names are therefore built from the claim
      // templates.
      for (const { metadata } of claimTemplates(view.desired.config)) {
        const claim = {
          name: `${metadata.name}-${pod.metadata.name}`,
          namespace: view.desired.config.metadata.namespace,
        };
        await removeObject(ctx, on, { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: claim });
      }
      await removeObject(ctx, on, pod);
    }
    return `${waiting.join(' and ')} waits for a node`;
  });
}

async function replaceData(
  ctx: StepContext,
  view: EtcdClusterView,
  on: HostId,
  member: RestoredMember,
  { file, bytes }: Params,
): Promise<void> {
  const { pod } = member;
  const object = restorePod(view.desired.config, member);
  await makePod(ctx, on, object);
  await untilPod(ctx, on, object, { withinMs: PLACED_MS, mayStop: false }, async (found) => {
    if (isReceiving(found)) return null;
    await scaleToZero(ctx, view, on);
    return `${pod} waits for its volumes`;
  });
  ctx.note(`sending the data to ${pod}`);
  await ctx.host.putArtefact(
    {
      source: file,
      content: () => ctx.vault.backupDatabase(file),
      path: `${restorePodName(pod)}:${receiver.path}`,
      mode: '600',
      sha256: '',
      sizeBytes: Number(bytes),
      note: (text) => ctx.note(`sending the data to ${pod}: ${text}`),
    },
    ctx.signal,
  );
  const wait = { withinMs: REPLACED_MS, mayStop: false };
  await untilPod(ctx, on, object, wait, async (found) => (hasEnded(found) ? null : `${pod} is receiving the data`));
  await removePod(ctx, on, object);
}
