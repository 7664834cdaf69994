import type { View } from '../../../../facts/types.ts';
import { type HostId, OPERATOR } from '../../../../model/ids.ts';
import { replacements } from '../../../../state/control-plane/lost-control-plane.ts';
import type { VersionChange } from '../../../../state/software/upgrade.ts';
import { clusterKeys } from '../../../../steps/kubernetes/control-plane/cluster-keys.ts';
import { joinsWithVersion } from '../../../../steps/upgrade/joins-with-version.ts';
import { presentImages } from '../../../../steps/upgrade/present-images.ts';
import type { AddStep, StepKeys } from '../../../candidate.ts';
import { uploadConfig } from '../phases/configure-cluster.ts';
import { listJoins } from '../phases/join-control-planes.ts';
import { type JoinContext, keyPlacement } from '../phases/prepare-hosts.ts';
import { encryptionKeys } from './encryption.ts';
import { reconcileBalancer } from './load-balancer.ts';
import { claims, prepareNode } from './machines.ts';

/**
 * Lists the steps in which new machines join in place of lost control planes, before the upgrade stops anything. The steps also update the load balancer.
 * The new machines join with the upgrade's new Kubernetes version, because they have only that version's binaries. The version skew policy allows this: API
 * servers may be one minor version apart, and the kubelet of a control plane uses the API server on its own machine.
 */
export function joinReplacements(view: View, hop: VersionChange, after: StepKeys, add: AddStep): StepKeys {
  const hosts = replacements(view);
  if (hosts.length === 0) return [...after, ...reconcileBalancer(view, after, claims(after, add), add)];
  const keys = add(clusterKeys, OPERATOR, after, 'all control planes share these keys');
  const claimOf = claims([keys], add);
  const prepared = new Map<HostId, StepKeys>();
  for (const host of hosts) {
    const claim = claimOf(host);
    const { software, ready } = prepareNode(view, host, [claim], claim, add);
    const images = add(presentImages, host, software, 'it runs what the other nodes run');
    prepared.set(host, [...ready, images]);
  }
  const ready = (on: HostId): StepKeys => prepared.get(on) ?? [];
  const context: JoinContext = {
    view,
    add,
    stacked: view.desired.config.spec.etcd.topology === 'stacked',
    ready,
    place: keyPlacement(view, [keys], ready, add),
    encryption: encryptionKeys(view, ready, add),
  };
  const begin = [...after, ...[...prepared.values()].flat()];
  const balanced = reconcileBalancer(view, begin, claimOf, add);
  const told = uploadConfig([...begin, ...balanced], add);
  const version = add(joinsWithVersion, OPERATOR, told, 'they have only the binaries of this version', hop);
  const { joined, endpointReady } = listJoins(context, hosts, [version]);
  return [...joined, ...endpointReady];
}
