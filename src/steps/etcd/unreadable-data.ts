import { paths } from '../../desired/paths.ts';
import { clientEndpoint } from '../../facts/etcd.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { runRead } from '../../ports/answer.ts';
import { readInitialCluster } from '../../ports/commands/etcd/etcd.ts';
import { endStaticPod } from '../../ports/commands/reset/reset.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { manifestCommand } from '../../render/manifest.ts';
import { memberHealth } from '../../state/etcd/member-health.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { waitUntil } from '../lib/wait.ts';
import { exchangeAgain, makeManifest, startOutsideKubelet } from './etcd-member.ts';
import { replyOrThrow } from './member-reply.ts';

const POLL_MS = 200;
const STARTS_MS = 60_000;
/**
 * The maximum number of attempts to compare the members' data. An attempt may fail, because hashes are comparable only at the same revision, and clients keep
 * writing.
 */
const COMPARISONS = 20;

/**
 * Tries once more to start a member with unreadable data, before that data is removed. The disk fault may have been temporary. Returns whether the member runs
 * again as the kubelet's static pod.
 */
export async function retryStart(ctx: StepContext, view: View, on: HostId): Promise<boolean> {
  const member = view.desired.members.find(({ host }) => host === on);
  if (member === undefined) return false;
  const made = await makeManifest(ctx, view, on, 'running');
  await runOrThrow(ctx, endStaticPod(paths.manifest, view.desired.config.spec.etcd.dataDir));
  await startOutsideKubelet(ctx, view, made.text, manifestCommand(made.text));
  let runs = false;
  await waitUntil(ctx, { withinMs: STARTS_MS, everyMs: POLL_MS, mayStop: false }, async () => {
    const status = await ctx.etcd.status(clientEndpoint(view.desired, member), ctx.signal);
    runs = status.is === 'ok' && status.value.leaderId !== null;
    if (runs) return null;
    const { stdout } = await runRead(ctx.host, readInitialCluster(), ctx.signal);
    return stdout === '' ? 'it says nothing yet' : null;
  });
  if (runs) {
    ctx.note(`etcd on ${on} reads its data again, and keeps it`, 'important');
    await exchangeAgain(ctx, view, on, made);
  }
  return runs;
}

/**
 * Checks that all other members have identical data, before this member copies it from them. This member may have exited because its data differed from another
 * member's, and the corrupt data may be on that other member.
 */
export async function othersHaveSameData(ctx: StepContext, view: View, on: HostId): Promise<void> {
  const others = view.desired.members.filter(({ host }) => host !== on && memberHealth(view, host) === null);
  const [first, ...rest] = others;
  if (first === undefined || rest.length === 0) return;
  for (let left = COMPARISONS; left > 0; left -= 1) {
    const endpoint = clientEndpoint(view.desired, first);
    const { revision } = replyOrThrow(
      first,
      await ctx.etcd.get(endpoint, 'keelson/probe', ctx.signal, { linearizable: true }),
    );
    const hashes = await Promise.all(
      others.map((member) => ctx.etcd.hashKv(clientEndpoint(view.desired, member), revision, ctx.signal)),
    );
    const found = hashes.flatMap((reply) => (reply.is === 'ok' ? [reply.value] : []));
    // The comparison is retried when a member has not reached this revision yet, or when the members have compacted to different revisions.
    if (found.length < others.length || new Set(found.map((one) => one.compactRevision)).size > 1) continue;
    if (new Set(found.map((one) => one.hash)).size === 1) return;
    const names = others.map(({ name }) => name).join(' and ');
    throw new KeelsonError(
      'etcd.corrupt',
      `the etcd members ${names} have different data, so the member on ${on} cannot copy its data from them`,
      {
        host: on,
      },
    );
  }
  throw new KeelsonError(
    'etcd.not-healthy',
    `${on} must copy its data from the other etcd members, but keelson could not check that they all hold the same data`,
    {
      host: on,
      action: 'Run keelson status to check that the other members are healthy. Then run the same command again.',
    },
  );
}
