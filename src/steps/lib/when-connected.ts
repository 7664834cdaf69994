import type { Reply } from '../../ports/etcd-admin.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { waitUntil } from './wait.ts';

const CONNECTED_MS = 30_000;
const POLL_MS = 500;

/**
 * Retries a membership change while etcd refuses it with `unhealthy-cluster`. etcd allows such changes only after its members have been connected for five
 * seconds, so it refuses them just after a member has joined.
 */
export async function whenConnected<T>(ctx: StepContext, ask: () => Promise<Reply<T>>): Promise<Reply<T>> {
  let reply = await ask();
  await waitUntil(ctx, { withinMs: CONNECTED_MS, everyMs: POLL_MS, mayStop: true }, async () => {
    if (reply.is === 'ok' || reply.reason !== 'unhealthy-cluster') return null;
    reply = await ask();
    return reply.is === 'ok' ? null : reply.message;
  });
  return reply;
}
