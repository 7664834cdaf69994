import { mustGoOn } from '../../checks/upgrade/health.ts';
import { goDurationSeconds } from '../../config/fields/duration.ts';
import { patienceOf } from '../../config/patience.ts';
import { staticPodComponents } from '../../desired/components.ts';
import { paths } from '../../desired/paths.ts';
import { KUBELET } from '../../desired/units.ts';
import type { View } from '../../facts/types.ts';
import type { ErrorCode } from '../../model/codes.ts';
import type { HostId } from '../../model/ids.ts';
import { isOfUpgrade } from '../../plan/follow-up.ts';
import type { Plan, PlanResult } from '../../plan/types.ts';
import type { Clock } from '../../ports/clock.ts';
import { waitFor } from '../../ports/wait.ts';
import { unhealthyInstances } from '../../state/control-plane/component-health.ts';
import { memberHealth } from '../../state/etcd/member-health.ts';
import { presentMembers } from '../../state/etcd/new-member.ts';
import { isInReboot } from '../../state/nodes/reboot.ts';
import { versionChangeOf } from '../../state/software/upgrade.ts';
import { workersChangeOf } from '../../state/software/workers-behind.ts';

/** The codes of plan refusals that disappear by themselves once a restarting etcd member works again. */
const PASSING: ReadonlySet<ErrorCode> = new Set([
  'safety.quorum',
  'safety.others-unhealthy',
  'safety.others-down',
  'kube.unreachable',
]);
/** The refusal codes that a machine causes while it boots after `keelson reboot`. */
const BOOTING: ReadonlySet<ErrorCode> = new Set(['host.unreachable', 'host.timeout', 'host.auth', 'host.shell']);
/** The longest wait from a machine's boot until its etcd and API server are ready. A longer start means that something is broken. */
const API_SERVER_MS = 120_000;
/** How long a component needs to start after its manifest was written, on a cluster whose other components already run. */
const COMPONENT_MS = 60_000;
/**
 * How long to wait for an etcd member that runs but is unhealthy. After this time the member is considered broken. The value equals `RULES_GRACE_MS`, the time
 * that the engine waits for a step's safety rules to pass.
 */
const RUNS_GRACE_MS = 30_000;
/** The node controller needs 50 s to notice that a machine is gone. */
const MISSED_MS = 90_000;
const POLL = { from: 500, to: 2000 };

export interface Patience {
  clock: Clock;
  note: (text: string) => void;
  signal: AbortSignal;
  /** The machines that may have just been recreated. */
  rebuild?: readonly HostId[] | undefined;
}

/**
 * Makes a plan, and retries while it would be refused only because something is restarting. So the same command succeeds right after an interruption. The wait
 * for an etcd member (restarted by a killed run or by its kubelet) is limited by `timeouts.memberHealthy`. The wait for a machine that keelson has rebooted is
 * limited by `timeouts.hostReturn`.
 */
export async function planWithMembersBack<M extends { result: PlanResult; view: View }>(
  make: () => Promise<M>,
  { clock, note, signal, rebuild = [] }: Patience,
): Promise<M> {
  const awaited = (made: M, tookMs: number) =>
    (tookMs < MISSED_MS ? notMissed(made.result, rebuild) : null) ?? comingBack(made, tookMs);
  const first = await make();
  if (awaited(first, 0) === null) return first;
  const { hostReturn, memberHealthy } = first.view.desired.config.spec.timeouts;
  const begin = clock.monotonicMs();
  let made = first;
  await waitFor<null>({
    until: async () => {
      const tookMs = clock.monotonicMs() - begin;
      if (tookMs > 0) made = await make();
      const state = awaited(made, tookMs / patienceOf(made.view.desired.config).starts);
      return state === null ? { is: 'met', value: null } : { is: 'waiting', state };
    },
    everyMs: POLL,
    deadlineMs: goDurationSeconds(isBooting(first) ? hostReturn : memberHealthy) * 1000,
    clock,
    signal,
    onState: (state) => note(`waiting for what is being restarted: ${state}`),
  });
  return made;
}

function notMissed(result: PlanResult, recreated: readonly HostId[]): string | null {
  const found = [...(result.ok ? [] : result.refusals), ...result.warnings];
  const host = recreated.find((one) => found.some(({ code, host }) => code === 'leave.not-dead' && host === one));
  return host === undefined ? null : `the cluster has not noticed yet that the old ${host} is gone`;
}

/**
 * Describes what keelson should wait for before it plans again. Returns null if the plan is usable, or if waiting would not help. `tookMs` is the time so far,
 * scaled to an ordinary machine.
 */
