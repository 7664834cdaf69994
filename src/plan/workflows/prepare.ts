import type { ClusterConfig } from '../../config/schema.ts';
import { appliedInventory } from '../../facts/inventory.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { compareVersions } from '../../model/version.ts';
import { isKnown } from '../../state/last-applied.ts';
import { isContainerdDown } from '../../state/software/bundle-runtime.ts';
import { isDowngrade, versionChangeOf } from '../../state/software/upgrade.ts';
import { changeOn } from '../../state/software/workers-behind.ts';
import { hopParams } from '../../steps/upgrade/hop.ts';
import { upgradePrepared, upgradeStaged } from '../../steps/upgrade/upgrade-prepared.ts';
import { type Candidate, candidateList } from '../candidate.ts';
import type { IntentOf } from '../types.ts';
import { applyCandidates } from './apply/index.ts';
import { importInTurn } from './apply/modes/upgrade.ts';
import { writeComponentFiles } from './apply/tasks/component-files.ts';

/**
 * Lists the steps of `keelson prepare`. They put images and binaries on the machines in advance, as `apply` would do before it stops anything. No step restarts
 * anything.
 */
export function prepareCandidates(view: View, { held = [] }: IntentOf<'prepare'>): readonly Candidate[] {
  const { found, add } = candidateList();
  const hosts = withSoftware(view).filter((on) => !isContainerdDown(view, on) && !held.includes(on));
  const imported = importInTurn(view, hosts, [], add);
  const hops = Map.groupBy(
    applyCandidates(view, [], new Set()).filter(({ kind }) => kind === upgradePrepared.kind),
    ({ on }) => on,
  );
  const why = 'the upgrade then has nothing to wait for';
  for (const on of hosts)
    hops
      .get(on)
      ?.reduce(
        (after, { params }) => [add(upgradeStaged, on, after, why, { ...hopParams(params) })],
        writeComponentFiles(view, on, imported(on), add),
      );
  return found;
}

/** Returns the version to which the control planes are upgraded next; null if there is none. In an upgrade across several minor versions, that is the first. */
export function versionToRehearse(view: View): string | null {
  const hops = prepareCandidates(view, { kind: 'prepare' })
    .filter(({ kind, on }) => kind === upgradeStaged.kind && view.desired.controlPlanes.has(on))
    .map(({ params }) => hopParams(params));
  const [first] = hops.toSorted((a, b) => compareVersions(a.to, b.to));
  return first === undefined || isDowngrade(first) || versionChangeOf(view) === null ? null : first.to;
}

export function prepareWarnings(view: View): readonly Finding[] {
  const action = 'Start containerd there, and run keelson prepare again. Or leave the machine to keelson apply.';
  const skipped = withSoftware(view)
    .filter((on) => isContainerdDown(view, on))
    .map((host) =>
      finding('check.runtime', 'warning', `keelson prepare skips ${host}: containerd does not run`, { host, action }),
    );
  return [...skipped, ...sameVersion(view)];
}

/** Warns a user who has forgotten to edit cluster.yaml, and would take "nothing to do" for a finished preparation. */
function sameVersion(view: View): readonly Finding[] {
  if (withSoftware(view).some((on) => changeOn(view, on) !== null)) return [];
  const message = `no upgrade is prepared: cluster.yaml names ${view.desired.config.spec.kubernetesVersion}, which all reachable machines already run`;
  return [finding('usage', 'warning', message, { action: 'Set spec.kubernetesVersion to the new version first.' })];
}

/** Returns the machines of the cluster that get binaries and images from keelson. A new machine gets them when it joins. */
function withSoftware(view: View): readonly HostId[] {
  const { machines } = view.desired;
  return machines.filter(({ id, role }) => role !== 'load-balancer' && isKnown(view, id)).map(({ id }) => id);
}

export function checkPrepareUsage({ spec }: ClusterConfig, view?: View): void {
  if (spec.software.source === 'preinstalled') {
    const message =
      'keelson prepare cannot put binaries or images on the machines, because spec.software.source is preinstalled';
    const action =
      'Install the new version’s binaries and images yourself. Then run keelson plan to see what would stop the upgrade.';
    throw new KeelsonError('usage', message, { action });
  }
  if (view !== undefined && appliedInventory(view) === undefined)
    throw new KeelsonError('usage', 'keelson prepare is for the upgrade of a cluster, but no apply has finished yet', {
      action: 'Run keelson apply to create the cluster.',
    });
}
