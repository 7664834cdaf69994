import { appliedInventory } from '../../../facts/inventory.ts';
import type { View } from '../../../facts/types.ts';
import { advise, ifReinstalled, removeHost, run } from '../../../model/advice.ts';
import { type Finding, refusal } from '../../../model/finding.ts';
import type { HostId } from '../../../model/ids.ts';
import { factIfKnown } from '../../../state/fact.ts';
import { trustsAnother } from '../../../state/nodes/node-remains.ts';
import type { IntentOf } from '../../types.ts';
import type { PlanRefusal } from '../types.ts';

/**
 * Refuses a machine that belongs to another cluster, and a different machine that appears under a known name. This is checked before anything is written or
 * stopped.
 */
export const ownership: PlanRefusal = (view) => view.desired.machines.flatMap(({ id }) => ownershipOf(view, id));

export function ownershipOf(view: View, host: HostId): Finding[] {
  const { cluster } = view.desired;
  const facts = view.facts.hosts.get(host);
  if (facts?.record.is !== 'known') return [];
  if (facts.record.value.is === 'absent') return another(view, host);
  if (facts.record.value.is === 'unreadable')
    return [
      refusal(
        'safety.foreign-host',
        `the record of keelson on ${host}, /etc/keelson/host.json, cannot be read: ${facts.record.value.why}`,
        host,
      ),
    ];
  const { record } = facts.record.value;
  const whose = `cluster ${record.clusterName} (${record.clusterUid})`;
  if (cluster.uid === null) {
    const lost = refusal(
      'safety.vault-lost',
      `${host} belongs to ${whose}, but no vault here belongs to that cluster`,
      host,
    );
    if (record.clusterName === cluster.name) return [lost];
    return [{ ...lost, ...advise`If you do not mean that cluster, ${removeHost(host)}. Otherwise: ${lost}` }];
  }
  if (record.clusterUid !== cluster.uid)
    return [
      refusal('safety.foreign-host', `${host} belongs to ${whose}, not to ${cluster.name} (${cluster.uid})`, host),
    ];
  if (record.host !== host)
    return [refusal('safety.machine-id', `the machine of ${host} was recorded with the name ${record.host}`, host)];
  const machineId = facts.machine.is === 'known' ? facts.machine.value.machineId : record.machineId;
  if (machineId !== record.machineId)
    return [
      refusal('safety.machine-id', `${host} had the machine ID ${record.machineId} and now has ${machineId}`, host),
    ];
  return [];
}

/** Refuses a restore if a leaving machine now belongs to another cluster, because the restore would stop that cluster's software. */
export const formerOwnership: PlanRefusal<IntentOf<'restore'>> = (view, { destroyed }) => {
  const { desired, facts } = view;
  return desired.leaving.flatMap(({ host, replaced }) => {
    const { record: fact, files } = facts.hosts.get(host) ?? {};
    if (replaced || destroyed.includes(host) || fact?.is !== 'known' || fact.value.is !== 'record') return [];
    const { clusterName, clusterUid } = fact.value.record;
    const isOurs = clusterUid === desired.cluster.uid;
    // The machine's CA is checked too, because keelson's host record stays on a machine that somebody has joined to another cluster by hand.
    if (isOurs && !(files?.is === 'known' && trustsAnother(view, host))) return [];
    const whose = isOurs ? 'another Kubernetes cluster' : `cluster ${clusterName} (${clusterUid})`;
    const message = `${host}, which cluster.yaml no longer lists, now belongs to ${whose}`;
    const action = `Add --destroyed ${host}: then keelson does nothing on that machine.`;
    return [{ ...refusal('safety.foreign-host', message, host), action }];
  });
};

/**
 * Refuses a machine without keelson's host record if its machine-id differs from the one in the inventory. Such a machine may be empty, but it may also belong
 * to somebody else.
 */
function another(view: View, host: HostId): Finding[] {
  const before = appliedInventory(view)?.hosts.find(({ name }) => name === host);
  const machine = factIfKnown(view.facts, host, 'machine');
  if (before === undefined || machine === undefined || before.replaced === true) return [];
  const { machineId } = machine;
  if (machineId === before.machineId) return [];
  const found = refusal(
    'safety.machine-id',
    `${host} had the machine ID ${before.machineId} and now has ${machineId}`,
    host,
  );
  const replace = run('hosts', 'trust', '--replace', host);
  return [{ ...found, ...advise`Put the recorded machine back. ${ifReinstalled(host)}, ${replace}.` }];
}
