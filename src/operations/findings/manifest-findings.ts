import { copyFindings } from '../../checks/common/manifests.ts';
import { manifestsByPod } from '../../checks/status/manifest-copies.ts';
import { staticPodComponents } from '../../desired/components.ts';
import type { Finding } from '../../model/finding.ts';
import type { PlannedStep } from '../../plan/types.ts';
import { restoredOn } from '../../state/etcd/restored-on.ts';
import { controlPlaneComponent } from '../../steps/kubernetes/control-plane/control-plane-component.ts';
import { controlPlaneUpgraded } from '../../steps/upgrade/control-plane-upgraded.ts';
import type { MadePlan } from '../run/run.ts';
import { stepsNeeding } from '../safeguards.ts';

/** Finds the static pods that the plan changes, and that have a second manifest. The kubelet may run that one, so the change could be lost. */
export function findSecondManifests(made: MadePlan): readonly Finding[] {
  // The apply that ends a restore must not be held up.
  const severity = restoredOn(made.view) === undefined ? 'error' : 'warning';
  return [...Map.groupBy(stepsNeeding('oneManifest', made), ({ on }) => on)].flatMap(([host, steps]) => {
    const changed = new Set<string | undefined>(steps.flatMap(podsOf));
    const manifests = [...manifestsByPod(made.view, host)].filter(([pod]) => changed.has(pod));
    return copyFindings(host, manifests).map((found): Finding => ({ ...found, severity }));
  });
}

function podsOf({ kind, params }: PlannedStep): readonly string[] {
  if (kind === controlPlaneComponent.kind) return [String(Object(params).component)];
  return kind === controlPlaneUpgraded.kind ? staticPodComponents : ['etcd'];
}
