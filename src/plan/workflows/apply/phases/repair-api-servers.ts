import { type HostId, OPERATOR } from '../../../../model/ids.ts';
import { servesRestoredData } from '../../../../state/etcd/restored-data.ts';
import { hasExpiredServer } from '../../../../state/keys/expired-server.ts';
import { isKnown } from '../../../../state/last-applied.ts';
import { situationOf } from '../../../../state/situation.ts';
import { keepsAdoptedManifest } from '../../../../steps/etcd/etcd-member.ts';
import { apiServersBack } from '../../../../steps/kubernetes/control-plane/api-servers-back.ts';
import type { StepKey, StepKeys } from '../../../candidate.ts';
import { setInitialClusterExisting } from '../tasks/stacked-etcd.ts';
import type { PlanContext } from './prepare-hosts.ts';

/**
 * Lists the steps for the case that no API server answers, so that the cluster's state is unknown. The steps repair the machines as far as possible, and then
 * wait for an API server. `members` has the keys of the steps for an external etcd.
 */
export function repairApiServers(context: PlanContext, initialised: StepKeys, members: StepKeys): StepKey {
  const { view, add, stacked, maintenance } = context;
  const after = servesRestoredData(view) ? [...members, ...startRestored(context, initialised)] : initialised;
  const known = view.desired.members.filter(({ host }: { host: HostId }) => isKnown(view, host));
  // All API servers get their certificates before anything restarts. A kubelet that has not reached its API server since its start stops no static pod.
  // An adopted member is the exception: it keeps its manifest only until an API server answers, so a later step would restart it unplanned.
  const restartsEtcdFirst = known.some(({ host }) => keepsAdoptedManifest(view, host));
  const updateEtcd = (keys: StepKeys) => (stacked ? setInitialClusterExisting(context, known, keys) : keys);
  const issued = restartsEtcdFirst ? maintenance.issue(updateEtcd(after)) : updateEtcd(maintenance.issue(after));
  // A leaving member keeps its expired certificates, and no component may restart beside it. The next plan removes that member first.
  const onlyIssues = situationOf(view).etcd === 'stopped' && known.some(({ host }) => hasExpiredServer(view, host));
  const started = onlyIssues ? maintenance.start(issued) : maintenance.keep(issued);
  return add(apiServersBack, OPERATOR, started, 'the cluster’s objects cannot be read until then');
}

/** Starts the API servers after a restore. The first one serves while the other members rejoin, and the controllers wait for their Leases meanwhile. */
function startRestored({ maintenance, replaced, cleared }: PlanContext, after: StepKeys): StepKeys {
  const started = maintenance.startAll((on) => {
    const member = replaced.get(on);
    return member === undefined ? after : [...after, member];
  });
  return [...after, ...cleared, ...started];
}
