import { awaitsRestoredData } from '../../../../state/keys/encryption.ts';
import { situationOf } from '../../../../state/situation.ts';
import type { StepKey, StepKeys } from '../../../candidate.ts';
import type { ModeInput } from '../modes.ts';
import { cleanUp } from '../phases/clean-up.ts';
import { configureCluster } from '../phases/configure-cluster.ts';
import { configureNodes } from '../phases/configure-nodes.ts';
import { setUpExternalEtcd } from '../phases/external-etcd.ts';
import { handOver } from '../phases/hand-over.ts';
import { identifyCluster } from '../phases/identify-cluster.ts';
import { initControlPlane } from '../phases/init-control-plane.ts';
import { installAddons } from '../phases/install-addons.ts';
import { joinControlPlanes } from '../phases/join-control-planes.ts';
import { joinWorkers } from '../phases/join-workers.ts';
import { prepareHosts } from '../phases/prepare-hosts.ts';
import { recordInventory } from '../phases/record-inventory.ts';
import { removeMachines, removeNodes } from '../phases/remove-machines.ts';
import { repairApiServers } from '../phases/repair-api-servers.ts';
import { verifyNodes } from '../phases/verify-nodes.ts';
import { closeMetrics } from '../tasks/monitoring.ts';
import { upgradeOutdatedWorkers } from '../tasks/upgrade-workers.ts';

/** Lists the steps that create a cluster, or update one to match cluster.yaml. */
export function converge(input: ModeInput): void {
  upgradeOutdatedWorkers(input.view, input.held, [listPhases(input)], input.add);
}

/** Follows the page "Creating Highly Available Clusters with kubeadm". Each phase gets the keys of the steps that it waits for. */
function listPhases(input: ModeInput): StepKey {
  const { view, add } = input;
  const finish = (last: StepKeys) => installAddons(input, recordInventory(input, last));

  const identified = identifyCluster(input);
  const etcd = setUpExternalEtcd(view, identified, add);
  if (awaitsRestoredData(view)) return etcd.at(-1) ?? identified;
  const beforeKubeadm = [...etcd, ...closeMetrics(view, [identified], add)];
  const context = prepareHosts(view, identified, add);
  // A cluster without a control plane is only an etcd.
  if (context === null) return finish(removeMachines(view, beforeKubeadm, add));

  const initialised = initControlPlane(context, beforeKubeadm);
  if (situationOf(view).api === 'silent') return finish([repairApiServers(context, initialised, beforeKubeadm)]);
  const { configured, network } = configureCluster(context, initialised);
  const controlPlanes = joinControlPlanes(context, configured);
  const workers = joinWorkers(context, configured, controlPlanes);
  const nodes = configureNodes(context, controlPlanes, workers);
  const verified = verifyNodes(context, [...nodes, ...network]);
  const cleanedUp = cleanUp(context, verified);
  // Machines leave only now, because the API servers must know etcd's new members first.
  const removed = removeNodes(context, verified.reached, cleanedUp);
  return finish(handOver(context, verified.reached, removed, cleanedUp));
}
