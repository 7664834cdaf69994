import { configDigest } from '../../config/digest.ts';
import { KUBELET } from '../../desired/units.ts';
import { appliedInventory } from '../../facts/inventory.ts';
import type { View } from '../../facts/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { type HostId, OPERATOR } from '../../model/ids.ts';
import { isSameMinor } from '../../model/version.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { wasCleared } from '../../state/control-plane/control-plane.ts';
import { wantedEtcd } from '../../state/etcd/etcd-change.ts';
import { isToJoin } from '../../state/etcd/new-member.ts';
import { lacksFurtherImage } from '../../state/etcd/restore-image.ts';
import { restoredOn } from '../../state/etcd/restored-on.ts';
import { canPutBack, copiedTo, hasUnused, keptOn } from '../../state/etcd/set-aside-data.ts';
import { factIfKnown } from '../../state/fact.ts';
import { returnsToOwnKeys, stolenAfter } from '../../state/keys/backup-keys.ts';
import { hasUselessCertificate } from '../../state/keys/certificates.ts';
import { networkChange } from '../../state/network/network-change.ts';
import { isKnownMachine } from '../../state/nodes/known-machine.ts';
import { isUnreachable } from '../../state/nodes/leaving-machine.ts';
import { joinedControlPlanes } from '../../state/software/upgrade.ts';
import { encryptionGivenUp } from '../../steps/encryption/encryption-moved.ts';
import { etcdCertificates } from '../../steps/etcd/etcd-certificates.ts';
import { kubeletService } from '../../steps/etcd/kubelet-service.ts';
import { oldDataBack, oldDataRemoved } from '../../steps/etcd/old-data.ts';
import { etcdRestored, restoreStop } from '../../steps/etcd/restore.ts';
import { etcdDataBrought } from '../../steps/etcd/restored-data.ts';
import { apiServerResumed } from '../../steps/kubernetes/control-plane/api-server-resumed.ts';
import { nodeKubelet } from '../../steps/kubernetes/kubelet/node-kubelet.ts';
import { theftRecorded } from '../../steps/rotation/theft-recorded.ts';
import { type AddStep, type Candidate, candidateList, type StepKeys } from '../candidate.ts';
import { theftWarnings } from '../refusals/backup.ts';
import type { Intent } from '../types.ts';
import { putBackKubeletFiles } from './apply/tasks/machines.ts';

export type RestoreIntent = Extract<Intent, { kind: 'restore' }>;

/**
 * Lists the steps of a restore. First, the backup's data is restored on one machine, beside the current data. Only then do etcd and the API servers stop on
 * all machines, and the first member starts with the restored data. `apply` then adds the other members again, as if they had lost their data.
 */
export function restoreCandidates(
  view: View,
  { backup, destroyed, word = 'restore' }: RestoreIntent,
): readonly Candidate[] {
  const { found, add } = candidateList();
  const from = view.desired.cluster.etcdClusterId ?? '';
  const there = view.desired.members.filter(({ host }) => !isUnreachable(view, host));
  // Prefers a machine that has already joined: a machine that is new in cluster.yaml, or was cleared by hand, lacks the software or files that etcd needs.
  const able = there.filter(({ host }) => !isToJoin(view, host) && !wasCleared(view, host));
  // Prefers a machine with the backup's minor version of etcd. In the middle of an upgrade, only some machines still have that version.
  const fitting = able.filter(({ host }) => isSameMinor(wantedEtcd(view, host) ?? '', backup.etcdVersion));
  // Prefers a machine that has the image for restores, because the registry may be down too.
  const first = fitting.find(({ host }) => !lacksFurtherImage(view, host)) ?? fitting[0] ?? able[0] ?? there[0];
  if (first === undefined) return found;
  const { file, sha256, bytes, createdAt, revision, etcdVersion } = backup;
  const params = { file, sha256, bytes: String(bytes), createdAt, revision, etcdVersion, from, restore: word };
  // Damaged certificates are replaced here, because no client could connect to the restored member with them. `apply` cannot repair them first, because it
  // refuses to run while etcd has no data.
  const repaired =
    hasUselessCertificate(view, first.host) || isHalfAdded(view, first.host)
      ? [add(etcdCertificates, first.host, [], 'the restored member needs certificates that work')]
      : [];
  const brought = add(
    etcdDataBrought,
    first.host,
    [...repaired, ...startKubelet(view, first.host, add)],
    'etcd keeps running until the backup is known to be usable',
    params,
  );
  const why = 'nothing may keep running with data newer than the backup';
  const stolen = stolenAfter(view, backup);
  const noted =
    stolen.length === 0
      ? []
      : [add(theftRecorded, OPERATOR, [brought], 'the backup trusts them', { keys: stolen.join(',') })];
  const stopped = usersOfEtcd(view)
    .filter((on) => !destroyed.includes(on))
    .map((on) => add(restoreStop, on, [brought, ...noted], why, { from, restore: word }));
  const restored = add(etcdRestored, first.host, [brought, ...stopped], 'the others join it', params);
  if (returnsToOwnKeys(view, backup)) add(encryptionGivenUp, OPERATOR, [restored], 'the backup has your own keys');
  else
    for (const on of serversToResume(view, first.host))
      add(apiServerResumed, on, [restored], 'apply waits until all machines answer', { from });
  return found;
}

/**
 * Returns the control planes on which the restore itself must start the API server. Normally the list is empty, because the next `apply` starts the API
 * servers. But `apply` refuses to run while a machine other than a worker is down, so in that case the restore starts them.
 */
