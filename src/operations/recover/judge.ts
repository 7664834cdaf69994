import { recordedEdition } from '../../config/defaults.ts';
import { configDigest } from '../../config/digest.ts';
import { etcdCa } from '../../desired/certificates.ts';
import { clusterKeyFiles } from '../../desired/cluster-keys.ts';
import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import { errorCodes } from '../../model/codes.ts';
import { type Finding, finding, refusal } from '../../model/finding.ts';
import type { HostRecord } from '../../model/host-record.ts';
import type { HostId } from '../../model/ids.ts';
import { publicHalvesIn } from '../../model/trusted.ts';
import { parseCertificate, publicKeySha256 } from '../../model/x509.ts';
import { standardPolicy } from '../../plan/policy.ts';
import { duplicateHosts } from '../../plan/refusals/ownership/duplicate-hosts.ts';
import { ownership } from '../../plan/refusals/ownership/ownership.ts';
import type { ClusterIdentity, Inventory, VaultState } from '../../ports/vault.ts';
import { isBootstrapped } from '../../ports/vault.ts';
import { holdsData } from '../../state/etcd/new-member.ts';
import { clustersAside } from '../../state/etcd/set-aside-data.ts';
import { factIfKnown } from '../../state/fact.ts';
import { possibleServers } from '../../state/keys/encrypting-servers.ts';
import { markOn } from '../../state/keys/key-files.ts';
import { isUnreachable } from '../../state/nodes/leaving-machine.ts';
import { settingsOf } from '../../steps/vault/inventory.ts';
import { recordOf } from '../../steps/vault/record-of.ts';
import type { VaultRemains } from '../../vault/recover.ts';
import { chainsOn } from './chains.ts';
import type { FoundRotation } from './key-rotation.ts';
import { type FoundKey, keysOf } from './keys.ts';
import { movedMachines, type Running, runningSettings } from './running.ts';

/** A placeholder for the machine ID of an unreachable machine. The real ID is later taken from its Node object, if possible. */
export const UNKNOWN_MACHINE = '0'.repeat(32);

/** The identity, inventory and public keys for a new vault. The private keys have not been read from the machines yet. */
export interface Recovery {
  identity: ClusterIdentity;
  inventory: Inventory;
  keys: readonly FoundKey[];
  rotation: FoundRotation | null;
}

export interface Asked {
  /** Machines that may be unreachable without blocking the recovery. */
  except: readonly string[];
  /** The current time, in ISO 8601. */
  now: string;
  /** A new initial-cluster-token for etcd. It is used only if neither the members nor the old vault have a token. */
  token: string;
}

type Judged = { ok: true; recovery: Recovery } | { ok: false; refusals: readonly Finding[] };

/** Derives the contents of a new vault from the records and files on the machines. Returns refusals if a recovery is impossible or unsafe. */
export function judgeRecovery(view: View, remains: VaultRemains, asked: Asked): Judged {
  const silent = silentMachines(view, asked.except);
  if (silent.length > 0) return refuse(silent);
  const records = recordsOf(view);
  const uid = uidOf(view, records, remains);
  if (uid === null)
    return refuse([refusal('recover.no-cluster', 'no machine in cluster.yaml has a record of a cluster')]);
  const [other] = [...records.values()].filter(({ clusterUid }) => clusterUid !== uid);
  if (other !== undefined && [...records.values()].every(({ clusterUid }) => clusterUid !== uid))
    return refuse([
      finding(
        'recover.no-cluster',
        'error',
        `the vault belongs to cluster ${uid}, but the machines belong to ${other.clusterUid}`,
        {
          action: 'If these are the right machines, move the vault’s directory away, and run the same command again.',
        },
      ),
    ]);
  const named = notNamed(view, records);
  if (named.length > 0) return refuse(named);
  const recorded = [...records].flatMap(([host, { clusterUid }]) => (clusterUid === uid ? [host] : []));
  const own = [...recorded, ...withoutRecord(view, recorded)];
  const { keys, problems, rotation } = keysOf(view, own);
  // Normally a plan detects a changed address by comparing it with the inventory. If the inventory is lost, the addresses must be checked here.
  const moved = remains.inventory === null ? movedMachines(view, own) : [];
  if (moved.length > 0) return refuse(moved);
  const running = runningSettings(view, own);
  const etcd = etcdOf(view, records);
  const ca = keys.find(({ name }) => name === 'etcd-ca');
  if ('code' in etcd || ca === undefined || problems.length > 0)
    return refuse([...problems, ...('code' in etcd ? [etcd] : [])]);
  const at = recorded.flatMap((host) => records.get(host)?.adoptedAt ?? [])[0];
  const identity = {
    ...identityOf(uid, etcd, running, remains, asked),
    ...chainsOn(view, own),
    ...recordedEdition(view.desired.config),
    ...(at !== undefined && { adopted: { at } }),
  };
  const inventory = inventoryOf(view, { own, running, ca: ca.public, uid }, remains, asked);
  const recovery = { identity, inventory, keys, rotation };
  const foreign = notOurs(view, recovery);
  return foreign.length > 0 ? refuse(foreign) : { ok: true, recovery };
}

