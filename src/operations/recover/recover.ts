import { etcdCa } from '../../desired/certificates.ts';
import type { Ports } from '../../engine/types.ts';
import { appliedInventory } from '../../facts/inventory.ts';
import type { View } from '../../facts/types.ts';
import { asKeelsonError, KeelsonError } from '../../model/errors.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { parseCertificate, publicKeySha256 } from '../../model/x509.ts';
import { authoritiesIn } from '../../ports/rotation.ts';
import { clusterKeyNames, isBootstrapped, type VaultState } from '../../ports/vault.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { factIfKnown } from '../../state/fact.ts';
import { highestSerial } from '../../state/vault/marks.ts';
import { realFileSystem } from '../../vault/files.ts';
import { readIdentity } from '../../vault/identity.ts';
import {
  type RecoveredVault,
  readRemains,
  type VaultRemains,
  type VaultWritten,
  writeRecovered,
} from '../../vault/recover.ts';
import { refuseLocked } from '../lock.ts';
import type { Context } from '../open/context.ts';
import { vaultOptions } from '../open/ports.ts';
import { makePlan, type Operator, refused, type Subject } from '../run/run.ts';
import { contentsOf } from './contents.ts';
import { withHistory } from './history.ts';
import { judgeRecovery, type Recovery, UNKNOWN_MACHINE } from './judge.ts';
import { rotationRecord } from './key-rotation.ts';
import { endsTooSoon, lentClient, needsNewCa, replaceCa } from './lost-ca.ts';
import { caReplaced, isCaLost, ownCaLost, planOf, type RecoveryPlan } from './plan.ts';

/** The vault's directory on this computer. */
export interface VaultFolder {
  folder: string;
  remains: () => Promise<VaultRemains>;
  write: (vault: RecoveredVault) => Promise<VaultWritten>;
}

export interface RecoverRequest {
  /** Machines that may be left out when they do not answer. */
  except: readonly string[];
  /** Asks whether to write this vault. */
  confirm: (plan: RecoveryPlan) => Promise<boolean>;
  signal: AbortSignal;
}

export type RecoveryReport = RecoveryPlan &
  VaultWritten & {
    /** A preview of the next `keelson apply` with the new vault: its number of steps, or its refusals. Null if planning failed. */
    next: { steps: number } | { refusals: readonly Finding[] } | null;
    /** Nodes of the cluster that cluster.yaml does not list. */
    unlisted: readonly string[];
  };

/** Makes a new vault for a running cluster: see {@link makeNewVault}. */
export async function recoverVault(
  context: Context,
  request: RecoverRequest,
): Promise<RecoveryReport | 'nothing-lost' | null> {
  const { subject, ports, operator, vaultFolder } = context;
  await refuseUnlisted(context);
  const options = vaultOptions(context);
  const vault: VaultFolder = {
    folder: vaultFolder,
    remains: () => readRemains(options),
    write: (contents) => writeRecovered(options, contents),
  };
  return makeNewVault({ subject, ports, operator: await operator('vault recover'), vault }, request);
}

/** Returns the problem if the machines have a vault that the user cannot open. */
function closedIn({ vaultProblem }: Subject): Finding | undefined {
  return vaultProblem?.code.startsWith('vault.identity-') === true ? vaultProblem : undefined;
}

/** A colleague can add a person who is not listed, and that loses nothing. */
async function refuseUnlisted({ subject, identityFile }: Context): Promise<void> {
  const { recipients } = subject.config.spec.vault;
  if (closedIn(subject) === undefined || recipients.length === 0) return;
  const own = (await readIdentity(realFileSystem, identityFile))?.recipients ?? [];
  if (!own.some((key) => recipients.includes(key)))
    throw new KeelsonError(
      'recover.not-listed',
      'the machines have a vault, and cluster.yaml lists other people who may open it',
    );
}

/**
 * Rebuilds the vault of a running cluster from the keys and records on its machines. Changes nothing on any machine. Returns null if the user did not confirm,
 * and `nothing-lost` if the current vault is complete.
 *
 * This command does not use `runCommand`: it runs no step that a safeguard could need, and a run's lock and journal need the vault that it makes.
 */
