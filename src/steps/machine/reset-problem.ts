import type { RecordFact, View } from '../../facts/types.ts';
import { type Finding, refusal } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { isBootstrapped } from '../../ports/vault.ts';
import { formerDataDir } from '../../state/etcd/former-data-dir.ts';
import { factOf } from '../../state/fact.ts';
import { hasLostRecord } from '../../state/nodes/known-machine.ts';
import { trustsAnother, wasNode } from '../../state/nodes/node-remains.ts';
import { markOn } from '../../state/vault/marks.ts';

/**
 * The reason for a reset, which a safety rule verifies:
 * - `cluster`: all machines are reset.
 * - `host`: only this machine is reset, because it is no longer a member.
 * - `leaving`: the machine was just removed from a cluster that keeps running.
 */
export type ResetScope = 'cluster' | 'host' | 'leaving';

/** Whether a reset skips the machine because it has no host.json. A machine of the cluster that has only lost this file is still reset. */
export function isLeftAlone(view: View, on: HostId, scope: ResetScope): boolean {
  return factOf(view, on, 'record').is === 'absent' && (scope === 'host' || !hasLostRecord(view, on));
}

/** Whether a machine that a reset otherwise skips has this cluster's vault or its serial. A run stores these before it claims a new machine. */
export function hasOnlyVault(view: View, on: HostId): boolean {
  return isLeftAlone(view, on, 'cluster') && markOn(view, on)?.clusterUid === clusterUid(view);
}

/** Returns why a machine must not be reset; null when it may be. */
export function resetProblem(view: View, on: HostId, scope: ResetScope): Finding | null {
  const record = factOf(view, on, 'record');
  if (isLeftAlone(view, on, scope)) return scope === 'host' ? listedProblem(view, on) : null;
  return (
    whoseProblem(view, on, record) ??
    otherClusterProblem(view, on) ??
    (scope === 'host' ? (memberProblem(view, on) ?? nodeProblem(view, on)) : null) ??
    dataDirProblem(view, on)
  );
}

/** Returns the cluster's uid, as recorded in the vault. If the vault cannot be decrypted (`sealed`), the uid is read from its unencrypted inventory file. */
function clusterUid(view: View): string | null {
  const { vault } = view.facts;
  if (view.desired.cluster.uid !== null || vault.is === 'unknown' || vault.value.is !== 'sealed')
    return view.desired.cluster.uid;
  return vault.value.inventory?.clusterUid ?? null;
}

function whoseProblem(view: View, on: HostId, fact: RecordFact): Finding | null {
  if (fact.is === 'absent') return null;
  if (fact.is === 'unreadable')
    return refusal(
      'safety.foreign-host',
      `${on} has a record of keelson, /etc/keelson/host.json, that cannot be read: ${fact.why}`,
      on,
    );
  const { record } = fact;
  const whose = `${on} belongs to cluster ${record.clusterName} (${record.clusterUid})`;
  const uid = clusterUid(view);
  if (uid === null) {
    const { vault } = view.facts;
    if (vault.is === 'known' && vault.value.is === 'sealed')
      return refusal(vault.value.code, `cannot tell whether ${on} belongs to this cluster: ${vault.value.because}`, on);
    return refusal('safety.vault-lost', `${whose}, but no vault here belongs to that cluster`, on);
  }
  if (record.clusterUid !== uid)
    return refusal('safety.foreign-host', `${whose}, not to ${view.desired.cluster.name} (${uid})`, on);
  if (record.host !== on)
    return refusal('safety.machine-id', `the machine of ${on} was recorded with the name ${record.host}`, on);
  const { machineId } = factOf(view, on, 'machine');
  if (record.machineId !== machineId)
    return refusal('safety.machine-id', `${on} had the machine ID ${record.machineId} and now has ${machineId}`, on);
  return null;
}

function listedProblem({ desired }: View, on: HostId): Finding | null {
  if (!desired.machines.some((m) => m.id === on)) return null;
  return refusal('reset.current-member', `${on} is a member of ${desired.cluster.name}: cluster.yaml lists it`, on);
}

/** Returns a finding when the configuration or etcd still lists the machine as a member, or when this cannot be checked. */
function memberProblem(view: View, on: HostId): Finding | null {
  const { desired, facts } = view;
  const listed = listedProblem(view, on);
  if (listed !== null) return listed;
  if (facts.etcd.is === 'unknown')
    return refusal(
      'safety.unknown-fact',
      `cannot tell whether etcd counts ${on} as a member: ${facts.etcd.because}`,
      on,
    );
  // The machine's own member list proves nothing, because a removed member may not know that it was removed.
  const lists = [...facts.etcd.value.endpoints].flatMap(([host, { members }]) =>
    host !== on && members.is === 'ok' ? [{ host, members: members.value.members }] : [],
  );
  for (const { host, members } of lists) {
    if (members.some((m) => m.name === on))
      return refusal(
        'reset.current-member',
        `${on} is still a member of ${desired.cluster.name}: etcd on ${host} lists it`,
        on,
      );
  }
  if (lists.length > 0 || !isBootstrapped(desired.cluster.phase)) return null;
  return refusal('safety.unknown-fact', `cannot tell whether etcd counts ${on} as a member: no member answers`, on);
}

/** Returns a finding when somebody has made the machine a node of another cluster since keelson prepared it. */
function otherClusterProblem(view: View, on: HostId): Finding | null {
  if (!trustsAnother(view, on)) return null;
  return refusal('safety.foreign-host', `${on} trusts the Kubernetes CA of another cluster, not that of the vault`, on);
}

/** Returns a finding when the machine is still a node of the cluster. Before a single node is reset, its pods must have moved to other nodes. */
function nodeProblem(view: View, on: HostId): Finding | null {
  if (!wasNode(view, on)) return null;
  const { kube } = view.facts;
  const cluster = kube.is === 'known' ? kube.value.cluster : null;
  if (cluster === null)
    return refusal(
      'safety.unknown-fact',
      `cannot tell whether ${on} is a node: ${kube.is === 'unknown' ? kube.because : 'no API server of the cluster is ready'}`,
      on,
    );
  if (!cluster.nodes.has(on)) return null;
  return {
    ...refusal(
      'reset.current-member',
      `${on} is still a node of ${view.desired.cluster.name}: its API server lists it`,
      on,
    ),
    action: `First remove the node from the cluster: run kubectl drain ${on} --ignore-daemonsets, then kubectl delete node ${on}.`,
  };
}

/** Returns a finding when cluster.yaml names a different data directory than the one that etcd uses, because the reset would empty the wrong directory. */
function dataDirProblem(view: View, on: HostId): Finding | null {
  const wanted = view.desired.config.spec.etcd.dataDir;
  const used = formerDataDir(view, on);
  if (used === null) return null;
  return refusal('change.data-dir', `etcd’s data on ${on} is in ${used}; cluster.yaml says ${wanted}`, on);
}