function refuse(refusals: readonly Finding[]): Judged {
  return { ok: false, refusals };
}

function silentMachines({ desired, facts }: View, except: readonly string[]): readonly Finding[] {
  return [...desired.machines, ...desired.away].flatMap(({ id }) => {
    const machine = facts.hosts.get(id)?.machine;
    if (machine?.is === 'known' || except.includes(id)) return [];
    const code = machine?.code ?? 'host.unreachable';
    const action =
      code === 'host.unreachable'
        ? `${errorCodes[code].action} To recover the vault without this machine, add --except ${id}.`
        : errorCodes[code].action;
    return [finding(code, 'error', machine?.because ?? `${id} was not asked`, { host: id, action })];
  });
}

function recordsOf({ desired, facts }: View): ReadonlyMap<HostId, HostRecord> {
  return new Map(
    desired.machines.flatMap(({ id }) => {
      const fact = factIfKnown(facts, id, 'record');
      return fact?.is === 'record' ? [[id, fact.record]] : [];
    }),
  );
}

/**
 * Checks that at least one machine has recorded the cluster name that cluster.yaml gives. If no machine has, returns a refusal for each machine. One match is
 * enough, because the other machines may belong to another cluster.
 */
function notNamed({ desired }: View, records: ReadonlyMap<HostId, HostRecord>): readonly Finding[] {
  const { name } = desired.cluster;
  const all = [...records];
  if (all.some(([, { clusterName }]) => clusterName === name)) return [];
  return all.map(([host, { clusterName }]) =>
    refusal('change.name', `${host} belongs to cluster ${clusterName}; cluster.yaml calls it ${name}`, host),
  );
}

/**
 * Returns the machines that have lost their record but still belong to the cluster, because they trust the same CA as the recorded machines. For a node the
 * Kubernetes CA is compared, because several clusters may share one external etcd and its CA.
 */
function withoutRecord(view: View, recorded: readonly HostId[]): readonly HostId[] {
  const { keys } = keysOf(view, recorded);
  return view.desired.machines.flatMap(({ id, role }) => {
    const { record, files } = view.facts.hosts.get(id) ?? {};
    if (record?.is !== 'known' || record.value.is !== 'absent' || files?.is !== 'known') return [];
    const name = role === 'etcd' ? 'etcd-ca' : 'kubernetes-ca';
    const ca = keys.find((key) => key.name === name);
    const text = files.value.text.get(role === 'etcd' ? etcdCa.certPath : paths.kubernetesCa) ?? '';
    const trusted = publicHalvesIn(text).map(publicKeySha256);
    return ca !== undefined && trusted.includes(publicKeySha256(ca.public)) ? [id] : [];
  });
}

/**
 * Returns the cluster's uid, from the old vault or else from a machine's record. A vault without a bootstrapped cluster is ignored, because it may have been
 * created after the real vault was lost.
 */
function uidOf({ desired }: View, records: ReadonlyMap<HostId, HostRecord>, remains: VaultRemains): string | null {
  const { identity, inventory } = remains;
  const all = [...records.values()];
  const first = all.find(({ clusterName }) => clusterName === desired.cluster.name) ?? all[0];
  if (first === undefined) return null;
  const known = identity !== null && isBootstrapped(identity.etcd.phase) ? identity.clusterUid : undefined;
  return inventory?.clusterUid ?? known ?? first.clusterUid;
}

/** Returns the ID and phase of the etcd cluster from the machines' records. Returns a refusal if no machine has an ID, or if the IDs differ. */
function etcdOf(view: View, records: ReadonlyMap<HostId, HostRecord>): ClusterIdentity['etcd'] | Finding {
  const ended = new Set([...records.keys()].flatMap((host) => clustersAside(view, host)));
  const ids = new Map(
    [...records].flatMap(([host, { etcdClusterId: id }]) => (id === undefined || ended.has(id) ? [] : [[host, id]])),
  );
  const [first, other] = new Set(ids.values());
  // The external etcd has lost all its data. It must have run before, because the cluster has API servers. The cluster ID 0 is a placeholder: a restore
  // recreates etcd with a new ID.
  if (first === undefined && hasLostEtcd(view)) return { phase: 'handed-over', clusterId: '0' };
  if (first === undefined) return refusal('recover.not-founded', 'no machine has the ID of a running etcd cluster');
  if (other !== undefined) {
    const says = [...ids].map(([host, id]) => `${host} says ${id}`).join(', ');
    return refusal('safety.cluster-id', `the machines have recorded different etcd clusters: ${says}`);
  }
  const isComplete = view.desired.members.every(({ host }) => !records.has(host) || ids.has(host));
  return { phase: isComplete ? 'handed-over' : 'founded', clusterId: first };
}

