import { whyNoPod } from '../../facts/kube-events.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { pathWord } from '../../model/shell-word.ts';
import type { KubeRef } from '../../ports/kube-api.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { waitUntil } from '../../steps/lib/wait.ts';
import { type EtcdClusterView, isReady, readPods } from '../facts/view.ts';
import { userOf } from '../render/stateful-set.ts';
import { isDenied, statefulSetIn, whyNotReady } from '../state/set.ts';
import { removeObject } from './writes.ts';

/** If a member has no permission to write to its volume, it exits within this time after its start. */
const SHOWS_MS = 60_000;
const POLL_MS = 1_000;

/** Rejects when a starting member has no permission to write to its volume, because waiting would not help. */
export async function checkVolumeOwners(ctx: StepContext, view: EtcdClusterView, on: HostId): Promise<void> {
  const call = { on, signal: ctx.signal };
  const { live } = statefulSetIn(view);
  const isDeniedNow = (pod: KubeObject) => pod.metadata.deletionTimestamp === undefined && isDenied(pod);
  // Pods that failed on permissions earlier are deleted, because somebody may have corrected the volume's owner in the meantime. A new pod starts at once,
  // whereas the kubelet retries a failed container only every five minutes.
  const before = await readPods(ctx.kube, call, view.desired.config);
  for (const pod of before.filter(isDeniedNow)) await removeObject(ctx, on, pod);
  await waitUntil(ctx, { withinMs: SHOWS_MS, everyMs: POLL_MS, mayStop: true, tells: true }, async () => {
    const pods = await readPods(ctx.kube, call, view.desired.config);
    const denied = pods.find(isDeniedNow);
    if (denied !== undefined) throw await ownerFault(ctx, view, on, denied);
    const noPod = await whyNoPod(ctx.kube, call, live, pods.length);
    const waiting = pods.filter((pod) => !isReady(pod));
    if (noPod === null && pods.length > 0 && waiting.length === 0) return null;
    return noPod ?? waiting.map((pod) => `${pod.metadata.name}: ${whyNotReady(pod)}`).join('; ');
  });
}

interface Volume {
  hostPath?: { path: string };
  local?: { path: string };
  nfs?: { server: string; path: string };
}

/** Returns the error for a member that may not write to its volume. It names the required owner, and the command that sets it. */
export async function ownerFault(
  { kube, signal }: StepContext,
  view: EtcdClusterView,
  on: HostId,
  pod: KubeObject,
): Promise<KeelsonError> {
  const user = userOf(view.desired.config);
  const { nodeName = 'its node' } = (pod.spec ?? {}) as { nodeName?: string };
  const { namespace } = view.desired.config.metadata;
  const claim = { apiVersion: 'v1', kind: 'PersistentVolumeClaim', name: `etcd-data-${pod.metadata.name}`, namespace };
  const { volumeName: name } = (await specOf(claim)) as { volumeName?: string };
  const volume = name === undefined ? {} : await specOf({ apiVersion: 'v1', kind: 'PersistentVolume', name });
  const { hostPath, local, nfs } = volume as Volume;
  const path = hostPath?.path ?? local?.path ?? nfs?.path;
  const lookUp = path === undefined ? ` (kubectl describe pv ${name ?? 'NAME'} shows the directory)` : '';
  const message = `${pod.metadata.name} may not write to its volume: members run as user ${user}, and the volume belongs to another user`;
  const action = `On ${nfs?.server ?? nodeName}: chown -R ${user}:${user} ${pathWord(path ?? 'DIRECTORY')}${lookUp}. Or set spec.pods.user to the owner of the directory. Then run keelson apply again.`;
  return new KeelsonError('set.volume-owner', message, { action });

  async function specOf(ref: KubeRef): Promise<unknown> {
    const got = await kube.get({ on, signal }, ref);
    return got.is === 'ok' ? got.object.spec : {};
  }
}
