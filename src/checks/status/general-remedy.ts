import type { View } from '../../facts/types.ts';
import { type Advice, adviceOf, advise, remediesOf, run } from '../../model/advice.ts';
import { type ErrorCode, errorCodes } from '../../model/codes.ts';
import type { Finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { changesMachine } from '../../plan/drift.ts';
import type { PlanResult } from '../../plan/types.ts';
import { factIfKnown } from '../../state/fact.ts';
import { observe } from './observe.ts';

// A check names a repair only if it knows one. Otherwise it leaves the advice of its code, and this file puts the general remedy in its place.

/** The codes that report a failing program on one machine, and the machines that run such a program. */
export const OF_SICK_MACHINE: Readonly<Partial<Record<ErrorCode, 'nodes' | 'control-planes'>>> = {
  'status.kubelet': 'nodes',
  'status.container-runtime': 'nodes',
  'status.node-not-ready': 'nodes',
  'status.kubeconfig-missing': 'nodes',
  'status.certificate-damaged': 'nodes',
  'status.incomplete': 'nodes',
  'status.load-balancer': 'nodes',
  'node.no-pod': 'nodes',
  'node.network': 'nodes',
  'status.member-down': 'control-planes',
  'status.api-server': 'control-planes',
  'status.component': 'control-planes',
};

export const ALL_ALIKE: Advice = {
  action:
    'All nodes fail alike, so the cause is not one machine. Run keelson check, which tests what they share. If a setting was changed last, take that back.',
};

/** Returns the one remedy for a node that is sick for any reason. It follows `repair`, if a smaller one is known. */
export function generalRemedy(host: HostId, repair?: Advice): Advice {
  const rebuild = advise`If that does not help, ${run('apply', '--rebuild', host)}.`;
  if (repair === undefined)
    return advise`If this lasts, ${run('apply', '--rebuild', host)}, which installs the node again and keeps the data of its volumes.`;
  // Nothing may follow a command that users copy.
  if (!repair.action.endsWith('.'))
    return advise`If the following does not help, ${run('apply', '--rebuild', host)}. ${repair}`;
  return advise`${repair} ${rebuild}`;
}

export function offersRebuild(advice: Advice): boolean {
  return remediesOf(advice).some(({ moves }) =>
    moves.some((one) => one.is === 'run' && one.args.includes('--rebuild')),
  );
}

/** Whether keelson can take this machine apart: it answers over SSH, and etcd either has a quorum or has no other member. */
export function canRebuild(view: View, host: HostId): boolean {
  const { members, cluster } = view.desired;
  if (cluster.phase !== 'handed-over' || factIfKnown(view.facts, host, 'files') === undefined) return false;
  return observe(view).quorumSeen || (members.length === 1 && members[0]?.host === host);
}

/** Makes the advice for each sick machine end in a way out. The findings are ranked already, because a failure that has its cause elsewhere needs none. */
export function withGeneralRemedy(findings: readonly Finding[], view: View, plan?: PlanResult): Finding[] {
  const sick = findings.filter(
    ({ code, severity, host, cause }) =>
      severity === 'error' &&
      code in OF_SICK_MACHINE &&
      (cause === undefined || (cause.host === host && cause.code in OF_SICK_MACHINE)),
  );
  return findings.map((found) => {
    const { code, host, action } = found;
    if (host === undefined || !sick.includes(found) || offersRebuild(found) || !canRebuild(view, host)) return found;
    const isGeneral = action.startsWith(errorCodes[code].action);
    // The advice for a member's data and peers is etcd's own.
    if (code === 'status.member-down' && !isGeneral) return found;
    const repair = isGeneral ? byApply(found, plan) : adviceOf(found);
    const { nodes } = view.desired;
    if (!nodes.some((node) => node.host === host))
      return { ...found, ...advise`${found} If that does not help, replace ${host} with another machine.` };
    const peers = nodes.filter(({ role }) => OF_SICK_MACHINE[code] === 'nodes' || role === 'control-plane');
    const isAlike =
      peers.length > 1 && peers.every((node) => sick.some((one) => one.code === code && one.host === node.host));
    const advice = isAlike ? (repair ?? ALL_ALIKE) : generalRemedy(host, repair);
    const rest = isGeneral ? action.slice(errorCodes[code].action.length) : '';
    return { ...found, ...advise`${advice}${rest}` };
  });
}

/** Returns the advice to run `apply`, if that would change something on the machine. */
function byApply({ code, host }: Finding, plan: PlanResult | undefined): Advice | undefined {
  if (plan === undefined || host === undefined || !changesMachine(plan, host)) return undefined;
  const [, effect = '.'] = /^Run keelson apply(.*)/.exec(errorCodes[code].action) ?? [];
  return advise`${run('apply')}${effect}`;
}