function hasLostEtcd(view: View): boolean {
  const { config, members } = view.desired;
  const isEmpty = members.every(({ host }) => !isUnreachable(view, host) && !holdsData(view, host));
  return config.spec.etcd.topology === 'external' && isEmpty && possibleServers(view).length > 0;
}

function identityOf(
  clusterUid: string,
  etcd: ClusterIdentity['etcd'],
  { token, drains }: Running,
  { identity: before }: VaultRemains,
  { now, token: fresh }: Asked,
): ClusterIdentity {
  const known = before?.clusterUid === clusterUid ? before : null;
  return {
    clusterUid,
    clusterToken: token ?? known?.clusterToken ?? fresh,
    createdAt: known?.createdAt ?? now,
    etcd,
    ...(drains ? { drains } : {}),
  };
}

/** Returns the inventory of the last apply if it still exists. Otherwise builds a new inventory from the settings of the running cluster. */
export function inventoryOf(
  view: View,
  { own, running, ca, uid }: { own: readonly HostId[]; running: Running; ca: string; uid: string },
  { inventory: before }: VaultRemains,
  { except, now }: Omit<Asked, 'token'>,
): Inventory {
  const caFingerprint256 = parseCertificate(ca).fingerprint256;
  if (before !== null && before.clusterUid === uid && before.caFingerprint256 === caFingerprint256)
    // During a rotation, machines trust both the old and the new key, but a recovered vault holds only the one that currently signs. Without the new key, the
    // vault could be mistaken for an outdated copy from before the rotation. Setting `appliedAt` to the current time prevents that.
    return isRotating(view) ? { ...before, appliedAt: now } : before;
  const { desired, facts } = view;
  const isSilent = (id: HostId): boolean => except.includes(id) && facts.hosts.get(id)?.machine.is !== 'known';
  const { ports, dataDir, algorithm, kubernetesVersion, drains } = running;
  return {
    clusterUid: uid,
    appliedAt: now,
    configDigest: configDigest(desired.config),
    kubernetesVersion,
    ...(drains && desired.nodes.length > 0 ? { drains } : {}),
    hosts: desired.machines.flatMap((machine) => {
      if (own.includes(machine.id)) return [recordOf(view, machine)];
      return isSilent(machine.id) ? [recordOf(view, machine, UNKNOWN_MACHINE)] : [];
    }),
    ports,
    dataDir,
    algorithm,
    caFingerprint256,
    ...(desired.nodes.length > 0 ? { settings: settingsOf(view) } : {}),
  };
}

/**
 * Whether a rotation may be in progress. One sign is a file with two CAs or two public keys on a machine. The other sign is the file `paths.keyRotation`, which
 * keelson writes before it adds the second key.
 */
function isRotating(view: View): boolean {
  const { desired, facts } = view;
  if (desired.machines.some(({ id }) => markOn(view, id) !== null)) return true;
  const trusting = [etcdCa.certPath, ...clusterKeyFiles.map((file) => file.public)];
  return desired.machines.some(({ id }) => {
    const files = factIfKnown(facts, id, 'files');
    return files !== undefined && trusting.some((path) => publicHalvesIn(files.text.get(path) ?? '').length > 1);
  });
}

/** Checks that the machines belong to the cluster, as if the new vault already existed. Uses the same rules as every plan, and returns their refusals. */
function notOurs({ desired, facts }: View, { identity, inventory, keys }: Recovery): readonly Finding[] {
  const state: VaultState = {
    is: 'open',
    identity,
    inventory,
    hasCaKey: true,
    clusterKeys: new Map(keys.flatMap((key) => (key.name === 'etcd-ca' ? [] : [[key.name, key.public]]))),
    reseal: null,
  };
  const { config, software, configuredCa, files } = desired;
  const wanted = standardPolicy.desire(config, state, software, configuredCa, files);
  const view = {
    desired: wanted,
    facts: { ...facts, vault: { is: 'known', value: state, at: identity.createdAt } },
  } as const;
  return [...duplicateHosts(view, { kind: 'apply' }), ...ownership(view, { kind: 'apply' })];
}
