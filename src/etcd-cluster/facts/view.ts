import type { EtcdClusterConfig } from '../../config/etcd-cluster/schema.ts';
import { whyNoPod } from '../../facts/kube-events.ts';
import type { Fact } from '../../facts/types.ts';
import { asKeelsonError } from '../../model/errors.ts';
import type { KubeKind, KubeObject } from '../../model/kube-object.ts';
import { minorOf } from '../../model/version.ts';
import type { EtcdAdmin, EtcdMember } from '../../ports/etcd-admin.ts';
import type { KubeApi, KubeCall } from '../../ports/kube-api.ts';
import { listAll } from '../../ports/kube-list.ts';
import type { Vault, VaultState } from '../../ports/vault.ts';
import { bootstrappedObject, bootstrappingObject, type Halt, haltOf } from '../render/bootstrap.ts';
import { etcdSetObjects } from '../render/index.ts';
import { claimsOf, podNames, selector } from '../render/names.ts';
import { VERSION } from '../render/stateful-set.ts';
import { KEELSON, type TlsForm, wantedForm } from '../render/tls-form.ts';
import { type BackupFact, backupRemains, readBackup } from './backup.ts';
import { readSecrets, readTrust, type SecretFacts, type TrustFact } from './certificates.ts';
import { hasLatest, isReady } from './conditions.ts';
import { exitedWithoutData, isRunning } from './container.ts';
import { isEgressClosed as readEgress } from './egress.ts';
import { formAfter, lateIn } from './form.ts';
import { type LateCertificate, memberEndpoint, membersOf, type Shows, standingMembers } from './members.ts';
import { factOf, factOfNewSet, keyOf, list, live, type ObjectFact, othersThan } from './objects.ts';
import { laggingIn, type RotationPorts, readSetRotation, type SetRotation } from './rotation.ts';
import { makesOthers, missingClasses, readStorageGaps, type StorageGap } from './storage.ts';
import { type OldTrust, readOldTrust, type TrustPorts } from './trust.ts';
import { strandedPods } from './volumes.ts';

export interface SetFacts {
  /** The objects in the order in which they are applied. The keys come from `keyOf`. */
  objects: ReadonlyMap<string, ObjectFact>;
  pods: readonly KubeObject[];
  /** The PersistentVolumeClaims of the members' volumes. */
  claims: readonly KubeObject[];
  /**
   * Leftovers of an earlier configuration, such as Certificates and their Secrets (without data). For a reset: all objects of this etcd that are not in
   * `objects`.
   */
  others: readonly KubeObject[];
  /** The Secrets of the certificates. */
  secrets: SecretFacts;
  /** The CA in the vault, in PEM; null when there is none, or when no certificate needs it. During a rotation: all trusted CAs, the signing one first. */
  ca: string | null;
  /**
   * Why the vault with the members' CA cannot be decrypted; null when it can. While the vault cannot be decrypted, keelson cannot see whether a CA rotation is
   * in progress.
   */
  sealed: Pick<Extract<VaultState, { is: 'sealed' }>, 'code' | 'because'> | null;
  /** The rotation of the CA in the vault; null when none is in progress. */
  rotation: SetRotation | null;
  trust: TrustFact;
  /**
   * The members that still use a certificate of the previous CA. The list is filled only during a change of CA, when the members trust both the previous and
   * the new CA.
   */
  late: readonly LateCertificate[];
  /** The differences between the members' volumes and the configured ones. */
  storage: readonly StorageGap[];
  /** The configured storage classes that do not exist in the cluster. */
  missingClasses: readonly string[];
  /** The nodes of the Kubernetes cluster; null when the user may not read them. */
  nodes: readonly KubeObject[] | null;
  /** The members whose volume is on a node that was removed from the cluster. Null when the user may not read nodes or volumes. */
  stranded: readonly string[] | null;
  /** The member list that a quorum has confirmed. Null when the plan does not need it, or when no quorum answers. */
  members: readonly EtcdMember[] | null;
  /** How far an interrupted restore got; null when no restore is pending. No member can start while this is set. */
  halt: Halt | null;
  /**
   * The etcd versions that the members run. The list is empty if all members are known to run the minor version in etcd.yaml, because keelson then does not ask
   * them.
   */
  versions: readonly string[];
  /** The members that started before the CA was renewed or rotated, and so still trust the CAs of that time. */
  oldTrust: readonly OldTrust[];
  /** Why the controller cannot create the missing pods; null when no pod is missing, or when no event contains the reason. */
  noPod: string | null;
  /** The state of the backup Secret and of the vault; null when no backups are configured. */
  backup: BackupFact | null;
}

