import type { KubeManifest } from '../../config/fields/kube-manifests.ts';
import type { KubeChangeFact } from '../../facts/kube-changes.ts';
import { keyOf } from '../../facts/kube-refs.ts';
import type { View } from '../../facts/types.ts';
import { canonicalJson } from '../../model/canonical-json.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { readQuantity } from '../../model/quantity.ts';
import { joinWords, size } from '../../model/text.ts';
import type { KubeCall } from '../../ports/kube-api.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { amountsOf, POD_SECURITY } from '../../render/rights.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { type Change, FREE_TEXT } from '../lib/types.ts';
import { isWorkload, mustRemove, titleOf } from './manifest-changes.ts';
import { objectDiff } from './object-diff.ts';
import { isCosmetic } from './object-risk.ts';

// These functions say what applying a manifest does, according to its dry run.

interface Shape {
  spec?: { template?: unknown; replicas?: number };
  status?: { conditions?: readonly { type: string; status: string }[] };
  roleRef?: { name?: string };
  subjects?: readonly { name?: string; namespace?: string }[];
}

export function changeFactOf(view: View, object: KubeObject): KubeChangeFact | undefined {
  return liveCluster(view)?.changes?.get(keyOf(object));
}

/** Returns the plan's lines for a manifest, with file and line if it comes from the user's own file. */
export function manifestChanges(view: View, { object, where }: KubeManifest): readonly Change[] {
  const title = `${titleOf(object)}${where.includes(':') ? ` of ${where}` : ''}`;
  const fact = changeFactOf(view, object);
  if (fact === undefined || !isReplaced(fact)) return [changeOf(object, fact, title), ...warningsOf(fact)];
  const effect = effectOnPods(fact);
  return [{ summary: `replace ${title}: it runs again${effect === null ? '' : `, and ${effect}`}` }];
}

/** Returns the plan's line for an object that is created or changed. `diffOf` makes the diff. */
export function changeOf(
  object: KubeObject,
  fact: KubeChangeFact | undefined,
  title: string,
  diffOf = objectDiff,
): Change {
  const grant = grantOf(object);
  const made = (verb: string): Change => ({
    summary: `${verb} ${title}${grant}`,
    ...(grant === '' ? {} : { rights: true }),
  });
  if (fact === undefined) return made('apply');
  const { live, dryRun } = fact;
  if (live === null) return made('create');
  const effect = isReplaced(fact) ? null : effectOnPods(fact);
  const summary = `change ${title}${effect === null ? '' : `: ${effect}`}`;
  if (dryRun?.is !== 'ok') return { summary };
  const diff = diffOf(live, dryRun.object, object, 'structure');
  if (diff.length === 0) return { summary };
  const concernsRights = object.apiVersion.startsWith('rbac.') || levelOf(live) !== levelOf(object);
  const all = diffOf(live, dryRun.object, object, 'all');
  return { summary, diff, [FREE_TEXT]: all, ...(concernsRights ? { rights: true as const } : {}) };
}

function levelOf({ metadata }: KubeObject): string | undefined {
  return metadata.labels?.[POD_SECURITY];
}

/** Whether applying these manifests may disturb pods. keelson knows what a change of a workload does, but not what depends on any other object. */
export function disturbsPods(view: View, manifests: readonly KubeManifest[]): boolean {
  return manifests.some(({ object }) => disturbs(changeFactOf(view, object)));
}

export function disturbs(fact: KubeChangeFact | undefined): boolean {
  if (fact === undefined || fact.live === null) return false;
  if (isWorkload(fact.live)) return effectOnPods(fact) !== null;
  return fact.dryRun?.is !== 'ok' || !isCosmetic(fact.live, fact.dryRun.object);
}

/** Deletes the Jobs that must be recreated because an immutable field changes. Rejects before a deletion if the API server would refuse the new Job. */
export async function removeReplacedJobs(
  ctx: StepContext,
  call: KubeCall,
  view: View,
  manifests: readonly KubeManifest[],
): Promise<void> {
  for (const { object, where } of manifests) {
    const fact = changeFactOf(view, object);
    if (fact === undefined || fact.live === null || !isReplaced(fact)) continue;
    const metadata = { ...object.metadata, name: `${object.metadata.name.slice(0, 50).replace(/\W+$/, '')}-trial` };
    const tried = await ctx.kube.create(call, { ...object, metadata }, { dryRun: true });
    // An exceeded quota is ignored, because deleting the old Job may free the quota.
    if (tried.is === 'refused' && !tried.message.includes('exceeded quota'))
      throw new KeelsonError(
        'kube.refused',
        `${where}: ${titleOf(object)} must be recreated to change an immutable field, but the API server refuses the new Job, so keelson keeps the old one: ${tried.message}`,
        { host: call.on, action: `Correct ${where}, and run keelson apply again.` },
      );
    await mustRemove(ctx, call, [fact.live]);
  }
}

