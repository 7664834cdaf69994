import { type HostId, OPERATOR } from '../../../../model/ids.ts';
import { networkChange, presentNodes } from '../../../../state/network/network-change.ts';
import { situationOf } from '../../../../state/situation.ts';
import { nodeNetwork } from '../../../../steps/kubernetes/node/node-network.ts';
import { nodesReady } from '../../../../steps/kubernetes/node/nodes-ready.ts';
import { nodeCleared } from '../../../../steps/network/node-cleared.ts';
import { oldNetworkRemoved } from '../../../../steps/network/old-objects.ts';
import { networkChangeBegun, networkChangeEnded, networkImages } from '../../../../steps/network/replacement.ts';
import { podNetwork } from '../../../../steps/objects/pod-network.ts';
import type { ModeInput } from '../modes.ts';
import { removeDeadMachines } from '../phases/remove-machines.ts';
import { putBackObjects } from '../tasks/lost-objects.ts';
import { installSoftware } from '../tasks/machines.ts';

/** Lists the steps that replace the pod network. All other changes are left to the next plan, so that none of them prolongs the outage. */
export function replaceCni({ view, after, add }: ModeInput): void {
  const name = networkChange(view)?.name;
  if (name === undefined) return;
  const { nodes, away, config } = view.desired;
  const hosts = presentNodes(view).map(({ host }) => host);
  // A member that was lost during the replacement would keep the other control planes from being cleared.
  const repaired = removeDeadMachines(view, after, add);
  // A pending upgrade installs the software itself, after this plan.
  const software = (on: HostId) =>
    situationOf(view).goal === 'upgrade' ? repaired : installSoftware(view, on, repaired, add);
  const images = hosts.map((on) => add(networkImages, on, software(on), 'a missing image would prolong the outage'));
  const begun = add(networkChangeBegun, OPERATOR, images, 'an interrupted run can go on, or turn back');
  const removed = add(oldNetworkRemoved, OPERATOR, [begun], 'its pods would write their files again', { name });
  const cleared = hosts.map((on) => add(nodeCleared, on, [removed], 'two networks may need the same UDP port'));
  const installed = add(podNetwork, OPERATOR, putBackObjects(view, cleared, add), 'nodes are Ready only with it');
  const others = nodes.map(({ host }) => host).filter((on) => !hosts.includes(on));
  const ready = add(nodesReady, OPERATOR, [installed], 'pods start again from here on', {
    within: config.spec.timeouts.nodeReady,
    ...(others.length === 0 ? {} : { except: others.join(',') }),
  });
  const reached = hosts.map((on) => add(nodeNetwork, on, [ready], 'a node can be Ready without reaching anything'));
  // A worker that was lost during the replacement still has the old network.
  if (away.length === 0) add(networkChangeEnded, OPERATOR, reached, 'the new pod network works on all nodes');
}
