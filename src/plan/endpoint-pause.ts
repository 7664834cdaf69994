import { paths } from '../desired/paths.ts';
import type { View } from '../facts/types.ts';
import { type Finding, finding } from '../model/finding.ts';
import { factIfKnown } from '../state/fact.ts';
import { stoppedBy } from '../steps/registry.ts';
import type { PlannedStep } from './types.ts';

/**
 * Warns that several control planes with kube-vip do not hide the stop of an API server. kube-vip renews its Lease through its own machine's API server, and
 * the virtual IP moves only when that Lease has run out. Source: pkg/cluster/clusterLeaderElection.go of kube-vip v1.0.1.
 */
export function endpointPause(steps: readonly PlannedStep[], view: View): readonly Finding[] {
  const interrupts = (step: PlannedStep): boolean =>
    step.risk !== 'safe' &&
    factIfKnown(view.facts, step.on, 'files')?.text.has(paths.kubeVipManifest) === true &&
    stoppedBy(step, view).includes('kube-apiserver');
  if (view.desired.controlPlanes.size < 2 || !steps.some(interrupts)) return [];
  const message =
    'the endpoint will be down for some seconds whenever the API server stops on the machine that has kube-vip’s virtual IP';
  const action = 'Choose a time at which requests to the API may fail. Pods keep running.';
  return [finding('endpoint.unreachable', 'warning', message, { action })];
}
