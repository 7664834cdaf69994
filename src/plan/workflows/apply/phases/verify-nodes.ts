import { type HostId, OPERATOR } from '../../../../model/ids.ts';
import { liveNodeNamed } from '../../../../state/cluster-view.ts';
import { nodeNetwork } from '../../../../steps/kubernetes/node/node-network.ts';
import { nodesReady, UNINITIALIZED } from '../../../../steps/kubernetes/node/nodes-ready.ts';
import { cloudController } from '../../../../steps/objects/some-addons.ts';
import type { StepKey, StepKeys } from '../../../candidate.ts';
import type { PlanContext } from './prepare-hosts.ts';

export interface VerifiedNodes {
  /** The step that waits until every node is Ready. */
  readonly ready: StepKey;
  /** The steps that test whether each node reaches Services and DNS. */
  readonly reached: StepKeys;
}

export function verifyNodes(
  { view, add }: Pick<PlanContext, 'view' | 'add'>,
  after: StepKeys,
  except: readonly HostId[] = [],
): VerifiedNodes {
  const { nodes, config } = view.desired;
  const waits = {
    within: config.spec.timeouts.nodeReady,
    ...(except.length === 0 ? {} : { except: except.join(',') }),
  };
  const awaitsController =
    config.spec.cloudProvider !== undefined &&
    nodes.some(({ name }) => liveNodeNamed(view, name)?.taints.some(({ key }) => key === UNINITIALIZED) !== false);
  const before = awaitsController
    ? [add(cloudController, OPERATOR, after, 'new nodes take no pods without it')]
    : after;
  const ready = add(nodesReady, OPERATOR, before, 'the cluster may be used from here on', waits);
  // keelson does not test a pod network that the user installs.
  if (!view.desired.podNetwork.isInstalled) return { ready, reached: [ready] };
  const why = 'a node can be Ready without reaching anything';
  return { ready, reached: nodes.map(({ host }) => add(nodeNetwork, host, [ready], why)) };
}
