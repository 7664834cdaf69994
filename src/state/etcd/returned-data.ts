import type { View } from '../../facts/types.ts';
import { advise, run } from '../../model/advice.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { joinWords } from '../../model/text.ts';
import { factIfKnown } from '../fact.ts';
import { clustersAside } from './set-aside-data.ts';

/** Returns the members that have a quorum, each with the id of the etcd cluster that it serves. */
export function servedClusters({ facts, desired }: View): readonly { host: HostId; id: string }[] {
  const endpoints = facts.etcd.is === 'known' ? [...facts.etcd.value.endpoints] : [];
  return endpoints.flatMap(([host, { status, linearizableRead }]) =>
    status.is === 'ok' && linearizableRead.is === 'ok' && desired.members.some((member) => member.host === host)
      ? [{ host, id: status.value.clusterId }]
      : [],
  );
}

/**
 * Finds that etcd serves the data from before the last restore, as when that restore ran while the disks were not mounted. The vault is not outdated then:
 * the serving machines have recorded the vault's cluster id, and no machine has a sign of a later restore. Returns null in any other state.
 */
export function returnedData(view: View): Finding | null {
  const { cluster, machines } = view.desired;
  const present = cluster.etcdClusterId;
  const served = servedClusters(view);
  const [first] = served;
  if (present === null || first === undefined || served.some(({ id }) => id === present || id !== first.id))
    return null;
  const isUntouched = (host: HostId): boolean => {
    const data = factIfKnown(view.facts, host, 'etcdData');
    return data !== undefined && data.insteadOf === undefined && !clustersAside(view, host).includes(present);
  };
  const hosts = served.map(({ host }) => host);
  if (!hosts.every((host) => recordedOn(view, host) === present && isUntouched(host))) return null;
  const known = [present, first.id, ...machines.flatMap(({ id }) => clustersAside(view, id))];
  if (!view.desired.members.every(({ host }) => known.includes(recordedOn(view, host) ?? present))) return null;
  const message = `etcd on ${joinWords(hosts)} serves the data from before the last restore, or data that was put there by hand: its cluster ID is ${first.id}, and the vault has ${present}`;
  return finding('safety.cluster-id', 'error', message, {
    ...advise`${advise`To keep the data that etcd serves now, ${run('restore', '--undo')}.`} To restore a backup again, ${run('restore', 'latest')}, or name a file. Both save the served data first. Neither has the writes that were made between the last restore and the return of this data.`,
  });
}

function recordedOn({ facts }: View, host: HostId): string | undefined {
  const fact = factIfKnown(facts, host, 'record');
  return fact?.is === 'record' ? fact.record.etcdClusterId : undefined;
}
