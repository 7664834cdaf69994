import type { View } from '../../../../facts/types.ts';
import { OPERATOR } from '../../../../model/ids.ts';
import { lossOf } from '../../../../state/etcd/lost-member.ts';
import { isToJoin } from '../../../../state/etcd/new-member.ts';
import { hasExpiredServer } from '../../../../state/keys/expired-server.ts';
import { situationOf } from '../../../../state/situation.ts';
import { hasBegun } from '../../../../state/software/upgrade.ts';
import { apiServersBack } from '../../../../steps/kubernetes/control-plane/api-servers-back.ts';
import { rightsGiven } from '../../../../steps/objects/rights-given.ts';
import type { AddStep, StepKeys } from '../../../candidate.ts';
import { joinNewMembers } from '../phases/external-etcd.ts';
import { clearEtcdAlarms } from './etcd-space.ts';
import { claims } from './machines.ts';
import { renewals } from './renewals.ts';
import { repairCluster } from './repairs.ts';
import { revokeRights } from './revocation.ts';

/**
 * The repairs and certificate renewals that need not wait for the upgrade of the control planes. Each function adds steps to the plan, and returns the keys of
 * the last ones, so that later steps can wait for them.
 */
export interface UpgradeRepairs {
  /** The keys of the steps that come first. These steps make etcd accept writes, remove dead machines, and put certificates in place. */
  readonly cleared: StepKeys;
  /** Adds the steps that replace lost etcd members and join new ones. No member may restart until these steps are done. */
  readonly completeEtcd: (after: StepKeys) => StepKeys;
  /** Adds the steps that renew certificates and kubeconfigs, which need working control planes. Also adds the step that updates RBAC permissions. */
  readonly renew: (after: StepKeys) => StepKeys;
}

/**
 * Lists the repairs and renewals with which an upgrade begins. None of them depends on the version of a control plane.
 * Returns null if the upgrade has to wait for the next plan, because an API server's certificates have expired. An upgrade begins only when all
 * API servers work, and resumes when one does.
 */
export function repairBeforeUpgrade(view: View, add: AddStep): UpgradeRepairs | null {
  const { members, nodes } = view.desired;
  const { api, change } = situationOf(view);
  const claimOf = claims([], add);
  const writable = clearEtcdAlarms(view, [], add);
  revokeRights(view, writable, add);
  const repairs = repairCluster(view, members, { after: writable, claimOf }, add);
  const { repaired, forgotten, able } = repairs;
  const { issued, renew } = renewals(view, able, [...repaired.values()], add);
  const cleared = [...forgotten, ...issued];
  const mustWait = api === 'silent' || (change !== null && !hasBegun(view, change));
  if (mustWait && able.some(({ host }) => hasExpiredServer(view, host))) {
    // The renewal of a kubeconfig restarts its component, which is refused beside a lost member. The next plan names that member.
    const renewed = members.some(({ host }) => lossOf(view, host) !== null) ? cleared : renew([], cleared);
    add(apiServersBack, OPERATOR, renewed, 'the checks of an upgrade need an API server');
    return null;
  }
  return {
    cleared,
    completeEtcd: (after) => {
      const replaced = repairs.replaceLost([...cleared, ...after], () => []);
      return joinNewMembers(view, { claimOf, repaired, after: replaced }, add);
    },
    renew: (after) => {
      // `rightsGiven` grants permissions. It is left out of the returned steps, so the upgrade does not wait for it. In other plans, only the add-ons wait for
      // it.
      if (nodes.length > 0 && api === 'answers')
        add(rightsGiven, OPERATOR, after, 'permission changes must not wait for an upgrade');
      const hosts = members.map(({ host }) => host);
      return renew(
        hosts.filter((on) => !repaired.has(on) && lossOf(view, on) === null && !isToJoin(view, on)),
        after,
      );
    },
  };
}
