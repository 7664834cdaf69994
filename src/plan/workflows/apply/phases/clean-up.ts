import type { View } from '../../../../facts/types.ts';
import type { HostId } from '../../../../model/ids.ts';
import { factIfKnown } from '../../../../state/fact.ts';
import { superAdminRemoved } from '../../../../steps/kubernetes/control-plane/super-admin.ts';
import type { StepKeys } from '../../../candidate.ts';
import { removeProxies } from '../tasks/endpoint.ts';
import type { PlanContext } from './prepare-hosts.ts';
import type { VerifiedNodes } from './verify-nodes.ts';

/** Lists the steps that remove what working nodes no longer need: proxies on localhost, and super-admin.conf. Returns the keys of the latter. */
export function cleanUp(context: PlanContext, { ready, reached }: VerifiedNodes): StepKeys {
  const { view, add, first } = context;
  removeProxies(context, reached);
  return initHosts(view, first).map((on) => add(superAdminRemoved, on, [ready], 'nothing needs it any more'));
}

/**
 * Returns the machines on which `kubeadm init` may have run. One is `first`, the control plane that this plan handles first. The other is the control plane at
 * the top of cluster.yaml's list. They are the same machine, unless the control plane at the top is damaged.
 */
function initHosts({ desired, facts }: View, first: HostId): readonly HostId[] {
  // The caller removes super-admin.conf from these machines, but an adopted cluster keeps that file.
  if (desired.cluster.adoptedAt !== undefined) return [];
  const [listed = first] = desired.controlPlanes.keys();
  const hasFile = factIfKnown(facts, listed, 'node')?.kubeconfigs.has('super-admin') === true;
  return hasFile && listed !== first ? [first, listed] : [first];
}
