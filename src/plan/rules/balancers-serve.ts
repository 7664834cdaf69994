import { refusal } from '../../model/finding.ts';
import { balancerProblem, balancerServices } from '../../state/nodes/reboot.ts';
import { stoppedBy } from '../../steps/registry.ts';
import type { SafetyRule } from '../types.ts';

/**
 * Lets a load balancer machine reboot only while another one can take over the virtual IP. A cluster's only load balancer machine may reboot, and the plan
 * shows the outage.
 */
export const balancersServe: SafetyRule = (step, view) => {
  const { on, title } = step;
  if (!stoppedBy(step, view).includes('load-balancer') || balancerProblem(view, on) !== null) return [];
  const others = balancerServices(view).filter((host) => host !== on);
  const problems = others.map((host) => ({ host, why: balancerProblem(view, host) }));
  const [first] = problems;
  if (first === undefined || problems.some(({ why }) => why === null)) return [];
  const message = `“${title}” would leave no machine to serve the virtual IP: ${first.why} on ${first.host}`;
  return [refusal('safety.others-down', message, on)];
};
