import type { Chart, HelmRelease } from '../../desired/charts.ts';
import { refOf } from '../../facts/kube-refs.ts';
import { type Revision, upgradedRevision } from '../../facts/kube-releases.ts';
import { nextRevision } from '../../facts/release-preview.ts';
import type { View } from '../../facts/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { word } from '../../model/shell-word.ts';
import type { KubeCall } from '../../ports/kube-api.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { noParams } from '../lib/params.ts';
import type { ChartChange } from './chart-plan.ts';
import { titleOf } from './manifest-changes.ts';
import { holdsData } from './object-risk.ts';

// helm deletes the objects that a release no longer renders, and an empty values file is enough for that. So an object that may hold data stays, unless `--remove` names it.

/** helm does not delete an object that has this annotation in the cluster, with the value `keep`. */
const POLICY = 'helm.sh/resource-policy';

/** Parses the params of a step that runs helm: the objects that it may delete. */
export function removeParam(params: unknown): { remove: readonly string[] } {
  const { remove, ...others } = Object(params);
  noParams(others);
  return { remove: typeof remove === 'string' ? remove.split(',') : [] };
}

function nameOf(object: KubeObject): string {
  return titleOf(object).replace(' ', '/');
}

export function isKept(object: KubeObject, remove: readonly string[]): boolean {
  return holdsData(object) ? !remove.includes(nameOf(object)) : object.metadata.annotations?.[POLICY] === 'keep';
}

export function deletionOf(object: KubeObject, remove: readonly string[]): ChartChange {
  const title = titleOf(object);
  if (isKept(object, remove)) return { summary: `keep ${title}, which no longer belongs to the release` };
  return holdsData(object)
    ? { summary: `delete ${title}, with all data in it`, risk: 'destructive' }
    : { summary: `delete ${title}`, risk: 'disruptive' };
}

/** Warns of each object that stays because `remove` does not name it, and of each name that matches no dropped object. */
export function keptObjects(view: View, remove: readonly string[] = []): readonly Finding[] {
  const dropped = [...(liveCluster(view)?.releases ?? [])].flatMap(([id, { preview }]) =>
    (preview?.dropped ?? []).map((object) => ({ id, object, name: nameOf(object) })),
  );
  const warning = (message: string, action: string) => finding('kube.skipped', 'warning', message, { action });
  const kept = dropped.filter(({ object }) => holdsData(object) && isKept(object, remove));
  const unknown = remove.filter((name) => !dropped.some((one) => one.name === name));
  return [
    ...kept.map(({ id, object, name }) =>
      warning(
        `the release ${id} no longer has ${titleOf(object)}, but keelson keeps it, because it may hold data`,
        `If you did not expect this, check the release’s values. To delete the object, add --remove ${word(name)}, or use kubectl delete afterwards.`,
      ),
    ),
    ...unknown.map((name) =>
      warning(
        `--remove ${name} deletes nothing, because no release drops such an object now`,
        'Check the name. Use kubectl delete for an object that an earlier run has kept.',
      ),
    ),
  ];
}

/**
 * Tells helm which of the dropped objects to keep. Returns the reason if that fails: helm must not run then. The dry run is repeated, because the plan's may have
 * failed, and because earlier add-ons can change what a chart renders.
 */
export async function protectDropped(
  { kube }: StepContext,
  call: KubeCall,
  view: View,
  {
    release,
    chart,
    revisions,
    remove,
  }: { release: HelmRelease; chart: Chart; revisions: readonly Revision[]; remove: readonly string[] },
): Promise<string | null> {
  const planned = liveCluster(view)?.releases?.get(release.id)?.preview?.deployed;
  if (upgradedRevision(revisions) === undefined || planned?.manifests.some(({ object }) => holdsData(object)) === false)
    return null;
  const { failure, deployed, dropped } = await nextRevision(release, chart, revisions, kube, call);
  if (failure !== undefined) return failure;
  if (deployed === undefined)
    return 'the deployed revision cannot be read, so keelson cannot tell what helm would delete';
  for (const object of dropped.filter(holdsData)) {
    const policy = isKept(object, remove) ? 'keep' : null;
    const patched = await kube.mergePatch(call, refOf(object), { metadata: { annotations: { [POLICY]: policy } } });
    if (patched.is !== 'ok' && patched.is !== 'absent')
      return `the annotation ${POLICY} of ${titleOf(object)} cannot be set: ${patched.message}`;
  }
  return null;
}
