import { readEtcd } from '../../../facts/etcd.ts';
import { etcdProcessProbe } from '../../../facts/manifests.ts';
import { askFact } from '../../../facts/probe.ts';
import type { View } from '../../../facts/types.ts';
import { KeelsonError } from '../../../model/errors.ts';
import type { HostId } from '../../../model/ids.ts';
import { ifAnswered } from '../../../ports/answer.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { memberHealth } from '../../../state/etcd/member-health.ts';
import { factOf } from '../../../state/fact.ts';
import { waitUntil } from '../../lib/wait.ts';
import { awaitApiServer } from '../control-plane/api-server.ts';

const POLL_MS = 200;
/** How long to wait for a restarted kubelet to replace a container. The kubelet usually does so within seconds. */
const REPLACED_WITHIN_MS = 60_000;

/**
 * Waits until a new etcd process is healthy, after a kubelet restart that replaces etcd's container. It first waits for the old process to exit, because that
 * process may still answer after the kubelet has started. If the member was unhealthy before the restart, the function does not wait for its health.
 */
export async function etcdReplaced(ctx: StepContext, view: View, on: HostId): Promise<void> {
  const process = factOf(view, on, 'etcdProcess');
  if (process.is === 'absent') return;
  ctx.note('waiting for the kubelet to replace etcd’s container');
  const wasHealthy = memberHealth(view, on) === null;
  const wait = { withinMs: REPLACED_WITHIN_MS, everyMs: POLL_MS, mayStop: false };
  const goesOn = await waitUntil(ctx, wait, async () =>
    (await runs(ctx, view, process.pid)) ? 'the old process runs' : null,
  );
  if (goesOn === null && wasHealthy) await serves(ctx, view, on);
}

/** Waits until a node's static pods work again after a kubelet restart: the etcd member, and the API server if it was ready before the restart. */
export async function podsReplaced(ctx: StepContext, view: View, on: HostId): Promise<void> {
  await etcdReplaced(ctx, view, on);
  const { kube } = view.facts;
  const server = kube.is === 'known' ? kube.value.servers.get(on) : undefined;
  if (server?.is !== 'ok' || !server.ready) return;
  if (!(await awaitApiServer(ctx, view, undefined, [{ host: on }])))
    throw new KeelsonError(
      'kube.unreachable',
      `the API server on ${on} has not become ready again after a restart of the kubelet, which also restarts the containers of its pods`,
      { host: on },
    );
}

/** Whether the etcd process with this `pid` still runs. Also true while the machine does not answer. */
async function runs(ctx: StepContext, { desired }: View, pid: number): Promise<boolean> {
  const now = await ifAnswered(askFact(ctx.host, etcdProcessProbe, desired, ctx.signal));
  return now === null || (now.is === 'running' && now.pid === pid);
}

async function serves(ctx: StepContext, view: View, on: HostId): Promise<void> {
  const within = view.desired.config.spec.timeouts.memberHealthy;
  const wait = { within, everyMs: POLL_MS, mayStop: false };
  const why = await waitUntil(ctx, wait, async () => {
    const value = await readEtcd(view.desired, ctx.etcd, ctx.signal);
    const etcd = { is: 'known', value, at: ctx.clock.now().toISOString() } as const;
    return memberHealth({ ...view, facts: { ...view.facts, etcd } }, on);
  });
  if (why === null) return;
  throw new KeelsonError(
    'etcd.not-healthy',
    `the kubelet on ${on} has replaced etcd’s container, and the member is not healthy again within ${within}: ${why}`,
    { host: on },
  );
}
