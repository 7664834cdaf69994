import type { ClusterConfig } from '../../config/schema.ts';
import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { leaderOf } from '../../state/etcd/quorum.ts';
import { textOn } from '../../state/fact.ts';
import { isUnreachable } from '../../state/nodes/leaving-machine.ts';
import { backupMade, endOf } from '../../steps/backup/backup-made.ts';
import { type Candidate, candidateList } from '../candidate.ts';

/** Lists the step that makes a backup now. Only one machine makes the backup, preferably one whose etcd member answers and is not the leader. */
export function backUpCandidates(view: View): readonly Candidate[] {
  const { found, add } = candidateList();
  const leader = leaderOf(view);
  const { etcd } = view.facts;
  const answers = (host: HostId): boolean => etcd.is === 'known' && etcd.value.endpoints.get(host)?.status.is === 'ok';
  const rank = (host: HostId): number => (answers(host) ? Number(host === leader) : 2);
  const [first] = view.desired.members
    .filter(({ host }) => !isUnreachable(view, host))
    .toSorted((a, b) => rank(a.host) - rank(b.host));
  if (first === undefined) return found;
  const after = endOf(textOn(view, first.host, paths.backupDone));
  add(backupMade, first.host, [], 'you asked for a backup', { after: String(after) });
  return found;
}

export function checkBackUpUsage({ spec }: ClusterConfig): void {
  if (spec.backup === undefined)
    throw new KeelsonError('usage', '--to-targets needs backup targets, but cluster.yaml has no spec.backup', {
      action: 'Leave out --to-targets to save the backup on this computer.',
    });
}
