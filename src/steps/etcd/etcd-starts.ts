import {
  backOffNote,
  causeIn,
  failsToStart,
  isInBackOff,
  LONGEST_BACK_OFF_MS,
} from '../../diagnosis/component-cause.ts';
import { nodeLogsText } from '../../diagnosis/node-logs.ts';
import { clientEndpoint } from '../../facts/etcd.ts';
import { etcdDataProbe } from '../../facts/files.ts';
import { askFact } from '../../facts/probe.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { fullDisk } from '../../state/etcd/etcd-disk-space.ts';
import { readNodeLogs } from '../kubernetes/kubeadm/run-kubeadm.ts';
import { waitUntil } from '../lib/wait.ts';

const POLL_MS = 200;
/**
 * The interval between two checks of the machine's logs for a crash-looping etcd. A crash loop is recognised only after two restarts, and this
 * interval gives the kubelet time for them.
 */
const LOOK_MS = 35_000;
/** The kubelet's back-off does not count for this time. */
const STARTS_MS = 120_000;

/**
 * Waits until the member answers with its new manifest. If etcd exits repeatedly, for example because of an unknown flag, rejects with an error that quotes
 * etcd's log. If the member is only slow, the wait ends without an error, and returns false.
 */
export async function etcdStarts(ctx: StepContext, { desired }: View, on: HostId): Promise<boolean> {
  const member = desired.members.find(({ host }) => host === on);
  if (member === undefined) return false;
  const begun = ctx.clock.monotonicMs();
  let looks = 1;
  let delayedMs = 0;
  let answers = false;
  await waitUntil(ctx, { withinMs: LONGEST_BACK_OFF_MS + STARTS_MS, everyMs: POLL_MS, mayStop: false }, async () => {
    const status = await ctx.etcd.status(clientEndpoint(desired, member), ctx.signal);
    answers = status.is === 'ok';
    if (status.is === 'ok') return null;
    const waitedMs = ctx.clock.monotonicMs() - begun;
    if (waitedMs >= looks * LOOK_MS) {
      looks += 1;
      await mustHaveSpace(ctx, desired, on);
      const words = await readNodeLogs(ctx, (text) => text);
      const cause = words !== null && failsToStart(words, 'etcd', waitedMs) ? causeIn(words, on, '', ['etcd']) : null;
      if (words !== null && cause !== null)
        throw new KeelsonError('etcd.ends', cause.message, {
          host: on,
          action: cause.action,
          output: nodeLogsText(words),
        });
      if (words !== null && isInBackOff(words, 'etcd')) {
        if (delayedMs === 0) ctx.note(backOffNote('etcd'));
        delayedMs = waitedMs;
      }
    }
    return waitedMs < delayedMs + STARTS_MS * (ctx.patience ?? 1) ? status.message : null;
  });
  return answers;
}

/**
 * Rejects if the disk has filled up while keelson waits for etcd to start. This check runs before etcd's log is read, because etcd cannot log the cause if its
 * log is on the same full disk.
 */
async function mustHaveSpace(ctx: StepContext, desired: View['desired'], on: HostId): Promise<void> {
  const data = await askFact(ctx.host, etcdDataProbe, desired, ctx.signal);
  const full = fullDisk(data, on);
  if (full !== null) throw new KeelsonError(full.code, full.message, { host: on, action: full.action });
}
