import { paths } from '../../desired/paths.ts';
import type { EtcdProcessFact, View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { factIfKnown, factOf, fileExists } from '../fact.ts';
import { isBeingReplaced } from '../nodes/pod-cgroup.ts';
import { corruptMembers } from './corrupt-members.ts';

/** Whether etcd is stacked, and the machine already has kubeadm's static pod manifest for etcd. If so, the bootstrap of this member is over. */
export function isStaticPod(view: View, on: HostId): boolean {
  return view.desired.config.spec.etcd.topology === 'stacked' && hasManifest(view, on);
}

/** Whether the machine has the manifest with which the kubelet runs etcd. */
export function hasManifest(view: View, on: HostId): boolean {
  return fileExists(factOf(view, on, 'files'), paths.manifest);
}

/** Whether etcd still runs in the standalone container that the bootstrap started, and not yet as a static pod. */
export function founds(process: EtcdProcessFact): boolean {
  return process.is === 'running' && process.argv.includes('--initial-cluster-state=new');
}

/** Whether the members of a finished etcd that answer all report that they have no leader. */
export function hasNoLeader({ desired, facts: { etcd } }: View): boolean {
  const endpoints = etcd.is === 'known' && desired.cluster.phase === 'handed-over' ? etcd.value.endpoints.values() : [];
  const leaders = [...endpoints].flatMap(({ status }) => (status.is === 'ok' ? [status.value.leaderId] : []));
  return leaders.length > 0 && leaders.every((id) => id === null);
}

/** Returns why the member is not a healthy voter of this cluster; null when it is one. */
export function memberHealth(view: View, on: HostId): string | null {
  if (view.facts.etcd.is === 'unknown') return view.facts.etcd.because;
  if (factIfKnown(view.facts, on, 'machine')?.reboots === true) return 'its machine is about to reboot';
  const endpoint = view.facts.etcd.value.endpoints.get(on);
  if (endpoint === undefined) return 'it was not asked';
  if (endpoint.status.is === 'failed') return endpoint.status.message;
  const { etcdClusterId } = view.desired.cluster;
  if (etcdClusterId !== null && endpoint.status.value.clusterId !== etcdClusterId) {
    return `it is a member of cluster ${endpoint.status.value.clusterId}`;
  }
  if (endpoint.status.value.isLearner) return 'it is a learner';
  if (endpoint.status.value.leaderId === null) return 'it sees no leader';
  if (corruptMembers(view)?.includes(on) === true) return 'its data differs from that of the others';
  if (endpoint.linearizableRead.is === 'failed')
    return `a linearizable read fails: ${endpoint.linearizableRead.message}`;
  return isBeingReplaced(view, on) ? 'the kubelet is about to replace its container' : null;
}
