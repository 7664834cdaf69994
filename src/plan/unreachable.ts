import { appliedInventory } from '../facts/inventory.ts';
import type { View } from '../facts/types.ts';
import { type Finding, finding } from '../model/finding.ts';
import type { HostId } from '../model/ids.ts';
import { isBootstrapped } from '../ports/vault.ts';
import { isInReboot } from '../state/nodes/reboot.ts';
import { postponedFinding, postponedWorkers } from './excluded-nodes.ts';
import type { Intent } from './types.ts';

const LEAVES_OUT: ReadonlySet<Intent['kind']> = new Set(['apply', 'prepare', 'adopt', 'revoke', 'reboot', 'rotate']);

/**
 * Returns the workers that are unreachable or refuse the login. The intents in `LEAVES_OUT` skip these workers and continue with all other machines, because
 * nothing in the cluster depends on a worker. `reboot` does not skip a worker that has not come back from its reboot, because the next worker would probably
 * not come back either.
 */
export function unreachableWorkers(view: View, intent: Intent): readonly HostId[] {
  const { desired, facts } = view;
  if (!LEAVES_OUT.has(intent.kind) || !isBootstrapped(desired.cluster.phase)) return [];
  // A machine is never skipped if the last apply recorded it in another role, even if cluster.yaml now lists it as a worker. A former control plane may still
  // be a voting member of etcd.
  const others = appliedInventory(view)?.hosts.filter(({ roles }) => !roles.includes('worker')) ?? [];
  const workers = desired.nodes.filter(
    ({ role, host }) =>
      role === 'worker' &&
      !others.some(({ name }) => name === host) &&
      !(intent.kind === 'reboot' && isInReboot(view, host) && intent.held?.includes(host) !== true),
  );
  return workers.flatMap(({ host }) => {
    const fact = facts.hosts.get(host)?.machine;
    // The fact is missing when the machine did not answer earlier, and was therefore not queried again.
    const isUnreachable = fact === undefined || (fact.is === 'unknown' && fact.code?.startsWith('host.') === true);
    return isUnreachable ? [host] : [];
  });
}

/** Returns the view for which a plan is made. It does not include the workers that the plan skips. */
export function plannedView(all: View, intent: Intent): View {
  const reached = withoutUnreachable(all, unreachableWorkers(all, intent));
  return withoutUnreachable(reached, postponedWorkers(reached, intent));
}

/** Returns the view without the workers in `away`, so that nothing is planned for them. */
export function withoutUnreachable(view: View, away: readonly HostId[]): View {
  if (away.length === 0) return view;
  const { desired } = view;
  const stays = (host: HostId): boolean => !away.includes(host);
  return {
    ...view,
    desired: {
      ...desired,
      away: [...desired.away, ...desired.machines.filter(({ id }) => !stays(id))],
      machines: desired.machines.filter(({ id }) => stays(id)),
      nodes: desired.nodes.filter(({ host }) => stays(host)),
    },
  };
}

const NOT_ASKED = { because: 'it did not answer', code: undefined, action: undefined };

/** Returns the warning about a worker that the plan skips. The warning appears in the plan, and again at the end of the run. */
export function skippedWorkerWarning(view: View, host: HostId, { kind }: Intent = { kind: 'apply' }): Finding {
  const fact = view.facts.hosts.get(host)?.machine;
  if (fact?.is === 'known') return postponedFinding(view, host);
  const { because, code = 'host.unreachable', action: advice } = fact?.is === 'unknown' ? fact : NOT_ASKED;
  const found = finding(code, 'error', because, { host, action: advice });
  const gone =
    code === 'host.unreachable'
      ? ` If ${host} is permanently lost, remove it from cluster.yaml. If another machine takes its place, run keelson hosts trust --replace ${host}.`
      : '';
  const command = kind === 'revoke' ? 'apply' : kind;
  const action = `${found.action} keelson still works on all other machines. When ${host} can be reached, run keelson ${command} again.${gone}`;
  return { ...found, severity: 'warning', action };
}
