import { refusal } from '../../model/finding.ts';
import { componentProblem, unhealthyInstances } from '../../state/control-plane/component-health.ts';
import { stoppedBy } from '../../steps/registry.ts';
import type { SafetyRule } from '../types.ts';

/**
 * A control plane component may be restarted only while the same component works on all other control planes. So a bad argument can break at most one instance.
 * With a single control plane, the person who approves the plan accepts a short outage of the component.
 */
export const othersServe: SafetyRule = (step, view) => {
  const disturbed = stoppedBy(step, view)
    .filter((service) => service !== 'load-balancer')
    .filter((component) => componentProblem(view, step.on, component) === null);
  return disturbed.flatMap((component) =>
    unhealthyInstances(view, component)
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