export interface SetDesired {
  config: EtcdClusterConfig;
  /** The configuration file's original text. It is stored with each backup. */
  text: string;
  /** Whether the bootstrap is complete: all members have formed one cluster. After the bootstrap, a member without data cannot start. */
  founded: boolean;
  /**
   * How many replicas the StatefulSet needs so that every current member has a pod. The StatefulSet may actually have fewer, if somebody else has scaled it
   * down.
   */
  standing: number;
  /** The members' TLS settings after this run. If they still differ from the configuration, another run follows. */
  tls: TlsForm;
  objects: readonly KubeObject[];
}

/** The desired state and the facts of an etcd on Kubernetes, at one moment. */
export interface EtcdClusterView {
  desired: SetDesired;
  facts: { kube: Fact<SetFacts> };
}

const podKind: KubeKind = { apiVersion: 'v1', kind: 'Pod' };
const claimKind: KubeKind = { apiVersion: 'v1', kind: 'PersistentVolumeClaim' };

type Api = Pick<KubeApi, 'get' | 'list' | 'preview'>;
export interface SetPorts extends RotationPorts {
  kube: Api;
  etcd: Pick<EtcdAdmin, 'members' | 'status'> & Shows;
  asPeer: TrustPorts['asPeer'];
  vault: Pick<Vault, 'read'>;
}

export interface ReadSetOptions {
  /** Whether the facts are read for a reset, which removes all objects of this etcd. */
  isReset?: boolean;
  /** The TLS settings to plan with. The default is the next stage of the change from the current settings to the configured ones. */
  tls?: TlsForm;
  /** The configuration file's original text. */
  text?: string;
}

