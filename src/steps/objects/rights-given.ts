import type { KubeManifest } from '../../config/fields/kube-manifests.ts';
import { APPLIED } from '../../desired/network.ts';
import { besideDefaults } from '../../desired/rights.ts';
import { withBaseline } from '../../facts/kube-changes.ts';
import { keyOf } from '../../facts/kube-refs.ts';
import type { KubeRightFact, View } from '../../facts/types.ts';
import { canonicalJson } from '../../model/canonical-json.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { readQuantity } from '../../model/quantity.ts';
import type { KubeApplied } from '../../ports/kube-api.ts';
import { amountsOf, POD_SECURITY, pullSecretsOf, READERS, RIGHTS } from '../../render/rights.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { retryWhenApiReady } from '../kubernetes/control-plane/api-server.ts';
import { verdictFor } from '../lib/compare.ts';
import { type Change, defineStep } from '../lib/types.ts';
import { mustApply, mustRemove } from './manifest-changes.ts';
import { changeFactOf, warningsOf } from './manifest-plan.ts';
import { getsBaseline, privilegedPodsWarning, rootRefusal, setBaseline } from './pod-security.ts';

/**
 * Grants permissions to the people that cluster.yaml lists, and revokes the permissions of people that it no longer lists. The step deletes only objects that
 * keelson has created, and never deletes a namespace or a ServiceAccount.
 */
export const rightsGiven = defineStep({
  kind: 'rights-given',
  traits: { changesCluster: true, seenByApi: true },
  risk: 'safe',
  attempts: 3,
  settleMs: 10_000,
  title: () => 'apply role bindings and resource quotas',
  reads: () => ['kube'],
  judge: (_params, view) => {
    const [finding] = wantedRights(view).flatMap(({ object }) => rootRefusal(view, object) ?? []);
    if (finding !== undefined) return { is: 'blocked', finding, waits: 'alone' };
    const known = liveCluster(view)?.rights;
    const kept = new Set(wantedRights(view).map(({ object }) => keyOf(object)));
    return verdictFor([
      ...missing(view).flatMap(({ object }) => [
        { summary: changeOf(view, known?.get(keyOf(object))?.object, object), ...markOf(object) },
        ...warningsOf(changeFactOf(view, object)),
        ...privilegedPodsWarning(view, object),
      ]),
      ...surplus(view)
        .filter(({ object }) => !kept.has(keyOf(object)))
        .map(({ object }) => ({ summary: changeOf(view, object, undefined), ...markOf(object) })),
    ]);
  },
  apply: async (_params, ctx, view) => {
    const cluster = liveCluster(view);
    if (cluster === null) return retryWhenApiReady(ctx, view);
    const call = { on: cluster.through, signal: ctx.signal };
    // Permissions are revoked first, so that they are gone even if the API server rejects one of the new objects.
    await mustRemove(
      ctx,
      call,
      surplus(view).map(({ object }) => object),
    );
    for (const { object } of missing(view)) if (getsBaseline(view, object)) await setBaseline(ctx, call, view, object);
    await mustApply(ctx, call, missing(view));
  },
});

/**
 * Marks the change of an object as a change of permissions, unless the object is a LimitRange or a ResourceQuota. A Namespace is marked too, because its Pod
 * Security level decides whether its editors can access the machines.
 */
function markOf({ kind }: KubeObject): Pick<Change, 'rights'> {
  return kind === 'LimitRange' || kind === 'ResourceQuota' ? {} : { rights: true };
}

export function changesNamespaces(view: View): boolean {
  return missing(view).some(({ object }) => object.kind === 'Namespace');
}

function wantedRights(view: View): readonly KubeManifest[] {
  return besideDefaults(view.desired.rights, liveCluster(view)?.otherDefaults);
}

function missing(view: View): readonly KubeManifest[] {
  const known = liveCluster(view)?.rights;
  return wantedRights(view).filter(
    ({ object }) =>
      known?.get(keyOf(object))?.digest !== object.metadata.annotations?.[APPLIED] || getsBaseline(view, object),
  );
}

/**
 * Returns the objects to delete: objects that cluster.yaml no longer defines, and bindings whose role has changed. Such a binding must be recreated, because
 * the API server does not allow changes to `roleRef`.
 */
function surplus(view: View): readonly KubeRightFact[] {
  const wanted = new Map(wantedRights(view).map(({ object }) => [keyOf(object), object]));
  const known = [...(liveCluster(view)?.rights ?? [])];
  return known.flatMap(([key, right]) => {
    const now = wanted.get(key);
    const stays = now !== undefined && canonicalJson(now.roleRef) === canonicalJson(right.object.roleRef);
    return stays || right.object.kind === 'Namespace' ? [] : [right];
  });
}

