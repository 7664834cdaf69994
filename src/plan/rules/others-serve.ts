import { type Component, components } from '../../desired/components.ts';
import type { View } from '../../facts/types.ts';
import { refusal } from '../../model/finding.ts';
import { componentProblem, notAtWork } from '../../state/components-at-work.ts';
import { etcdMemberRun } from '../../steps/etcd/etcd-member.ts';
import { controlPlaneComponent } from '../../steps/kubernetes/control-plane/control-plane-component.ts';
import { userOf } from '../../steps/kubernetes/control-plane/control-plane-kubeconfigs.ts';
import { kubeconfigRenewed } from '../../steps/kubernetes/control-plane/kubeconfig-renewed.ts';
import { nodeKubeletConfig, nodeRestartReplacesPods } from '../../steps/kubernetes/kubelet/node-kubelet-config.ts';
import { machineRebooted } from '../../steps/reboot/machine-rebooted.ts';
import { controlPlaneUpgraded } from '../../steps/upgrade/control-plane-upgraded.ts';
import type { PlannedStep, SafetyRule } from '../types.ts';

/**
 * A control plane component may be restarted only while the same component works on all other control planes. So a bad argument can break at most one instance.
 * With a single control plane, the person who approves the plan accepts a short outage of the component.
 */
export const othersServe: SafetyRule = (step, view) => {
  const disturbed = disturbedBy(step, view).filter((component) => componentProblem(view, step.on, component) === null);
  return disturbed.flatMap((component) =>
    notAtWork(view, component)
      .filter(({ host }) => host !== step.on)
      .map(({ host, why }) =>
        refusal(
          'safety.others-down',
          `“${step.title}” would stop a ${component} while the one on ${host} does not work: ${why}`,
          step.on,
        ),
      ),
  );
};

/**
 * Returns the components that the step stops for a moment. While etcd's manifest is replaced, the API server on the same machine is
 * unavailable. During the bootstrap this disturbs nobody.
 */
function disturbedBy(
  { kind, params, on }: Pick<PlannedStep, 'kind' | 'params' | 'on'>,
  view: View,
): readonly Component[] {
  const { desired } = view;
  if (kind === controlPlaneComponent.kind) {
    const { component } = params as { component?: unknown };
    return components.filter((name) => name === component);
  }
  if (kind === controlPlaneUpgraded.kind) return components;
  if (kind === machineRebooted.kind) return desired.controlPlanes.has(on) ? components : [];
  if (kind === kubeconfigRenewed.kind) {
    const user = userOf(String((params as { name?: unknown }).name));
    return user === null ? [] : [user];
  }
  if (kind === nodeKubeletConfig.kind)
    return desired.controlPlanes.has(on) && nodeRestartReplacesPods(view, on) ? ['kube-apiserver'] : [];
  const beside = kind === etcdMemberRun.kind && desired.config.spec.etcd.topology === 'stacked';
  return beside && desired.cluster.phase === 'handed-over' ? ['kube-apiserver'] : [];
}
