import { appliedInventory } from '../facts/inventory.ts';
import type { View } from '../facts/types.ts';
import { advise, bringBack, run, runAgain } from '../model/advice.ts';
import type { ErrorCode } from '../model/codes.ts';
import { type Finding, finding } from '../model/finding.ts';
import type { HostId } from '../model/ids.ts';
import { rememberedByIdentity } from '../model/memoize.ts';
import { isBootstrapped } from '../ports/vault.ts';
import { liveNodeNamed } from '../state/cluster-view.ts';
import { kubeletNotMounted } from '../state/etcd/missing-mount.ts';
import { balancerShrinks, formerAddresses } from '../state/network/former-endpoint.ts';
import { isRelocating } from '../state/network/relocation.ts';
import { isInReboot } from '../state/nodes/reboot.ts';
import { rebuildPhase } from '../state/nodes/rebuild.ts';
import { whyUnusable } from '../state/nodes/unusable-machine.ts';
import { postponedFinding, postponedWorkers } from './excluded-nodes.ts';
import { stillRunning } from './refusals/machine-removal.ts';
import { foreignNode } from './refusals/ownership/foreign-nodes.ts';
import { ownershipOf } from './refusals/ownership/ownership.ts';
import { ifGone } from './refusals/unreachable-hosts.ts';
import type { Intent } from './types.ts';

// A worker never blocks other machines, because nothing in the cluster depends on it. This file alone decides which workers a command leaves out.

/** The commands that work on workers. Their plans name each worker that they leave out. */
const LEAVES_OUT: ReadonlySet<Intent['kind']> = new Set(['apply', 'prepare', 'adopt', 'revoke', 'reboot', 'rotate']);
/** The commands that must account for every machine, because nobody looks after it afterwards. */
const NEEDS_ALL: ReadonlySet<Intent['kind']> = new Set(['reset', 'release']);

const REASONS: ReadonlySet<ErrorCode> = new Set([
  'safety.machine-id',
  'safety.foreign-host',
  'safety.foreign-control-plane',
  'safety.not-mounted',
  'leave.not-dead',
]);

/** Whether the finding is of a kind for which a machine is left out. */
export function leavesOut({ code }: Finding): boolean {
  return code.startsWith('host.') || REASONS.has(code);
}

/** Returns the workers that keelson cannot or must not change, each with the reason. */
const troubledWorkers = rememberedByIdentity((view: View): ReadonlyMap<HostId, Finding> => {
  const { cluster, nodes, leaving } = view.desired;
  if (!isBootstrapped(cluster.phase)) return new Map();
  // A machine is never left out if the last apply recorded it in another role. A former control plane may still be a voting member of etcd.
  const others = appliedInventory(view)?.hosts.filter(({ roles }) => !roles.includes('worker')) ?? [];
  const listed = nodes
    .filter(({ role, host }) => role === 'worker' && !others.some(({ name }) => name === host))
    .map(
      (node) =>
        whyUnusable(view, node.host) ??
        [...ownershipOf(view, node.host), ...foreignNode(view, node), ...kubeletNotMounted(view, node.host)][0],
    );
  const running = leaving.filter(({ role }) => role === 'worker').flatMap((one) => stillRunning(view, one));
  // The old machine of a replaced worker may still run, whatever is wrong with the new one. That reason must prevail, because it protects the old Node.
  return new Map([...listed, ...running].flatMap((found) => (found?.host === undefined ? [] : [[found.host, found]])));
});

/**
 * Returns the workers that the command neither locks nor changes, each with the reason. `reboot` does not skip a worker that has not come back from its reboot,
 * because the next worker would probably not come back either.
 */
export function leftOutWorkers(view: View, intent: Intent): ReadonlyMap<HostId, Finding> {
  if (NEEDS_ALL.has(intent.kind)) return new Map();
  const all = troubledWorkers(view);
  // An adoption proves that cluster.yaml describes each machine that answers.
  if (intent.kind === 'adopt') return new Map([...all].filter(([, { code }]) => code.startsWith('host.')));
  if (intent.kind === 'apply') return new Map([...withoutRuntime(view, intent.rebuild), ...all]);
  if (intent.kind !== 'reboot') return all;
  return new Map([...all].filter(([host]) => !isInReboot(view, host) || intent.held?.includes(host) === true));
}