/** Returns the warnings that the plan shows for an object after its dry run: the API server's warnings or its error, and any quota that is already exceeded. */
export function warningsOf(fact: KubeChangeFact | undefined): readonly Change[] {
  if (fact?.dryRun === undefined) return [];
  const { sent, dryRun } = fact;
  // A refusal does not block the plan: an earlier object may remove its cause, as with a missing namespace or a new version of a CRD.
  const refusal = dryRun.is === 'refused' && dryRun.status !== 404 ? [`its dry run fails: ${dryRun.message}`] : [];
  const texts = dryRun.is === 'ok' ? [...(dryRun.warnings ?? []), ...aboveQuota(fact)] : refusal;
  return texts.map((text) => ({ summary: `warning for ${titleOf(sent)}: ${text}` }));
}

function aboveQuota({ sent, used }: KubeChangeFact): readonly string[] {
  if (used === undefined) return [];
  return Object.entries(amountsOf(sent)).flatMap(([name, limit]) => {
    // The amount is rounded, because floating-point sums of millicores are not exact.
    const amount = Math.round((used[name] ?? 0) * 1000) / 1000;
    if (amount <= readQuantity(limit)) return [];
    const text = /memory|storage/.test(name) ? size(amount) : amount;
    const refused = name === 'requests.storage' ? 'new claims are refused' : 'new pods are refused, also after a drain';
    return [`${name} is at ${text} already, above ${limit}, so ${refused}`];
  });
}

/**
 * Whether a Job must be recreated because an immutable field changes. The API server's error message quotes the whole pod template, and may be truncated before
 * the word "immutable". So the message's beginning is matched too.
 */
function isReplaced({ sent, dryRun }: KubeChangeFact): boolean {
  if (sent.apiVersion !== 'batch/v1' || sent.kind !== 'Job' || dryRun?.is !== 'refused') return false;
  return dryRun.status === 422 && /spec\.template: Invalid value|field is immutable/.test(dryRun.message);
}

function effectOnPods(fact: KubeChangeFact): string | null {
  const { live, dryRun } = fact;
  if (live === null) return null;
  const { spec: before, status } = live as Shape;
  if (isReplaced(fact)) {
    const isOver = status?.conditions?.some(
      (one) => ['Complete', 'Failed'].includes(one.type) && one.status === 'True',
    );
    return isOver === true ? null : 'its running pods are deleted';
  }
  const isPod = live.apiVersion === 'v1' && live.kind === 'Pod';
  if (!isPod && !isWorkload(live)) return null;
  if (dryRun?.is !== 'ok') return 'its pods may restart';
  const { spec: after } = dryRun.object as Shape;
  if (isPod) return canonicalJson(before) === canonicalJson(after) ? null : 'its containers may restart';
  if (canonicalJson(before?.template) !== canonicalJson(after?.template)) return 'its pods restart';
  return (after?.replicas ?? 0) < (before?.replicas ?? 0) ? 'some of its pods are deleted' : null;
}

/**
 * Describes which role a new binding grants to whom. Every add-on grants roles to its own service accounts, so service accounts are left out unless they get
 * `cluster-admin`.
 */
function grantOf(object: KubeObject): string {
  const { roleRef, subjects } = object as Shape;
  if (!object.kind.endsWith('RoleBinding') || !Array.isArray(subjects)) return '';
  const names = (subjects as NonNullable<Shape['subjects']>).flatMap((subject) => {
    const { name = '', namespace } = subject ?? {};
    if (namespace === undefined) return [name];
    return roleRef?.name === 'cluster-admin' ? [`${namespace}/${name}`] : [];
  });
  return names.length === 0 ? '' : `: the role ${roleRef?.name} for ${joinWords(names, 20)}`;
}
