import { stopBeforeNext } from '../../desired/etcd-versions.ts';
import { type Finding, finding, refusal } from '../../model/finding.ts';
import { quorumOf } from '../../model/quorum.ts';
import { certificatesIn } from '../../model/trusted.ts';
import { compareVersions, minorOf } from '../../model/version.ts';
import { notNow } from '../../plan/refusals/rotation/rotate-now.ts';
import { isOfLaterPass } from '../../plan/refusals/vault/outdated-etcd-ca.ts';
import { DEFAULT_CLASS } from '../facts/storage.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { isOurs } from '../render/names.ts';
import { VERSION } from '../render/stateful-set.ts';
import { KEELSON, wantedForm } from '../render/tls-form.ts';
import { ownLeaves } from '../state/certificates.ts';
import { nodesForMembers } from '../state/nodes.ts';
import { etcdClusterFacts, isReady, leftByRestore, statefulSetIn } from '../state/set.ts';

type Refusal = (view: EtcdClusterView) => readonly Finding[];

/** Refuses when facts could not be read. An unknown fact must never be treated as absent. */
export const unread: Refusal = ({ facts }) =>
  facts.kube.is === 'known' ? [] : [refusal(facts.kube.code ?? 'safety.unknown-fact', facts.kube.because)];

export const notTaken: Refusal = (view) => {
  const refused = [...etcdClusterFacts(view).objects].flatMap(([key, fact]) =>
    fact.is === 'known' ? [] : [{ key, ...fact }],
  );
  const [first, ...others] = refused.filter(({ missingKind }) => missingKind);
  // If a CustomResourceDefinition is missing, there is only one finding, even if many objects need it.
  const more = others.length === 0 ? '' : `, as for ${others.map(({ key }) => key).join(', ')}`;
  return [
    ...(first === undefined ? [] : [refusal('set.kind-missing', `${first.key}: ${first.message}${more}`)]),
    ...refused.flatMap(({ key, message, missingKind }) =>
      missingKind ? [] : [refusal('set.refused', `${key}: ${message}`)],
    ),
  ];
};

/** Refuses to change objects that keelson has not created. */
export const foreign: Refusal = (view) =>
  [...etcdClusterFacts(view).objects].flatMap(([key, { live }]) => {
    if (live === null) return [];
    return isOurs(view.desired.config, live)
      ? []
      : [refusal('set.foreign', `${key} exists, but does not have the labels of this etcd`)];
  });

/** Refuses after an interrupted restore that may have replaced the data of only some members. */
const halfRestored: Refusal = (view) => {
  if (leftByRestore(view) !== 'half') return [];
  const action = 'Run the same keelson restore again.';
  return [finding('restore.begun', 'error', 'a restore was interrupted, and no member runs', { action })];
};

/** Refuses when the volumes are lost: after the bootstrap, members without data cannot start, so an apply would not help. */
const volumesGone: Refusal = (view) => {
  const { pods, claims } = etcdClusterFacts(view);
  if (!view.desired.founded || claims.length > 0 || pods.some(isReady)) return [];
  return [refusal('set.volumes-gone', 'this etcd existed before, but all its volumes are gone')];
};

/**
 * Refuses when members have their volumes on deleted nodes, and too few other members are left to replace them. After the bootstrap, one remaining member is
 * enough to avoid this refusal. During the bootstrap, the remaining members must be enough for a quorum.
 */
const nodesGone: Refusal = (view) => {
  const { claims, pods, stranded } = etcdClusterFacts(view);
  if (stranded === null || stranded.length === 0 || pods.some(isReady)) return [];
  const members = claims.filter(({ metadata }) => metadata.name.startsWith('etcd-data-')).length;
  if (members - stranded.length >= (view.desired.founded ? 1 : quorumOf(members))) return [];
  const message = `the volumes of ${stranded.join(' and ')} are on nodes that the cluster no longer has`;
  const reset = 'run keelson reset --skip-backup, then keelson apply';
  const [code, otherwise] =
    stranded.length === members
      ? (['set.volumes-gone', `${reset}. If this etcd had data, restore a backup, and give its name`] as const)
      : (['set.quorum-lost', `restore a backup. Only if this etcd has never had data, ${reset}`] as const);
  return [
    finding(code, 'error', message, { action: `Bring the nodes back. If they are permanently lost, ${otherwise}.` }),
  ];
};

