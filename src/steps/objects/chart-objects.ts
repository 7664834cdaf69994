import { identityOf, type KubeManifest } from '../../config/fields/kube-manifests.ts';
import { type Mask, maskOf } from '../../desired/chart-mask.ts';
import { confusedPorts } from '../../facts/helm-merge.ts';
import type { KubeChangeFact } from '../../facts/kube-changes.ts';
import { canonicalJson } from '../../model/canonical-json.ts';
import { type KubeObject, withoutServerFields } from '../../model/kube-object.ts';
import type { KubeApplied } from '../../ports/kube-api.ts';
import type { ChartChange } from './chart-plan.ts';
import { isWorkload, titleOf } from './manifest-changes.ts';
import { changeOf, disturbs, warningsOf } from './manifest-plan.ts';
import { objectDiff, strayLines } from './object-diff.ts';

/** Returns the plan's lines for an object of a release. They are those of a manifest, without the release's values. `deployed` has the present manifests. */
export function chartObjectChanges(
  fact: KubeChangeFact,
  deployed: readonly KubeManifest[],
  mask: Mask,
): readonly ChartChange[] {
  const { sent, dryRun } = fact;
  const before = deployed.map(({ object }) => object).filter((one) => identityOf(one) === identityOf(sent));
  const ofPorts = (fact.live === null ? [] : confusedPorts(fact.live, before[0] ?? {}, sent)).map((port) => ({
    summary: `warning for ${titleOf(sent)}: helm cannot tell the protocols of port ${port} apart, so the port may be closed until helm has ended; keelson then corrects it`,
    risk: 'disruptive' as const,
  }));
  if (changesNothing(fact)) return ofPorts;
  const diffOf: typeof objectDiff = (live, would, _sent, detail) => {
    // The diff of a CRD can have thousands of lines.
    if (sent.kind === 'CustomResourceDefinition') return [];
    const diff = objectDiff(live, would, sent, detail);
    // A reviewer must see who gets which permissions.
    if (sent.apiVersion.startsWith('rbac.')) return diff;
    if (detail === 'structure') return diff.map(mask);
    const stray = strayLines(diff, live, [sent, ...before]);
    const maskLive = maskOf(stray.length === 0 ? {} : live);
    return diff.map((line) => mask(stray.includes(line) ? maskLive(line) : line));
  };
  const change = changeOf(sent, fact, titleOf(sent), diffOf);
  return [
    disturbs(fact) || changesRollout(fact) ? { ...change, risk: 'disruptive' } : change,
    ...warningsOf(dryRun && { ...fact, dryRun: masked(dryRun, mask) }),
    ...ofPorts,
  ];
}

/** A dry run drops the fields that only the next version of a CRD has. It warns of them, and the object may then change after all. */
function changesNothing({ live, dryRun }: KubeChangeFact): boolean {
  if (live === null || dryRun?.is !== 'ok' || dryRun.warnings?.some((text) => text.includes('unknown field')))
    return false;
  return canonicalJson(withoutServerFields(live, [])) === canonicalJson(withoutServerFields(dryRun.object, []));
}

/** Whether more changes in a workload than its number of pods. A new update strategy, for example, can start a rollout. */
function changesRollout({ live, dryRun }: KubeChangeFact): boolean {
  const specOf = ({ spec }: KubeObject): string => canonicalJson({ ...Object(spec), replicas: 0 });
  return live !== null && isWorkload(live) && dryRun?.is === 'ok' && specOf(live) !== specOf(dryRun.object);
}

function masked(dryRun: KubeApplied, mask: Mask): KubeApplied {
  if (dryRun.is === 'ok') return { ...dryRun, warnings: (dryRun.warnings ?? []).map(mask) };
  // The API server may quote the whole object, and its message may end within the quotation.
  return { ...dryRun, message: mask(dryRun.message.replace(/Invalid value: "\{(?:.*\}"|.*)/s, 'Invalid value')) };
}
