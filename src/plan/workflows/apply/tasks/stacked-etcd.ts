import type { View } from '../../../../facts/types.ts';
import { type HostId, OPERATOR } from '../../../../model/ids.ts';
import { isBootstrapped } from '../../../../ports/vault.ts';
import { kubeadmBegan } from '../../../../state/cluster-complete.ts';
import { isControlPlane } from '../../../../state/control-plane/control-plane.ts';
import { lossOf } from '../../../../state/etcd/lost-member.ts';
import { memberHealth } from '../../../../state/etcd/member-health.ts';
import { formerPeerUrl } from '../../../../state/etcd/moved-member.ts';
import { repairRank } from '../../../../state/etcd/quorum.ts';
import { factIfKnown } from '../../../../state/fact.ts';
import { bootstrapBegins } from '../../../../steps/etcd/cluster-identity.ts';
import { etcdCertificates } from '../../../../steps/etcd/etcd-certificates.ts';
import { etcdBootstrapped } from '../../../../steps/etcd/etcd-cluster.ts';
import { etcdMemberFound, etcdMemberRun } from '../../../../steps/etcd/etcd-member.ts';
import { etcdMemberAddress } from '../../../../steps/etcd/etcd-member-address.ts';
import { hostRecord } from '../../../../steps/machine/host-record.ts';
import type { StepKeys } from '../../../candidate.ts';
import type { PlanContext } from '../phases/prepare-hosts.ts';

/**
 * Lists the steps that bootstrap a stacked etcd. As for an external etcd, all members start at once, in containers that the kubelet does not manage. So no
 * static pod manifest ever needs `--initial-cluster-state=new`, and `kubeadm join` does not have to add a member. `own` has the keys of the steps that prepare
 * the first control plane.
 */
export function bootstrapMembers({ view, add, stacked, ready }: PlanContext, own: StepKeys): StepKeys {
  const { nodes, cluster } = view.desired;
  if (!stacked || isBootstrapped(cluster.phase)) return [];
  const begins = add(bootstrapBegins, OPERATOR, own, 'no machine holds data: a cluster may be bootstrapped');
  const founders = nodes.filter(({ role, host }) => role === 'control-plane' && !runsEtcd(view, host));
  const found = founders.map(({ host }) => {
    const why = 'etcd is bootstrapped with the certificates that kubeadm will find';
    const certificates = add(etcdCertificates, host, [begins, ...ready(host)], why);
    return add(etcdMemberFound, host, [certificates], 'no machine ever has a manifest that bootstraps a cluster');
  });
  return [begins, ...found];
}

/** Whether the kubelet runs etcd on the machine already. */
function runsEtcd(view: View, on: HostId): boolean {
  return factIfKnown(view.facts, on, 'node')?.manifests.has('etcd') === true;
}

/**
 * Lists the steps that prevent a stacked member from bootstrapping a new cluster after it has lost its data. New members already have a safe manifest. Existing
 * members whose manifest differs get a new one, one member at a time.
 */
export function setInitialClusterExisting(
  { view, add, repaired, existing, maintenance, begin }: PlanContext,
  members: readonly { host: HostId }[],
  after: StepKeys,
): StepKeys {
  const founded = isBootstrapped(view.desired.cluster.phase)
    ? after
    : [add(etcdBootstrapped, OPERATOR, after, 'from now on an empty data directory means lost data')];
  const why = 'a wiped machine is then never mistaken for a new one';
  let previous: StepKeys = members.map(({ host }) =>
    add(hostRecord, host, [...founded, ...begin(host)], why, { state: 'founded' }),
  );
  const stands = new Set(existing.map(({ host }) => host));
  // Healthy members are disturbed only after the unhealthy ones are repaired.
  const rank = (on: HostId): number => repairRank(view, on) ?? 2;
  const there = members.filter(({ host }) => !isNew(view, host) && lossOf(view, host) === null);
  for (const { host } of there.toSorted((a, b) => rank(a.host) - rank(b.host))) {
    const isHealthy = memberHealth(view, host) === null;
    // Broken components are repaired before a healthy etcd member restarts. That restart interrupts its API server, which may be the only working one.
    if (isHealthy) previous = maintenance.restore(previous);
    // `stands` holds the machines on which kubeadm has finished. The other machines need no certificate step, because kubeadm itself issues their missing
    // certificates.
    if (stands.has(host) && !repaired.has(host))
      previous = [add(etcdCertificates, host, previous, 'mutual TLS between members and clients')];
    // A restore by hand leaves etcdutl's default, http://localhost:2380, in the member list.
    if (there.length === 1 && isHealthy && formerPeerUrl(view, host) !== null)
      previous = [add(etcdMemberAddress, host, previous, 'no other member could join it')];
    previous = [add(etcdMemberRun, host, previous, 'a member that lost its data can then not start')];
  }
  return members.length === 0 ? founded : previous;
}

/** Whether kubeadm has not created anything on the machine yet. */
function isNew(view: View, host: HostId): boolean {
  const node = factIfKnown(view.facts, host, 'node');
  return node !== undefined && !kubeadmBegan(node) && !isControlPlane(view, host);
}