/** Reads everything that a plan needs, and changes nothing. If a read fails, the fact is unknown. */
export async function readSet(
  { kube: api, etcd, asPeer, ...forCa }: SetPorts,
  call: KubeCall,
  config: EtcdClusterConfig,
  at: string,
  { isReset = false, tls: given, text = '' }: ReadSetOptions = {},
): Promise<EtcdClusterView> {
  const { replicas } = config.spec;
  const unread = { config, text, founded: true, standing: replicas, tls: given ?? wantedForm(config), objects: [] };
  try {
    const there = await readThere(api, call, config, forCa.clock);
    const { pods, claims, nodes, set, secrets, founding } = there;
    const ready = pods.filter(isReady).map(({ metadata }) => metadata.name);
    const storage = await readStorageGaps(api, call, config, claims, (pod) => ready.includes(pod));
    const isRecreated = makesOthers(config, set);
    const founded = there.founded !== null;
    const replicasNow = replicasOf(config, set, pods);
    // etcd's member list is skipped only if the configured number of pods is ready, and there are no extra pods or PersistentVolumeClaims. An extra claim may
    // belong to a removed member, or to a voter whose pod is missing. Only the member list shows which is the case.
    const isWhole = replicasNow === replicas && ready.length === replicas && !hasFurther(config, claims);
    const members = isWhole ? null : await membersOf(etcd, config, ready, call.signal);
    const standing = standingMembers(config, { replicas: replicasNow, founded, members, claims });
    // Only one change is made at a time: a TLS change is postponed while members move to new volumes.
    const isHeld = isRecreated || storage.length > 0;
    const late = await lateIn(etcd, config, { set, ready, secrets }, call.signal);
    const tls = given ?? formAfter(config, { set, pods, secrets, isHeld, isLate: late.length > 0 });
    const everything = etcdSetObjects(config, { replicas: standing, tls, isEgressClosed: there.isEgressClosed });
    // After the bootstrap, the bootstrap ConfigMap is no longer updated, because changes to it have no effect.
    const objects = everything.filter(
      (one) => !founded || isReset || founding === null || keyOf(one) !== keyOf(founding),
    );
    const isBehind = set !== null && pods.some((pod) => !hasLatest(set, pod));
    const [found, others, trust, stranded, authority, absentClasses, backup, remains, versions, oldTrust, noPod] =
      await Promise.all([
        Promise.all(
          objects.map(async (object) => {
            const isSet = isRecreated && object.kind === 'StatefulSet';
            return [keyOf(object), await (isSet ? factOfNewSet : factOf)(api, call, object)] as const;
          }),
        ),
        othersThan(everything, api, call, config, { tls, isReset }),
        readTrust(api, call, config, tls, secrets),
        strandedPods(api, call, { pods, claims, nodes }),
        readAuthority(forCa, { config, tls, pods }, call.signal),
        missingClasses(api, call, config),
        isReset ? null : readBackup(api, call, forCa.vault, config),
        backupRemains(api, call, config, isReset),
        runningVersions(etcd, config, { set, ready, isBehind }, call.signal),
        readOldTrust({ etcd, asPeer }, { config, tls, secrets }, pods, call.signal),
        whyNoPod(api, call, set, pods.length),
      ]);
    const read = {
      others: [...others, ...remains],
      ...authority,
      trust,
      late,
      stranded,
      members,
      halt: haltOf(there.founded),
      missingClasses: absentClasses,
      versions,
      oldTrust: authority.rotation === null ? oldTrust : laggingIn(authority.rotation, authority.rotation.ports),
      noPod,
      backup,
    };
    const value = { objects: new Map(found), pods, claims, nodes, secrets, storage, ...read };
    return { desired: { config, text, founded, standing, tls, objects }, facts: { kube: { is: 'known', value, at } } };
  } catch (thrown) {
    call.signal.throwIfAborted();
    const error = asKeelsonError(thrown);
    if (error.code === 'internal') throw thrown;
    return { desired: unread, facts: { kube: { is: 'unknown', because: error.message, code: error.code } } };
  }
}

/** Reads what currently exists in the cluster: pods, volume claims, ConfigMaps, the StatefulSet, Secrets, nodes and egress policies. */
async function readThere(api: Api, call: KubeCall, config: EtcdClusterConfig, clock: SetPorts['clock']) {
  const { name, namespace } = config.metadata;
  const [pods, volumes, founded, founding, set, secrets, nodes, isEgressClosed] = await Promise.all([
    readDecidedPods(api, call, config, clock),
    list(api, call, claimKind, { namespace }),
    live(api, call, bootstrappedObject(config, 'none')),
    live(api, call, bootstrappingObject(config, { peers: 'plain' })),
    live(api, call, { apiVersion: 'apps/v1', kind: 'StatefulSet', metadata: { name, namespace } }),
    readSecrets(api, call, config),
    listAll(api, call, { apiVersion: 'v1', kind: 'Node' }),
    readEgress(api, call, config),
  ]);
  const claims = volumes.filter(({ metadata }) => isClaimOf(config, metadata.name));
  return {
    pods,
    claims,
    founded,
    founding,
    set,
    secrets,
    nodes: nodes.is === 'ok' ? nodes.objects : null,
    isEgressClosed,
  };
}

function hasFurther(config: EtcdClusterConfig, claims: readonly KubeObject[]): boolean {
  const own = podNames(config).flatMap((pod) => claimsOf(claims, pod));
  return claims.some((claim) => !own.includes(claim));
}

