import { refusal } from '../../model/finding.ts';
import { isBootstrapped } from '../../ports/vault.ts';
import { memberHealth } from '../../state/etcd/member-health.ts';
import { voters } from '../../state/etcd/new-member.ts';
import { damageElsewhere } from '../../state/keys/certificates.ts';
import { traitsOf } from '../../steps/registry.ts';
import type { SafetyRule } from '../types.ts';
import { endsMember } from './ends-member.ts';
import { renewsWithoutMinority } from './renews-only.ts';

/** A step may disrupt a healthy etcd member only while all other members are healthy. An unhealthy member may be repaired while another one is unhealthy. */
export const othersHealthy: SafetyRule = (step, view) => {
  if (endsMember(step) || !isBootstrapped(view.desired.cluster.phase) || memberHealth(view, step.on) !== null)
    return [];
  // A step that only writes objects disturbs no member, even if it runs on a member's machine.
  if (traitsOf(step).changesCluster === true && traitsOf(step).besideEtcd === true) return [];
  if (renewsWithoutMinority(step, view)) return [];
  return voters(view)
    .filter((m) => m.host !== step.on)
    .flatMap((m) => {
      const why = memberHealth(view, m.host);
      if (why === null) return [];
      const cause = `${why}${damageElsewhere(view, m.host)}`;
      return [
        refusal(
          'safety.others-unhealthy',
          `“${step.title}” cannot run while ${m.name} is not healthy: ${cause}`,
          step.on,
        ),
      ];
    });
};