/** Describes the change of an object for the plan, in the terms that cluster.yaml uses. */
function changeOf(view: View, before: KubeObject | undefined, after: KubeObject | undefined): string {
  const object = after ?? before;
  if (object === undefined) throw new Error('nothing changes');
  const { kind, metadata } = object;
  const where = metadata.namespace === undefined ? 'everywhere' : `in ${metadata.namespace}`;
  if (kind === 'Namespace') {
    if (before !== undefined)
      return `change the existing namespace ${metadata.name}: ${labelsText(view, before, getsBaseline(view, object) ? withBaseline(object) : object) || 'only annotations'}`;
    const level = getsBaseline(view, object) ? 'baseline' : metadata.labels?.[POD_SECURITY];
    return `create namespace ${metadata.name}${level === undefined ? '' : ` with Pod Security ${level}`}`;
  }
  if (kind === 'ServiceAccount') return accountText(before, object);
  if (kind === 'ClusterRole') return `${after === undefined ? 'remove' : 'write'} the role that reads metrics`;
  if (kind === 'LimitRange' || kind === 'ResourceQuota') {
    const amounts = after === undefined ? 'none' : amountsText(before, after, changeFactOf(view, after)?.dryRun);
    return `${kind === 'LimitRange' ? 'default requests of containers' : 'quota'} ${where}: ${amounts}`;
  }
  const [old, now] = [peopleOf(before), peopleOf(after)];
  const [come, go] = [now.filter((name) => !old.includes(name)), old.filter((name) => !now.includes(name))];
  const changes = [
    ...(come.length === 0 ? [] : [`add ${come.join(', ')}`]),
    ...(go.length === 0 ? [] : [`remove ${go.join(', ')}`]),
  ];
  const who = metadata.name === READERS ? 'readers of metrics' : `${metadata.name.replace('keelson:', '')} ${where}`;
  return `${who}: ${changes.length === 0 ? 'write them again' : changes.join('; ')}`;
}

function accountText(before: KubeObject | undefined, after: KubeObject): string {
  const account = `ServiceAccount ${after.metadata.namespace}/${after.metadata.name}`;
  const [old, now] = [pullSecretsOf(before).join(', '), pullSecretsOf(after).join(', ')];
  if (before === undefined) return `create ${account}${now === '' ? '' : ` with the pull secrets ${now}`}`;
  if (now === '') return `write ${account} without pull secrets of cluster.yaml`;
  return old === now ? `write ${account} again` : `pull secrets of ${account}: ${old || 'none'} -> ${now}`;
}

function peopleOf(object: KubeObject | undefined): readonly string[] {
  const subjects = object?.subjects as readonly { name?: string; namespace?: string }[] | undefined;
  return (subjects ?? []).flatMap(({ name, namespace }) =>
    name === undefined ? [] : [namespace === undefined ? name : `${namespace}/${name}`],
  );
}

/**
 * Describes the quotas of a ResourceQuota, or the default requests of a LimitRange, that keelson sets or removes. A value that changes is shown as `cpu 2 ->
 * 4`, and a removed one as `cpu 2 -> none`.
 */
function amountsText(before: KubeObject | undefined, after: KubeObject, dryRun?: KubeApplied): string {
  const old = before === undefined ? undefined : amountsOf(before);
  // `would` holds the amounts after the apply. A LimitRange has only keelson's amounts, because server-side apply replaces its whole list. A ResourceQuota
  // keeps other managers' keys, so the dry run is consulted.
  const kept = dryRun?.is === 'ok' ? amountsOf(dryRun.object) : old;
  const would = after.kind === 'LimitRange' ? amountsOf(after) : kept;
  const gone = Object.keys(old ?? {}).flatMap((name) => (would?.[name] === undefined ? [[name, 'none'] as const] : []));
  return [...Object.entries(amountsOf(after)), ...gone]
    .map(([name, amount]) => {
      const was = old === undefined ? amount : old[name];
      const isSame = was !== undefined && amount !== 'none' && readQuantity(was) === readQuantity(amount);
      return `${name.replace('requests.', '')} ${isSame ? '' : `${was ?? 'none'} -> `}${amount}`;
    })
    .join(', ');
}

/**
 * Describes each label that changes. Removed labels are known only from the dry run, because server-side apply keeps a label that another field manager also
 * owns.
 */
function labelsText(view: View, before: KubeObject, after: KubeObject): string {
  const dryRun = changeFactOf(view, after)?.dryRun;
  const old = before.metadata.labels ?? {};
  const now = dryRun?.is === 'ok' ? (dryRun.object.metadata.labels ?? {}) : { ...old, ...after.metadata.labels };
  return Object.keys({ ...old, ...now })
    .filter((name) => old[name] !== now[name])
    .map((name) =>
      name === RIGHTS && old[name] === undefined
        ? 'label it as managed by keelson'
        : `${name === POD_SECURITY ? 'Pod Security' : name} ${old[name] ?? 'none'} -> ${now[name] ?? 'none'}`,
    )
    .join(', ');
}