/** Refuses a storage class that does not exist: the volume would never be created, and its member would wait for ever. */
const storageClass: Refusal = (view) =>
  etcdClusterFacts(view).missingClasses.flatMap((name) =>
    name === DEFAULT_CLASS
      ? []
      : [refusal('set.storage-class', `spec.storage names the StorageClass ${name}, which the cluster does not have`)],
  );

/**
 * Refuses version changes that etcd does not support. etcd can move to any patch of its minor version, or up to the next minor version, but never down to an
 * earlier one.
 */
const version: Refusal = (view) => {
  // The wanted version is compared with the oldest running member's version, because the StatefulSet may already have the new one. This allows a rollback as
  // long as one member still runs the old version.
  const [lowest] = etcdClusterFacts(view).versions.toSorted(compareVersions);
  const now = lowest ?? statefulSetIn(view).live?.metadata.annotations?.[VERSION];
  const { version: wanted } = view.desired.config.spec;
  const from = now ?? wanted;
  const ups = minorOf(wanted) - minorOf(from);
  if (ups === 0) return [];
  const changed = `spec.version was changed from ${from} to ${wanted}`;
  if (ups !== 1) return [refusal('set.change', `${changed}: etcd can be upgraded only one minor version at a time`)];
  const first = stopBeforeNext(from);
  if (first === null) return [];
  return [
    refusal('set.change', `${changed}: etcd can be upgraded only from v${first} or later. Apply that version first`),
  ];
};

/** Refuses an outdated copy of the vault, which has missed a pass of a CA rotation. Otherwise keelson would write outdated CAs into the Secrets. */
export const oldVault: Refusal = (view) => {
  const { ca, sealed, rotation, secrets } = etcdClusterFacts(view);
  if (ca === null || sealed !== null) return [];
  const trusted = certificatesIn(ca);
  const known = [...trusted, ...certificatesIn(rotation?.other ?? '')];
  const ahead = ownLeaves(view).find(({ secret }) => {
    const present = certificatesIn(secrets.get(secret)?.ca ?? '');
    const isNewer = present.some((one) => known.includes(one)) && present.some((one) => !known.includes(one));
    return isNewer || (rotation !== null && isOfLaterPass(present, trusted, rotation));
  });
  if (ahead === undefined) return [];
  const message = `Secret ${ahead.secret} and this copy of the vault contain different CAs: the CA was rotated after the copy was made`;
  return [finding('safety.vault-old', 'error', message, { action: 'Use the newest copy of the vault directory.' })];
};

/** Refuses to switch from keelson's CA to another issuer during a CA rotation, because members may not all trust the same CAs. */
const rotating: Refusal = (view) => {
  if (etcdClusterFacts(view).rotation === null || wantedForm(view.desired.config).issuers.includes(KEELSON)) return [];
  const action = 'Revert the change to spec.tls, and finish the rotation with keelson rotate etcd-ca.';
  return [notNow('the issuer cannot change while its CA is being rotated', action)];
};

export function setWarnings(view: EtcdClusterView): readonly Finding[] {
  return [...noDefaultClass(view), ...tooFewNodes(view)];
}

/** Warns when the cluster has no default storage class. This is not an error, because volumes that were created by hand need no class. */
function noDefaultClass(view: EtcdClusterView): readonly Finding[] {
  const { missingClasses, claims } = etcdClusterFacts(view);
  if (claims.length > 0 || !missingClasses.includes(DEFAULT_CLASS)) return [];
  const message =
    'the cluster has no default StorageClass, and spec.storage names none: members wait until somebody creates their volumes';
  return [finding('set.no-default-class', 'warning', message)];
}

/** Warns when there are fewer usable nodes than members. This is not an error, because the cluster may add nodes automatically. */
function tooFewNodes(view: EtcdClusterView): readonly Finding[] {
  const { replicas } = view.desired.config.spec;
  const nodes = nodesForMembers(view);
  const standing = statefulSetIn(view).live?.spec.replicas ?? 0;
  if (nodes === null || nodes >= replicas || standing >= replicas) return [];
  const message = `${replicas} members need ${replicas} nodes, but only ${nodes} nodes can run members`;
  return [finding('set.too-few-nodes', 'warning', message)];
}

/** Returns the reasons to refuse a whole plan. Stops at the first check that has findings, because later findings may only be consequences of it. */
export function setRefusals(view: EtcdClusterView): readonly Finding[] {
  const rules = [
    unread,
    foreign,
    oldVault,
    rotating,
    halfRestored,
    volumesGone,
    nodesGone,
    version,
    storageClass,
    notTaken,
  ];
  for (const found of rules.map((rule) => rule(view))) if (found.length > 0) return found;
  return [];
}
