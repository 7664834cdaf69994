import { addonNames, isAddonName } from '../config/fields/addons.ts';
import { identityOf } from '../config/fields/kube-manifests.ts';
import { ADDON, addonManifests } from '../desired/addons.ts';
import type { Desired } from '../desired/types.ts';
import type { KubeObject } from '../model/kube-object.ts';
import type { KubeApi, KubeCall } from '../ports/kube-api.ts';
import { listAll } from '../ports/kube-list.ts';
import { NAMESPACE } from '../render/addons/parts.ts';
import { askFor, digestsOf, foundIn } from './kube-applied.ts';
import { keyOf } from './kube-refs.ts';
import { workloadFact } from './kube-workloads.ts';
import type { KubeWorkloadFact } from './types.ts';

export interface KubeAddonsFact {
  /** For each existing object of `spec.addons`, the digest of the version that keelson applied last. */
  applied: ReadonlyMap<string, string>;
  /** The keys of the objects that a GitOps program has taken over. */
  takenOver: ReadonlySet<string>;
  /** The API server's message for each object that it has refused to return. Such an object may exist, and may be taken over. */
  unread: ReadonlyMap<string, string>;
  /** The remaining objects of named add-ons that cluster.yaml no longer lists, in the order of deletion. */
  left: readonly KubeObject[];
}

interface ReadAddons {
  fact: KubeAddonsFact;
  workloads: readonly KubeWorkloadFact[];
  /** The workloads that a rotation restarts, because they have read the CA. One that does not run is left out, so that it cannot stop the rotation. */
  clients: readonly KubeObject[];
}

/** Reads the objects of add-ons. Returns null when the cluster has none, and cluster.yaml lists none. */
export async function readAddons(desired: Desired, kube: KubeApi, call: KubeCall): Promise<ReadAddons | null> {
  const manifests = desired.addons.flatMap((addon) => addon.manifests);
  const [answers, left] = await Promise.all([askFor(manifests, kube, call), readLeft(desired, kube, call)]);
  if (desired.addons.length === 0 && left.length === 0) return null;
  const applied = foundIn(answers);
  const unread = new Map(
    answers.flatMap(({ sent, got }) => (got.is === 'refused' ? [[keyOf(sent), got.message] as const] : [])),
  );
  const taken = applied.filter(({ found }) => isTakenOver(found));
  const own = applied.filter((one) => !taken.includes(one));
  const isClient = (object: KubeObject): boolean => {
    const name = object.metadata.labels?.[ADDON] ?? '';
    const runs = workloadFact(object).some(({ wanted, ready }) => ready >= wanted);
    return runs && isAddonName(name) && name !== 'node-local-dns';
  };
  return {
    fact: { applied: digestsOf(applied), takenOver: new Set(taken.map(({ sent }) => keyOf(sent))), unread, left },
    workloads: own.flatMap(({ found }) => workloadFact(found)).map((one) => ({ ...one, addon: true })),
    clients: own.map(({ found }) => found).filter(isClient),
  };
}

/** Finds add-ons by their ServiceAccounts, which are created first and deleted last. */
async function readLeft(desired: Desired, kube: KubeApi, call: KubeCall): Promise<readonly KubeObject[]> {
  const kind = { apiVersion: 'v1', kind: 'ServiceAccount' };
  const accounts = await listAll(kube, call, kind, { namespace: NAMESPACE, labels: ADDON });
  const there = accounts.is === 'ok' ? accounts.objects.map(({ metadata }) => metadata.name) : [];
  const ended = addonNames.filter(
    (name) => there.includes(name) && desired.config.spec.addons?.includes(name) !== true,
  );
  if (ended.length === 0) return [];
  const wanted = [...desired.network, ...desired.addons.flatMap(({ manifests }) => manifests)];
  const kept = new Set(wanted.map(({ object }) => identityOf(object)));
  const left: KubeObject[] = [];
  for (const name of ended) {
    const answers = await askFor(addonManifests(desired.config, name, {}), kube, call);
    const found = foundIn(answers).map((one) => one.found);
    // The whole add-on stays if a GitOps program has any part of it, or may have.
    if (found.some(isTakenOver) || answers.some(({ got }) => got.is === 'refused')) continue;
    const isLeft = (one: KubeObject): boolean => one.metadata.labels?.[ADDON] === name && !kept.has(identityOf(one));
    left.push(...found.filter(isLeft).toReversed());
  }
  return left;
}

/** The field managers of GitOps programs and of Helm. */
const GITOPS = /^(?:argocd-|helm|kustomize-controller$|kapp|fleetagent$|configsync\.)/;

function isTakenOver({ metadata }: KubeObject): boolean {
  const owners = (metadata.managedFields ?? []) as readonly { manager?: string; subresource?: string }[];
  return owners.some(({ manager = '', subresource = '' }) => subresource === '' && GITOPS.test(manager));
}
