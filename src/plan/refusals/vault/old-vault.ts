import { etcdCa } from '../../../desired/certificates.ts';
import { appliedInventory } from '../../../facts/inventory.ts';
import type { View } from '../../../facts/types.ts';
import { type Finding, refusal } from '../../../model/finding.ts';
import type { HostId } from '../../../model/ids.ts';
import { joinWords } from '../../../model/text.ts';
import { BEFORE_RESTORE } from '../../../ports/commands/etcd/restore.ts';
import { isStolen } from '../../../ports/history.ts';
import { isBootstrapped } from '../../../ports/vault.ts';
import { unfinishedAdoption } from '../../../state/adoption/adoption.ts';
import { restoredOn } from '../../../state/etcd/restored-on.ts';
import { returnedData, servedClusters } from '../../../state/etcd/returned-data.ts';
import { clustersAside, hasUnused, isBetween } from '../../../state/etcd/set-aside-data.ts';
import { factIfKnown, factOf } from '../../../state/fact.ts';
import { historyOf, historyOn } from '../../../state/history.ts';
import { hasLostRecord, isKnownMachine } from '../../../state/nodes/known-machine.ts';
import { hasOurRecord } from '../../../state/owner.ts';
import { oldEncryption } from '../changes/encryption.ts';
import type { PlanRefusal } from '../types.ts';
import { oldKeys } from './old-keys.ts';
import { outdatedEtcdCa } from './outdated-etcd-ca.ts';

/** Refuses unless the vault fits the cluster: the vault is an outdated copy, or etcd serves the data from before the last restore. */
export const oldVault: PlanRefusal = (view, intent) => {
  const outdated = outdatedCopy(view, intent);
  return outdated.length > 0 ? outdated : [returnedData(view) ?? []].flat();
};

/**
 * Refuses an outdated copy of the vault: one that was made before the last restore, a key rotation or `keelson release`. For example, a restore gives the
 * machines a new etcd cluster id. With the outdated vault, keelson would compare their data with a cluster that no longer exists.
 */
export const outdatedCopy: PlanRefusal = (view) => {
  const { cluster, machines, leaving } = view.desired;
  const { etcdClusterId: present, phase } = cluster;
  if (!isBootstrapped(phase) || present === null) return [];
  const rotated = [
    ...beforeRelease(view),
    ...outdatedEtcdCa(view),
    ...oldKeys(view),
    ...oldEncryption(view),
    ...oldHistory(view),
  ].slice(0, 1);
  // The vault is not outdated if old data has returned, and a restore resolves that state.
  if (rotated.length > 0 || returnedData(view) !== null) return rotated;
  const isEnded = (host: HostId): boolean => clustersAside(view, host).includes(present);
  const listed = machines.map(({ id }) => id);
  const all = [
    ...listed,
    ...leaving.map(({ host }) => host).filter((host) => isEnded(host) || hasOurRecord(view, host)),
  ];
  // Chooses the machines to search for signs of a restore that this vault has missed. A restore leaves two signs: the old data is moved aside, and the restored
  // data has a new etcd cluster id. These signs may be on two different machines that cluster.yaml no longer lists. Such leaving machines are searched only if
  // some machine has moved aside data with the cluster id that the vault knows. Otherwise a different id on a leaving machine may only mean that the machine
  // missed an earlier restore.
  const hosts = all.some(isEnded) ? all : listed;
  const recorded = hosts.flatMap((host) => {
    const fact = factIfKnown(view.facts, host, 'record');
    const record = fact?.is === 'record' ? fact.record : undefined;
    return record?.etcdClusterId === undefined ? [] : [{ host, id: record.etcdClusterId }];
  });
  // The ids of the clusters that restores have replaced. A restore moves the old data to a directory that is named after the old cluster's id.
  const ended = new Set(hosts.flatMap((host) => clustersAside(view, host)));
  const later = recorded.filter(({ id }) => id !== present && !ended.has(id));
  // Machines with different etcd cluster ids do not prove that the vault is outdated. After a restore, the machines get the new id one by one. A machine that
  // was unreachable during the restore keeps the old id until it joins again.
  const isOld = ended.has(present) || (restoredOn(view) === undefined && !recorded.some(({ id }) => id === present));
  const [first] = isOld ? later : servedInstead(view, present, ended);
  if (first === undefined) return restoredElsewhere(view, present);
  const message = `${first.host} belongs to etcd cluster ${first.id}, but the vault knows only ${present}: a backup was restored after this copy of the vault was made`;
  return [refusal('safety.vault-old', message, first.host)];
};

