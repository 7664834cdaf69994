import { OPERATOR } from '../../../../model/ids.ts';
import { etcdHandover } from '../../../../steps/etcd/etcd-cluster.ts';
import { dnsSpread } from '../../../../steps/kubernetes/node/dns-spread.ts';
import { rightsGiven } from '../../../../steps/objects/rights-given.ts';
import type { StepKeys } from '../../../candidate.ts';
import { setInitialClusterExisting } from '../tasks/stacked-etcd.ts';
import { updatesEtcdLast } from './join-control-planes.ts';
import type { PlanContext } from './prepare-hosts.ts';

/** Lists the steps after which people may use the cluster: their permissions, the handover of a new stacked etcd, and DNS on several nodes. */
export function handOver(context: PlanContext, verified: StepKeys, removed: StepKeys, cleanedUp: StepKeys): StepKeys {
  const { view, add, stacked } = context;
  const { members, nodes, cluster } = view.desired;
  const spreadDns = (after: StepKeys): StepKeys =>
    nodes.length > 1 && view.desired.podNetwork.isInstalled
      ? [add(dnsSpread, OPERATOR, after, 'DNS lookups keep working when any one machine is lost')]
      : [];
  const last = updatesEtcdLast(context) ? setInitialClusterExisting(context, members, removed) : removed;
  // No step waits for `rightsGiven`, because it can fail for hours. It creates role bindings and resource quotas, and a namespace refuses them while it is
  // being deleted.
  add(rightsGiven, OPERATOR, verified, 'users need their permissions to work with the cluster');
  if (!stacked || cluster.phase === 'handed-over') return [...last, ...spreadDns(removed)];
  const handed = add(etcdHandover, OPERATOR, verified, 'from now on an empty data directory means lost data');
  return [handed, ...spreadDns([handed]), ...cleanedUp];
}
