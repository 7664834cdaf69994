import { addonNames, isAddonName } from '../config/fields/addons.ts';
import { identityOf } from '../config/fields/kube-manifests.ts';
import { ADDON, addonManifests, hasUnreadableAddon } from '../desired/addons.ts';
import type { Desired } from '../desired/types.ts';
import type { KubeObject } from '../model/kube-object.ts';
import type { KubeApi, KubeCall } from '../ports/kube-api.ts';
import { listAll } from '../ports/kube-list.ts';
import { NAMESPACE } from '../render/addons/parts.ts';
import { askFor, digestsOf, foundIn } from './kube-applied.ts';
import { changesIn, type KubeChangeFact } from './kube-changes.ts';
import { gitOpsManager, otherApplier } from './kube-owners.ts';
import { keyOf } from './kube-refs.ts';
import { hasAllPods, workloadFact } from './kube-workloads.ts';
import type { KubeWorkloadFact } from './types.ts';

export interface KubeAddonsFact {
  /** For each existing object of `spec.addons`, the digest of the version that keelson applied last. */
  applied: ReadonlyMap<string, string>;
  /** The field manager of each object that a GitOps tool has taken over. */
  takenOver: ReadonlyMap<string, string>;
  /** The API server's message for each object that it has refused to return. Such an object may exist, and another tool may have taken it over. */
  unread: ReadonlyMap<string, string>;
  /** The leftover objects of built-in add-ons that were removed from cluster.yaml, in the order of deletion. */
  left: readonly KubeObject[];
  /**
   * The built-in add-ons that stay in the cluster, although cluster.yaml no longer lists them. An add-on stays if somebody has also applied one of its objects
   * with kubectl. `object` is that object.
   */
  kept: readonly { name: string; object: KubeObject; manager: string }[];
}

type Unlisted = Pick<KubeAddonsFact, 'left' | 'kept'>;

interface ReadAddons {
  fact: KubeAddonsFact;
  changes: readonly (readonly [string, KubeChangeFact])[];
  workloads: readonly KubeWorkloadFact[];
  /**
   * The add-on workloads that a CA rotation restarts, because they have loaded the CA. Workloads that are down are left out, so that they cannot block the
   * rotation.
   */
  clients: readonly KubeObject[];
}

/** Reads the objects of add-ons. Returns null when the cluster has none, and cluster.yaml lists none. */
export async function readAddons(desired: Desired, kube: KubeApi, call: KubeCall): Promise<ReadAddons | null> {
  const manifests = desired.addons.flatMap((addon) => addon.manifests);
  const [answers, { left, kept }] = await Promise.all([askFor(manifests, kube, call), readLeft(desired, kube, call)]);
  if (desired.addons.length === 0 && left.length + kept.length === 0) return null;
  const applied = foundIn(answers);
  const unread = new Map(
    answers.flatMap(({ sent, got }) => (got.is === 'refused' ? [[keyOf(sent), got.message] as const] : [])),
  );
  const takenOver = new Map(
    applied.flatMap((one) => {
      const manager = gitOpsManager(one);
      return manager === undefined ? [] : [[keyOf(one.sent), manager] as const];
    }),
  );
  const own = applied.filter(({ sent }) => !takenOver.has(keyOf(sent)));
  const isClient = (object: KubeObject): boolean => {
    const name = object.metadata.labels?.[ADDON] ?? '';
    return hasAllPods(object) && isAddonName(name) && name !== 'node-local-dns';
  };
  return {
    fact: { applied: digestsOf(applied), takenOver, unread, left, kept },
    changes: changesIn(answers).filter(([key]) => !takenOver.has(key)),
    workloads: own.flatMap(({ found }) => workloadFact(found)).map((one) => ({ ...one, addon: true })),
    clients: own.map(({ found }) => found).filter(isClient),
  };
}

/** Finds installed add-ons that cluster.yaml no longer lists. An add-on is recognised by its ServiceAccount, which is created first and deleted last. */
async function readLeft(desired: Desired, kube: KubeApi, call: KubeCall): Promise<Unlisted> {
  const kind = { apiVersion: 'v1', kind: 'ServiceAccount' };
  const accounts = await listAll(kube, call, kind, { namespace: NAMESPACE, labels: ADDON });
  const there = accounts.is === 'ok' ? accounts.objects.map(({ metadata }) => metadata.name) : [];
  const ended = addonNames.filter(
    (name) => there.includes(name) && desired.config.spec.addons?.includes(name) !== true,
  );
  // An add-on whose file cannot be read may be the copy of a built-in one, and have the same objects.
  if (ended.length === 0 || hasUnreadableAddon(desired)) return { left: [], kept: [] };
  const wanted = [...desired.network, ...desired.addons.flatMap(({ manifests }) => manifests)];
  const listed = new Set(wanted.map(({ object }) => identityOf(object)));
  const left: KubeObject[] = [];
  const kept: Unlisted['kept'][number][] = [];
  for (const name of ended) {
    const answers = await askFor(addonManifests(desired.config, name, {}), kube, call);
    const found = foundIn(answers);
    // The whole add-on stays if somebody else manages, or may manage, any part of it. Deleting only some parts could leave an APIService without its server,
    // which would block the deletion of namespaces.
    if (found.some((one) => gitOpsManager(one) !== undefined) || answers.some(({ got }) => got.is === 'refused'))
      continue;
    const own = found.filter(
      (one) => one.found.metadata.labels?.[ADDON] === name && !listed.has(identityOf(one.found)),
    );
    const [shared] = own.flatMap((one) => {
      const manager = otherApplier(one);
      return manager === undefined ? [] : [{ name, object: one.sent, manager }];
    });
    if (shared === undefined) left.push(...own.map((one) => one.found).toReversed());
    else kept.push(shared);
  }
  return { left, kept };
}