/**
 * Refuses when a restore has stopped all known members, but none of them has the restored data. A restore writes its data before it stops any member, so the
 * data must be on another machine. That machine joined after this copy of the vault was made.
 */
function restoredElsewhere(view: View, present: string): Finding[] {
  const { members, leaving, config } = view.desired;
  const known = [...members, ...leaving.filter(({ member }) => member !== null)].map(({ host }) => host);
  const [first] = known;
  if (first === undefined || restoredOn(view) !== undefined) return [];
  if (!known.every((host) => isBetween(view, host) && !hasUnused(view, host))) return [];
  const { dataDir } = config.spec.etcd;
  const message = `a restore has stopped etcd on ${joinWords(known)}, and the restored data is on no machine that cluster.yaml or this copy of the vault knows`;
  const action = `Use the newest cluster.yaml and vault directory. If these are the newest, somebody has deleted the restored data: on ${first}, move ${dataDir}/${BEFORE_RESTORE}${present}/member back to ${dataDir}, and then run keelson restore.`;
  return [{ ...refusal('safety.vault-old', message), action }];
}

/**
 * Returns the members that have a quorum, but serve a different etcd cluster than the vault records. Members that an unfinished restore has started are left
 * out. Their data has the restore’s marker, which shows that the vault is not outdated.
 */
function servedInstead(
  view: View,
  present: string,
  ended: ReadonlySet<string>,
): readonly { host: HostId; id: string }[] {
  const served = servedClusters(view);
  if (served.some(({ id }) => id === present)) return [];
  return served.filter(({ host, id }) => {
    const data = factIfKnown(view.facts, host, 'etcdData');
    return !ended.has(id) && data !== undefined && data.insteadOf !== present;
  });
}

/**
 * Refuses an outdated copy of the vault: a machine has a record of stolen keys, but the copy has none for those keys. With such a copy, nobody would be told to
 * replace the keys.
 */
function oldHistory(view: View): Finding[] {
  const stolenOn = (host: HostId) => historyOn(view, host)?.thefts.flatMap(({ keys }) => keys) ?? [];
  const applied = appliedInventory(view)?.hosts.filter(({ replaced }) => replaced !== true) ?? [];
  const host = applied.find(({ name }) => stolenOn(name).some((id) => !isStolen(historyOf(view), id)))?.name;
  if (host === undefined) return [];
  return [
    refusal(
      'safety.vault-old',
      `${host} knows of stolen keys, and this copy of the vault is from before the theft was recorded`,
      host,
    ),
  ];
}

/**
 * Refuses a copy of the vault that was made before `keelson release` ended keelson's management of the cluster. A released cluster is recognised by two signs.
 * Its machines still have the cluster's CA. And no machine has keelson's record (host.json), or files with keelson's marker line.
 */
function beforeRelease(view: View): Finding[] {
  const { machines, members, caCertificate, cluster } = view.desired;
  const isLeft = (on: HostId): boolean => {
    const record = factIfKnown(view.facts, on, 'record');
    return record?.is === 'absent' && isKnownMachine(view, on) && !hasLostRecord(view, on);
  };
  // An unfinished adoption looks like a release, because the machines get their first records only when the adoption is finished.
  if (unfinishedAdoption(view) !== undefined || !machines.every(({ id }) => isLeft(id))) return [];
  if (!members.some(({ host }) => factOf(view, host, 'files').text.get(etcdCa.certPath) === caCertificate)) return [];
  const message = `no machine of ${cluster.name} has keelson’s record any more: the cluster was released after this copy of the vault was made`;
  const action = 'To manage the cluster again, move this vault away, and adopt the cluster.';
  return [{ ...refusal('safety.vault-old', message), action }];
}