export async function makeNewVault(
  { subject, ports, operator, vault }: { subject: Subject; ports: Ports; operator: Operator; vault: VaultFolder },
  { except, confirm, signal }: RecoverRequest,
): Promise<RecoveryReport | 'nothing-lost' | null> {
  checkNames(ports, except);
  await refuseLocked(ports.machines, operator.isDead, signal);
  const before = await lossOf(subject, ports);
  const { result: present, view } = await makePlan(subject, ports, { kind: 'apply' }, signal);
  const old = present.ok ? undefined : present.refusals.find(({ code }) => code === 'safety.vault-old');
  const closed = closedIn(subject);
  const lost = before ?? (old ?? closed)?.message ?? stranded(view, ports.clock.now());
  if (lost === undefined || isFirstApply(view)) return 'nothing-lost';
  const left = usable(await withOwnCa(await vault.remains(), view, ports), view, (old ?? closed) !== undefined);
  const judged = judgeRecovery(view, left, {
    except,
    now: ports.clock.now().toISOString(),
    token: `${subject.config.metadata.name}-${ports.random.hex(8)}`,
  });
  if (!judged.ok) throw refused(judged.refusals);
  const { recovery } = judged;
  // If the members have certificates from several CAs, the old vault's etcd CA cannot match all of them, so it is not used.
  const remains = isSplit(recovery) ? { ...left, etcdCa: null } : left;
  const isLost = isCaLost(recovery, remains);
  const replaces = isLost && subject.config.spec.pki.ca === undefined;
  const lent = replaces && !isSplit(recovery) ? lentClient(view, ports.clock.now()) : null;
  const found = isLost ? [replaces ? caReplaced(view, lent) : ownCaLost(view)] : [];
  if (isLost && !replaces && lacksOnlyCa(subject, view)) throw refused(found);
  const message = 'the new vault will not know who was removed, or which changes were applied';
  const unread = closed === undefined ? [] : [finding('recover.records-lost', 'warning', message)];
  const plan = planOf(view, vault.folder, lost, recovery, remains, [...found, ...unread]);
  if (!(await confirm(plan))) return null;
  const contents = await contentsOf(view, ports, recovery, remains, signal);
  if (replaces) {
    contents.rotation = await replaceCa(view, ports, contents.etcdCa.certificate, lent, signal);
    const { fingerprint256 } = parseCertificate(authoritiesIn(contents.rotation).signs.certificate);
    contents.inventory = { ...contents.inventory, caFingerprint256: fingerprint256 };
  }
  if (recovery.rotation !== null)
    contents.keyRotation = await rotationRecord(ports, recovery.rotation, contents.clusterKeys, signal);
  const written = await vault.write(withHistory(contents, view, remains));
  await ports.vaultCache.overrule(highestSerial(view, contents.identity.clusterUid));
  // `tryVault` tests the new vault, and its errors are ignored. The vault is already written, so the user must still get the report. If keelson has created an
  // age identity (the vault's private key), the report gives its path.
  const { vaultProblem: _solved, ...recovered } = subject;
  const tried = await tryVault(recovered, ports, signal).catch(() => ({ next: null, unlisted: [] }));
  return { ...plan, ...written, ...tried };
}

function isSplit({ keys }: Recovery): boolean {
  return keys.some((key) => key.isSplit === true);
}

/**
 * Returns why the rotation of etcd's CA is stuck; undefined if it is not. This concerns only a rotation that an earlier recovery began because the old CA's key
 * was lost. It is stuck if the old CA would still have to issue certificates.
 */
function stranded(view: View, now: Date): string | undefined {
  const { rotation } = view.desired;
  if (rotation?.keyLost !== true || rotation.pass !== 'trust') return undefined;
  if (needsNewCa(view)) return 'a member of etcd needs certificates, and the lost CA cannot issue them';
  return endsTooSoon(view, now)
    ? 'the certificates of etcd’s lost CA expire before the new CA can replace them'
    : undefined;
}

/** Adds the user's own CA (`spec.pki.ca`) to the remains of the old vault, if the CA's key file is still readable. */
async function withOwnCa(remains: VaultRemains, { desired }: View, { pki }: Ports): Promise<VaultRemains> {
  const { ca } = desired.config.spec.pki;
  // A missing key file is tolerated, because most users delete it after the first apply. The finding from `ownCaLost` then says what to do.
  const own = ca === undefined ? null : await pki.loadCa(ca, []).catch(() => null);
  return own === null ? remains : { ...remains, own };
}

