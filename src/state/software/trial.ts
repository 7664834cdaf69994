import { componentManifests, staticPodComponents } from '../../desired/components.ts';
import { appliedInventory } from '../../facts/inventory.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { minorOf } from '../../model/version.ts';
import { type Trial, trialIn } from '../../render/trial.ts';
import { textOn } from '../fact.ts';

/** Returns the trial in which some component of a control plane runs; undefined if none does. */
export function trialOn(view: View, on: HostId): Trial | undefined {
  return staticPodComponents.flatMap((name) => trialIn(textOn(view, on, componentManifests[name])) ?? [])[0];
}

/** Whether a control plane runs a trial that cluster.yaml rolls back. */
export function isLeavingTrial(view: View, on: HostId): boolean {
  const { trial, config } = view.desired;
  const running = trialOn(view, on);
  return running !== undefined && trial === undefined && minorOf(config.spec.kubernetesVersion) < minorOf(running.to);
}

/** Returns the trial of cluster.yaml, if the cluster has never run it. A joining control plane and a restore continue a trial, and begin none. */
export function newTrial(view: View): Trial | undefined {
  const { trial, controlPlanes } = view.desired;
  const hasRun =
    appliedInventory(view)?.trial?.version === trial?.to ||
    [...controlPlanes.keys()].some((on) => trialOn(view, on)?.to === trial?.to);
  return hasRun ? undefined : trial;
}
