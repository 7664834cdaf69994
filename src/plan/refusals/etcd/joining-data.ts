import { notEtcds } from '../../../facts/files.ts';
import { refusal } from '../../../model/finding.ts';
import { formerDataDir } from '../../../state/etcd/former-data-dir.ts';
import { memberHealth } from '../../../state/etcd/member-health.ts';
import { isToJoin } from '../../../state/etcd/new-member.ts';
import type { PlanRefusal } from '../types.ts';

/** Refuses a join when etcd's data directory is not empty, because the data belongs to somebody else. Data that an interrupted keelson join has left is accepted. */
export const joiningData: PlanRefusal = (view) => {
  const { dataDir } = view.desired.config.spec.etcd;
  return view.desired.members.flatMap(({ host }) => {
    const facts = view.facts.hosts.get(host);
    // A replacement machine must also start with an empty directory, because its disk may come from the old machine or from another cluster.
    const begins = isToJoin(view, host) || view.desired.leaving.some((old) => old.host === host && old.replaced);
    const moves = formerDataDir(view, host) !== null && memberHealth(view, host) === null;
    if (!(begins || moves) || facts?.etcdData.is !== 'known') return [];
    const data = facts.etcdData.value;
    const others = notEtcds(data);
    if (others.length > 0) {
      const found = others.slice(0, 3).join(', ');
      return [
        refusal('safety.foreign-data', `${dataDir} on ${host} contains files that are not from etcd: ${found}`, host),
      ];
    }
    const claimed = !moves && facts.record.is === 'known' && facts.record.value.is === 'record';
    if (claimed || (data.is !== 'data' && data.is !== 'remains')) return [];
    const message = `${dataDir} on ${host} holds the data of an etcd that this vault does not know`;
    return [refusal('safety.foreign-data', message, host)];
  });
};
