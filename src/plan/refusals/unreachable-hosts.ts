import type { View } from '../../facts/types.ts';
import {
  type Advice,
  advise,
  bringAllBack,
  bringBack,
  ifLost,
  ifReinstalled,
  putHostBack,
  removeHost,
  replaceMachine,
  run,
  runAgain,
} from '../../model/advice.ts';
import { finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { quorumOf } from '../../model/quorum.ts';
import { countsForLock } from '../../ports/lock-roles.ts';
import { isBootstrapped } from '../../ports/vault.ts';
import { isDestroyed } from '../../state/etcd/destroyed.ts';
import { servingHosts } from '../../state/etcd/disks.ts';
import { voters } from '../../state/etcd/new-member.ts';
import { restoredOn } from '../../state/etcd/restored-on.ts';
import { beforeRestore, wayOut, waysIn, whenDestroyed } from '../../state/etcd/way-advice.ts';
import { keepsCluster } from '../../state/etcd/ways-out.ts';
import { appliedLast } from '../../state/last-applied.ts';
import { downMinority, isPending } from '../../state/minority.ts';
import { isUnreachable } from '../../state/nodes/leaving-machine.ts';
import { whyUnusable } from '../../state/nodes/unusable-machine.ts';
import { versionChangeOf } from '../../state/software/upgrade.ts';
import type { Intent } from '../types.ts';
import type { PlanRefusal } from './types.ts';

/** Refuses while machines cannot be reached, with the reason for each machine: no route, a wrong host key, no login. */
export const unreachableHosts: PlanRefusal = (view, { kind }) => {
  const { desired, facts } = view;
  const founded = isBootstrapped(desired.cluster.phase);
  const effect = founded ? effectOf(view) : '';
  return desired.machines.flatMap(({ id: host }) => {
    const fact = facts.hosts.get(host)?.machine;
    if (fact === undefined || fact.is === 'known') return [];
    const found =
      whyUnusable(view, host) ??
      finding(fact.code ?? 'safety.unknown-fact', 'error', fact.because, { host, action: fact.action });
    if (fact.code !== 'host.unreachable') return [found];
    if (!founded) {
      const gone =
        desired.cluster.seed === null
          ? ifGone(view, host)
          : advise` ${ifLost(host)}, ${removeHost(host, 'it')}, and ${runAgain}.`;
      return [{ ...found, ...advise`${found} keelson creates a cluster only when it can reach all machines.${gone}` }];
    }
    if (isDestroyed(view, host)) return [{ ...found, ...whenDestroyed(view) }];
    // Users do not expect a refusal when a machine is only temporarily unreachable, so the advice explains the refusal.
    const does =
      kind === 'apply' && downMinority(view).length > 0
        ? `only renews certificates, frees space in etcd, and changes ${isPending(view) ? '' : 'workers and '}permissions`
        : 'does nothing';
    const refuses = advise`keelson ${kind} ${does} while this machine cannot be reached, because a change could disturb it. ${bringBack(host, 'the machine')} with its disk, then ${runAgain}.`;
    return [{ ...found, ...advise`${found} ${effect}${refuses}${ifGone(view, host)}` }];
  });
};

/** Refuses to change a cluster while a machine's disk is read-only. In a new cluster the preflight checks say so. */
export const readOnlyHosts: PlanRefusal = (view) =>
  view.desired.machines.flatMap(({ id }) => {
    const found = isBootstrapped(view.desired.cluster.phase) ? whyUnusable(view, id) : null;
    return found?.code === 'host.read-only' ? [found] : [];
  });

/** Returns the advice for a run that cannot lock a majority; null if all machines answered when it was planned. */
export function withoutMajority(view: View, intent: Intent): Advice | null {
  const isRestore = intent.kind === 'restore' || intent.kind === 'survivors';
  const named = (isRestore ? intent.destroyed : undefined) ?? [];
  const silent = view.desired.machines.flatMap(({ id, role }) =>
    countsForLock([role]) && isUnreachable(view, id) && !isDestroyed(view, id) && !named.includes(id) ? id : [],
  );
  const [first] = silent;
  if (first === undefined) return null;
  return isRestore ? beforeRestore(silent) : advise`${bringAllBack(silent)}, and ${runAgain}.${ifGone(view, first)}`;
}

/** Returns the advice for a machine that never comes back, after a space; empty if keelson has none. */
export function ifGone(view: View, host: HostId): Advice | '' {
  const isMember = view.desired.members.some((member) => member.host === host);
  const ways = isMember ? waysIn(view).filter((way) => !keepsCluster(way)) : [];
  if (!isBootstrapped(view.desired.cluster.phase) && ways[0]?.is !== 'start-over') return '';
  if (ways.length > 0) return advise` ${wayOut(view, ways.slice(0, 1))}`;
  const replace = run('hosts', 'trust', '--replace', host);
  if (!canLeave(view, host))
    return isMember
      ? withLeavingMember(view, host)
      : advise` ${ifLost(host)}, ${replaceMachine(host)}, ${replace}, and ${run('apply')}.`;
  if (needsAnother(view, host))
    return advise` ${ifLost(host)}, ${replaceMachine(host)}: write its address into cluster.yaml, and ${replace}. Or list it under another name. It joins first, and then the upgrade goes on.`;
  const removal = advise` ${ifLost(host)}, ${removeHost(host, 'it')}, and ${run('apply')}.`;
  return appliedLast(view)?.includes(host) === true ? advise`${removal} ${ifReinstalled(host)}, ${replace}.` : removal;
}

/** Returns the advice for a lost member without which the others in cluster.yaml are too few, although etcd has enough data. */
function withLeavingMember(view: View, host: HostId): Advice | '' {
  const { members, leaving } = view.desired;
  const silent = members.map((member) => member.host).filter((other) => other !== host && isUnreachable(view, other));
  const [stays] = leaving.filter((one) => one.member !== null && !isUnreachable(view, one.host));
  // The silent members still run if etcd has its quorum.
  if (stays === undefined || !silent.every((other) => isSpare(view, other))) return '';
  return advise` ${ifLost(host)}, ${putHostBack(stays.host)}, ${removeHost(host)}, and ${run('apply')}.`;
}

function servesReads(view: View): boolean {
  return servingHosts(view).length > 0;
}

/** Whether etcd works, and this member has no vote in it, as before its join. Its loss then costs no quorum. */
function isSpare(view: View, host: HostId): boolean {
  return servesReads(view) && !voters(view).some((member) => member.host === host);
}

/** Describes the state of etcd while the machine is unreachable. */
function effectOf(view: View): string {
  const { etcd } = view.facts;
  if (etcd.is === 'unknown') return '';
  const answering = [...etcd.value.endpoints.values()].filter(({ status }) => status.is === 'ok').length;
  return servesReads(view) || answering >= quorumOf(voters(view).length)
    ? 'The other members keep working. '
    : 'Too few members of etcd answer for a quorum: etcd takes no writes until enough of them are back. ';
}

/**
 * Whether this unreachable control plane must be replaced before a pending upgrade. That is so if only two of three etcd members are left, because neither of
 * them may then be stopped.
 */
function needsAnother(view: View, host: HostId): boolean {
  const isStacked = view.desired.config.spec.etcd.topology === 'stacked';
  return (
    isStacked && view.desired.controlPlanes.has(host) && voters(view).length === 3 && versionChangeOf(view) !== null
  );
}

/** Whether the cluster works without the machine, and can remove it. */
function canLeave(view: View, host: HostId): boolean {
  const { desired, facts } = view;
  const { members, nodes, loadBalancer } = desired;
  const isThere = (one: HostId): boolean => facts.hosts.get(one)?.machine.is === 'known';
  // etcd needs its quorum to remove a member. After a restore, one member is a quorum.
  if (members.some((member) => member.host === host)) {
    const isRestored = restoredOn(view) !== undefined;
    const there = members.filter((member) => isThere(member.host));
    const missed = members.filter((member) => !isThere(member.host) && !isSpare(view, member.host));
    return isRestored || there.length > (isSpare(view, host) ? 0 : missed.length);
  }
  if (!nodes.some((one) => one.host === host)) {
    const ownMachines = loadBalancer?.kind === 'haproxy-keepalived' ? loadBalancer.hosts : [];
    return ownMachines.length > 1 && ownMachines.some((one) => one.host === host);
  }
  if (nodes.some((one) => one.host === host && one.role === 'worker')) return true;
  return nodes.some((one) => one.role === 'control-plane' && isThere(one.host));
}
