import type { Member } from '../../desired/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { Reply } from '../../ports/etcd-admin.ts';

/** Returns a member's answer. Throws when the request failed. */
export function replyOrThrow<T>({ host, name }: Member, reply: Reply<T>): T {
  if (reply.is === 'ok') return reply.value;
  throw new KeelsonError('etcd.not-healthy', `a request to the etcd member ${name} failed: ${reply.message}`, { host });
}