function comingBack({ result, view }: { result: PlanResult; view: View }, tookMs: number): string | null {
  if (isBooting({ result, view })) return 'a machine boots';
  if (result.ok) return tookMs < COMPONENT_MS && beginsUpgrade(result.plan, view) ? stillStarting(view) : null;
  if (!result.refusals.every((r) => PASSING.has(r.code))) return null;
  const ill = view.desired.members.flatMap(({ host }) => {
    const why = memberHealth(view, host);
    return why === null ? [] : [{ host, why, state: stateOf(view, host) }];
  });
  const starting = ill.filter((m) => m.state === 'starting');
  const waitedFor = starting.length > 0 || tookMs < RUNS_GRACE_MS ? ill.filter((m) => m.state !== 'down') : starting;
  if (waitedFor.length === 0) {
    if (result.refusals.some(({ code }) => code === 'safety.others-down'))
      return tookMs < COMPONENT_MS ? componentsStarting(view) : null;
    return tookMs < API_SERVER_MS ? apiServerStarting({ result, view }) : null;
  }
  return waitedFor
    .map(({ host, why, state }) =>
      state === 'starting' ? `the kubelet on ${host} is starting etcd` : `${host}: ${why}`,
    )
    .join('; ');
}

/** Whether the checks before an upgrade will refuse this plan if the control plane is unhealthy. */
function beginsUpgrade({ steps }: Plan, view: View): boolean {
  const change = steps.some(isOfUpgrade) ? (versionChangeOf(view) ?? workersChangeOf(view)) : null;
  return change !== null && !mustGoOn(view, change);
}

/** Describes the etcd members and control plane components that do not work yet. Returns null if all work, or if one of them cannot start by itself. */
export function stillStarting(view: View): string | null {
  const ill = [
    ...presentMembers(view).map(({ host }) => ({ name: 'etcd', host, why: memberHealth(view, host) })),
    ...staticPodComponents.flatMap((name) => unhealthyInstances(view, name).map((one) => ({ name, ...one }))),
  ].filter(({ why }) => why !== null);
  const willStart = ill.every(({ name, host }) =>
    name === 'etcd' ? stateOf(view, host) !== 'down' : kubeletStarts(view, host, name),
  );
  return ill.length > 0 && willStart ? ill.map(({ name, host, why }) => `${name} of ${host}: ${why}`).join('; ') : null;
}

/** Whether the machine's kubelet runs, and has the manifest of this static pod. */
function kubeletStarts(view: View, on: HostId, pod: string): boolean {
  const facts = view.facts.hosts.get(on);
  const kubelet = facts?.units.is === 'known' && facts.units.value.get(KUBELET)?.active === 'active';
  return kubelet && facts.node.is === 'known' && facts.node.value?.manifests.has(pod) === true;
}

/** Whether the plan was refused only because machines are unreachable while keelson reboots them. */
function isBooting({ result, view }: { result: PlanResult; view: View }): boolean {
  if (result.ok) return false;
  const away = result.refusals.filter(
    ({ code, host }) => BOOTING.has(code) && host !== undefined && isInReboot(view, host),
  );
  return away.length > 0 && result.refusals.every((found) => away.includes(found) || PASSING.has(found.code));
}

/**
 * Names the API servers that are starting, if the plan was refused because no API server is reachable. An API server counts as starting when its kubelet runs
 * and its manifest exists. Returns null if none is starting.
 */
function apiServerStarting({ result, view }: { result: PlanResult; view: View }): string | null {
  if (result.ok || !result.refusals.some(({ code }) => code === 'kube.unreachable')) return null;
  const starting = view.desired.nodes.filter(({ host }) => kubeletStarts(view, host, 'kube-apiserver'));
  const names = starting.map(({ name }) => name);
  return names.length === 0 ? null : `the API server of ${names.join(', ')} is not ready`;
}

/**
 * Describes the control plane components that do not work yet. They are assumed to be starting, because the plan would have a repair step if one of their
 * files were missing.
 */
function componentsStarting(view: View): string {
  return staticPodComponents
    .flatMap((component) =>
      unhealthyInstances(view, component).map(({ host, why }) => `${component} of ${host}: ${why}`),
    )
    .join('; ');
}

/** Returns the state of etcd on a machine. `starting` means that etcd does not run yet, but the kubelet has everything that it needs to start etcd. */
function stateOf(view: View, on: HostId): 'starting' | 'running' | 'down' {
  const facts = view.facts.hosts.get(on);
  if (facts?.etcdProcess.is !== 'known') return 'down';
  if (facts.etcdProcess.value.is === 'running') return 'running';
  const kubelet = facts.units.is === 'known' && facts.units.value.get(KUBELET)?.active === 'active';
  const manifest = facts.files.is === 'known' && facts.files.value.text.has(paths.manifest);
  const data = facts.etcdData.is === 'known' && facts.etcdData.value.is === 'data';
  return kubelet && manifest && data ? 'starting' : 'down';
}