/** Returns the StatefulSet's number of replicas. If the StatefulSet was deleted but its pods were kept, returns the number of pods. */
function replicasOf(config: EtcdClusterConfig, set: KubeObject | null, pods: readonly KubeObject[]): number {
  const { replicas } = (set?.spec ?? {}) as { replicas?: number };
  return replicas ?? (pods.length === 0 ? config.spec.replicas : pods.length);
}

async function readAuthority(
  ports: Pick<SetPorts, 'vault' | keyof RotationPorts>,
  { config, tls, pods }: { config: EtcdClusterConfig; tls: TlsForm; pods: readonly KubeObject[] },
  signal: AbortSignal,
): Promise<Pick<SetFacts, 'ca' | 'sealed' | 'rotation'>> {
  const state = tls.issuers.includes(KEELSON) ? await ports.vault.read() : null;
  if (state === null || state.is === 'absent') return { ca: null, sealed: null, rotation: null };
  const ca = state.caCertificate ?? null;
  if (state.is === 'sealed') return { ca, sealed: { code: state.code, because: state.because }, rotation: null };
  const { rotation } = state;
  if (rotation === undefined) return { ca, sealed: null, rotation: null };
  return { ca, sealed: null, rotation: await readSetRotation(ports, { config, rotation, pods }, signal) };
}

/** Returns the pods of the members. Other pods may have the same label, and are left out. */
export async function readPods(
  api: Pick<KubeApi, 'list'>,
  call: KubeCall,
  config: EtcdClusterConfig,
): Promise<readonly KubeObject[]> {
  const { name, namespace } = config.metadata;
  const found = await list(api, call, podKind, { namespace, labels: `app=${selector(config).app}` });
  const isMember = new RegExp(`^${name}-\\d+$`);
  return found.filter(({ metadata }) => isMember.test(metadata.name));
}

const DECIDES = { polls: 30, everyMs: 500 };

/**
 * Returns the pods after their restarts have a result. The kubelet restarts a member without data again and again, and reports it as running for some seconds
 * each time. Such a member exits again, unless its volume is back.
 */
async function readDecidedPods(api: Api, call: KubeCall, config: EtcdClusterConfig, clock: SetPorts['clock']) {
  const isUndecided = (pod: KubeObject) => isRunning(pod) && !isReady(pod) && exitedWithoutData(pod);
  for (let n = 0; ; n += 1) {
    const pods = await readPods(api, call, config);
    if (n === DECIDES.polls || !pods.some(isUndecided)) return pods;
    await clock.sleep(DECIDES.everyMs, call.signal);
  }
}

/** Whether a volume claim belongs to this etcd. A StatefulSet names its claims `<template>-<StatefulSet>-<ordinal>`. */
export function isClaimOf({ metadata }: EtcdClusterConfig, claim: string): boolean {
  return new RegExp(`^etcd-(?:data|wal)-${metadata.name}-\\d+$`).test(claim);
}

export { hasLatest, isObserved, isReady, isTrue, revisionOf } from './conditions.ts';

/**
 * Returns the etcd versions that the members run, such as `v3.6.8`. The members are queried only if their minor version might differ from the configured one:
 * either the StatefulSet has another minor version, or a pod lacks the StatefulSet's latest settings (`isBehind`). Otherwise the list is empty.
 */
async function runningVersions(
  etcd: Pick<EtcdAdmin, 'status'>,
  config: EtcdClusterConfig,
  { set, ready, isBehind }: { set: KubeObject | null; ready: readonly string[]; isBehind: boolean },
  signal: AbortSignal,
): Promise<readonly string[]> {
  const now = set?.metadata.annotations?.[VERSION];
  if (now === undefined || (!isBehind && minorOf(now) === minorOf(config.spec.version))) return [];
  const answers = await Promise.all(ready.map((pod) => etcd.status(memberEndpoint(config, pod), signal)));
  return answers.flatMap((answer) => (answer.is === 'ok' ? [`v${answer.value.version}`] : []));
}
