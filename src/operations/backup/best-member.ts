import { KeelsonError } from '../../model/errors.ts';
import type { EtcdAdmin, EtcdEndpoint, EtcdSnapshot, MemberStatus } from '../../ports/etcd-admin.ts';
import { laterLog } from './compare-raft-log.ts';

/** A member of etcd that has answered. */
export interface Candidate {
  name: string;
  endpoint: EtcdEndpoint;
  status: MemberStatus;
}

export interface Begun extends Candidate {
  revision: string;
  snapshot: EtcdSnapshot;
  /** Whether the data comes from a member without a quorum. */
  partial: boolean;
}

/**
 * Starts a snapshot on the first voter that can deliver one. The leader is tried last, because it has the most load. Without a quorum, the member with the
 * most recent Raft log is tried first. `silent` is the error's message if there is no voter.
 *
 * All voters are tried with a quorum first, unless the caller knows that there is none. They are then tried without, because a quorum can be lost at any time.
 */
export async function snapshotOfBest(
  etcd: EtcdAdmin,
  members: readonly Candidate[],
  silent: string,
  signal: AbortSignal,
  hasQuorum = true,
): Promise<Begun> {
  let why = silent;
  const voters = members.filter(({ status }) => !status.isLearner);
  const leads = ({ status }: Candidate): number => Number(status.leaderId === status.memberId);
  for (const partial of hasQuorum ? [false, true] : [true])
    for (const member of voters.toSorted((a, b) => (partial ? laterLog(a.status, b.status) : leads(a) - leads(b)))) {
      const read = await etcd.get(member.endpoint, 'keelson', signal, { linearizable: !partial });
      const snapshot = read.is === 'ok' ? await etcd.snapshot(member.endpoint, signal) : read;
      if (read.is === 'ok' && snapshot.is === 'ok')
        return { ...member, revision: read.value.revision, snapshot: snapshot.value, partial };
      why = `${member.name}: ${snapshot.is === 'failed' ? snapshot.message : ''}`;
    }
  throw new KeelsonError('backup.member', why);
}