/** Returns the workers that are down with a containerd that cannot even list its images. No step but a rebuild can be planned for them. */
function withoutRuntime(view: View, rebuild?: readonly HostId[]): readonly (readonly [HostId, Finding])[] {
  return view.desired.nodes.flatMap(({ host, name, role }) => {
    const images = view.facts.hosts.get(host)?.images;
    if (role !== 'worker' || images?.is !== 'unknown' || liveNodeNamed(view, name)?.ready !== false) return [];
    if (rebuild?.includes(host) === true || rebuildPhase(view, host) !== null) return [];
    const advice = advise`${run('apply', '--rebuild', host)}.`;
    const message = `containerd on ${host} does not work: ${images.because}`;
    return [[host, finding('host.command-failed', 'error', message, { host, ...advice })] as const];
  });
}

/** Returns those of {@link leftOutWorkers} that the command would otherwise work on. */
export function unreachableWorkers(view: View, intent: Intent): readonly HostId[] {
  return LEAVES_OUT.has(intent.kind) ? [...leftOutWorkers(view, intent).keys()] : [];
}

/** Returns the view for which a plan is made. It does not include the workers that the plan skips. */
export function plannedView(all: View, intent: Intent): View {
  const reasons = LEAVES_OUT.has(intent.kind) ? leftOutWorkers(all, intent) : new Map<HostId, Finding>();
  const reached = without(all, new Map([...reasons].map(([host, why]) => [host, warningOf(all, host, why, intent)])));
  return without(reached, new Map(postponedWorkers(reached, intent).map((on) => [on, postponedFinding(reached, on)])));
}

/** Returns a fresh view without the workers that an earlier one lacks. */
export function asPlanned(view: View, planned: View): View {
  return without(view, new Map(planned.desired.away.map(({ id, why }) => [id, why])));
}

/** Returns the view without the machines in `away`, so that nothing is planned for them. */
export function withoutUnreachable(view: View, away: readonly HostId[]): View {
  return without(view, new Map(away.map((host) => [host, undefined])));
}

function without(view: View, away: ReadonlyMap<HostId, Finding | undefined>): View {
  if (away.size === 0) return view;
  const { desired } = view;
  // The Node of a replaced machine is removed even if its successor is left out, unless the old machine still runs.
  const leaving = desired.leaving.filter(({ host }) => away.get(host)?.code !== 'leave.not-dead');
  const unlisted = desired.leaving.filter((one) => !leaving.includes(one) && !one.replaced);
  const gone = [
    ...desired.machines.filter(({ id }) => away.has(id)),
    ...unlisted.map(({ host, address, role }) => ({ id: host, address, role })),
  ];
  return {
    ...view,
    desired: {
      ...desired,
      away: [...desired.away, ...gone.map(({ id, address, role }) => ({ id, address, role, why: away.get(id) }))],
      machines: desired.machines.filter(({ id }) => !away.has(id)),
      nodes: desired.nodes.filter(({ host }) => !away.has(host)),
      leaving,
    },
  };
}

/** Returns the warning about a worker that the plan skips. The warning appears in the plan, and again at the end of the run. */
function warningOf(view: View, host: HostId, why: Finding, { kind }: Intent): Finding {
  const again = kind === 'apply' || kind === 'revoke' ? run('apply') : runAgain;
  const advice =
    why.code === 'host.unreachable' ? advise`${why} ${bringBack(host)}, and ${again}.${ifGone(view, host)}` : why;
  return { ...why, severity: 'warning', ...advise`${advice}${kind === 'apply' ? keptVirtualIps(view) : ''}` };
}

/** Returns a sentence about the old virtual IPs, which `apply` removes only when it reaches all workers. */
function keptVirtualIps(view: View): string {
  if (isRelocating(view) || !balancerShrinks(view)) return '';
  return formerAddresses(view)
    .map((ip) => ` The old virtual IP ${ip} stays until all workers use the new endpoint.`)
    .join('');
}