function serversToResume(view: View, first: HostId): readonly HostId[] {
  const { machines, config } = view.desired;
  if (!machines.some(({ id, role }) => role !== 'worker' && isUnreachable(view, id))) return [];
  const hosts = joinedControlPlanes(view)
    .map(({ host }) => host)
    .filter((on) => !isUnreachable(view, on) && isKnownMachine(view, on));
  // With stacked etcd, an API server needs the etcd member on its own machine, and only the machine `first` has a restored member.
  return config.spec.etcd.topology === 'stacked' ? hosts.filter((on) => on === first) : hosts;
}

/**
 * Lists the step that starts the kubelet if it is stopped. The restore stops all etcd members, and without a running kubelet the restored member would never
 * start.
 */
function startKubelet(view: View, on: HostId, add: AddStep): StepKeys {
  const why = 'it has to run the restored member';
  if (isHalfAdded(view, on)) return [add(kubeletService, on, [], why)];
  // If the kubelet's systemd unit could not be read, the step that starts the kubelet is listed anyway. The planner then reports why it cannot tell whether
  // that step is needed.
  const runs = factIfKnown(view.facts, on, 'units')?.get(KUBELET)?.active === 'active';
  if (runs || wasCleared(view, on) || isToJoin(view, on)) return [];
  const { topology } = view.desired.config.spec.etcd;
  return [add(topology === 'stacked' ? nodeKubelet : kubeletService, on, putBackKubeletFiles(view, on, [], add), why)];
}

/** Whether the machine is new in an external etcd. The apply that adds it may have been interrupted before it had a kubelet and certificates. */
function isHalfAdded(view: View, on: HostId): boolean {
  return view.desired.config.spec.etcd.topology === 'external' && isToJoin(view, on);
}

/**
 * Lists the steps that undo an interrupted restore: they move etcd's old data back into place. The list is empty if a member may already have served the
 * restored data.
 */
export function putBackCandidates(view: View): readonly Candidate[] {
  const { found, add } = candidateList();
  for (const host of canPutBack(view)) add(oldDataBack, host, [], 'the restore has not finished');
  return found;
}

export function discardCandidates(view: View): readonly Candidate[] {
  const { found, add } = candidateList();
  for (const { host } of view.desired.members)
    if (keptOn(view, host).length > 0 || hasUnused(view, host) || copiedTo(view, host).length > 0)
      add(oldDataRemoved, host, [], 'nobody needs it any more');
  return found;
}

/** Returns the machines that answer, and on which etcd or an API server may run. */
function usersOfEtcd(view: View): readonly HostId[] {
  const { members, controlPlanes, leaving } = view.desired;
  const former = leaving.filter(({ role }) => role === 'etcd' || role === 'control-plane').map(({ host }) => host);
  const all = new Set([...members.map(({ host }) => host), ...controlPlanes.keys(), ...former]);
  return [...all].filter((host) => !isUnreachable(view, host));
}

export function restoreWarnings(view: View, intent: RestoreIntent) {
  const { backup } = intent;
  const { at } = view.facts.vault.is === 'known' ? view.facts.vault : { at: backup.createdAt };
  const minutes = Math.ceil((Date.parse(at) - Date.parse(backup.createdAt)) / 60_000);
  const age = minutes < 2 ? 'minute' : minutes < 120 ? `${minutes} minutes` : `${Math.round(minutes / 60)} hours`;
  const message = `the restore discards everything that was written in the ${age} since the backup of ${backup.createdAt}: deleted objects come back, and newer objects disappear with their pods`;
  return [finding('restore.loses', 'warning', message), ...backupWarnings(view, intent)];
}

/** Returns the warnings that hold for a restore and for a rebuild. */
export function backupWarnings(view: View, intent: RestoreIntent): readonly Finding[] {
  return [...theftWarnings(view, intent), ...networkWarnings(view, intent)];
}

/**
 * Announces the replacement of the pod network to which the `apply` after a restore agrees by itself. Neither a backup's manifest nor the vault says which
 * network the backup has, so only the age of the network can rule that out.
 */
function networkWarnings(view: View, { backup }: RestoreIntent): readonly Finding[] {
  const change = networkChange(view);
  if (change !== null) {
    const message = `after the restore, keelson finishes the replacement of the pod network ${change.name}, and all pods restart`;
    return [finding('restore.network', 'warning', message, { action: 'Expect pods to have no network meanwhile.' })];
  }
  const { nodes, podNetwork } = view.desired;
  const since = liveCluster(view)?.networkSince ?? unchangedSince(view);
  const isOlder = since !== undefined && Date.parse(since) < Date.parse(backup.createdAt);
  if (nodes.length === 0 || !podNetwork.isInstalled || isOlder) return [];
  const message = `if the pod network was replaced after ${backup.createdAt}, the backup brings the old one back: keelson then replaces it again, and all pods restart`;
  return [finding('restore.network', 'warning', message)];
}

/**
 * Returns the time since which the cluster has had this cluster.yaml, and so its pod network. A replacement ends one plan before the vault records its
 * cluster.yaml, so an edited file proves nothing. Nor does the record while an earlier restore is unfinished.
 */
function unchangedSince(view: View): string | undefined {
  const applied = appliedInventory(view);
  const isApplied = applied?.configDigest === configDigest(view.desired.config) && restoredOn(view) === undefined;
  return isApplied ? applied.appliedAt : undefined;
}