/** Returns the parts of the old vault that are still valid. An outdated copy may list the wrong machines, or have a CA that is no longer trusted. */
function usable(remains: VaultRemains, view: View, isOld: boolean): VaultRemains {
  // A member's CA file may contain several CAs. Only the first is read, because it is the signing CA.
  const trusted = new Set(
    view.desired.members.flatMap(({ host }) => {
      const files = factIfKnown(view.facts, host, 'files');
      return files !== undefined ? (publicKeySha256(files.text.get(etcdCa.certPath) ?? '') ?? []) : [];
    }),
  );
  const pairs = [remains.etcdCa, ...(remains.rotated ?? []), remains.own].flatMap((pair) => pair ?? []);
  const signs = pairs.find(({ certificate }) => trusted.has(publicKeySha256(certificate) ?? ''));
  const kept = { ...remains, etcdCa: signs ?? null };
  return isOld ? { ...kept, inventory: null, joining: [], told: null } : kept;
}

/** Tests the new vault by making a plan with it. Also returns the nodes that cluster.yaml does not list. */
async function tryVault(
  subject: Subject,
  ports: Ports,
  signal: AbortSignal,
): Promise<Pick<RecoveryReport, 'next' | 'unlisted'>> {
  const { result, view } = await makePlan(subject, ports, { kind: 'apply' }, signal);
  await recordMachineIds(ports, view);
  const known = [...view.desired.machines, ...view.desired.leaving.map(({ host: id }) => ({ id }))].map(({ id }) => id);
  return {
    next: result.ok ? { steps: result.plan.steps.length } : { refusals: result.refusals },
    unlisted: [...(liveCluster(view)?.nodes.keys() ?? [])].filter((name) => !known.includes(name as HostId)),
  };
}

/** Copies the machine IDs of unreachable machines from their Node objects to the inventory. keelson needs these IDs to detect a replaced machine. */
async function recordMachineIds({ vault }: Ports, view: View): Promise<void> {
  const inventory = appliedInventory(view);
  const nodes = liveCluster(view)?.nodes;
  const hosts = inventory?.hosts.map((host) => {
    const machineId = nodes?.get(host.name)?.machineId ?? '';
    return host.machineId === UNKNOWN_MACHINE && machineId !== '' ? { ...host, machineId } : host;
  });
  if (inventory === undefined || hosts === undefined || hosts.every((host) => inventory.hosts.includes(host))) return;
  await vault.saveInventory({ ...inventory, hosts });
}

function checkNames({ machines }: Ports, names: readonly string[]): void {
  const unknown = names.find((name) => !machines.has(name as HostId));
  if (unknown === undefined) return;
  throw new KeelsonError('usage', `--except ${unknown}: cluster.yaml lists no such machine`, {
    action: `Name one of ${[...machines.keys()].join(', ')}.`,
  });
}

/** Describes what is missing or broken in the vault; null if it is complete. Rejects for errors that a recovery cannot repair. */
async function lossOf(subject: Subject, { vault }: Pick<Ports, 'vault'>): Promise<string | null> {
  let state: VaultState;
  try {
    state = await vault.read();
  } catch (error) {
    const { code, message } = asKeelsonError(error);
    if (code === 'vault.unreadable' || code === 'vault.ca-mismatch') return message;
    throw error;
  }
  if (state.is === 'absent') return 'there is no vault';
  if (state.is === 'sealed') return state.because;
  if (!isBootstrapped(state.identity.etcd.phase)) return 'the vault belongs to no running cluster';
  if (!state.hasCaKey) return 'the vault has no key of etcd’s CA';
  return hasClusterKeys(subject, state) ? null : 'some keys of the control planes are missing from the vault';
}

function hasClusterKeys({ config }: Subject, { clusterKeys }: Extract<VaultState, { is: 'open' }>): boolean {
  const hasNodes = config.spec.hosts.some(({ roles }) => roles.includes('control-plane'));
  return !hasNodes || clusterKeyNames.every((name) => clusterKeys.has(name));
}

/**
 * Whether the key of etcd's CA is the only key that the current vault lacks. If the machines have lost that key too, a recovery cannot add anything to the
 * vault.
 */
function lacksOnlyCa(subject: Subject, { desired, facts: { vault } }: View): boolean {
  if (desired.controlPlanes.size === 0) return true;
  return vault.is === 'known' && vault.value.is === 'open' && hasClusterKeys(subject, vault.value);
}

/**
 * Whether the cluster's first apply has begun but not finished. In that case the vault is incomplete, but needs no recovery: running `apply` again completes
 * it.
 */
function isFirstApply({ desired, facts }: View): boolean {
  const { uid } = desired.cluster;
  return (
    uid !== null &&
    !isBootstrapped(desired.cluster.phase) &&
    [...facts.hosts.values()].some(
      ({ record }) => record.is === 'known' && record.value.is === 'record' && record.value.record.clusterUid === uid,
    )
  );
}
