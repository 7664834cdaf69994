import { trialChecks, upgradeFindings } from '../../checks/upgrade/index.ts';
import type { Ports } from '../../engine/types.ts';
import type { View } from '../../facts/types.ts';
import { gatherUpgrade } from '../../facts/upgrade/gather.ts';
import type { ErrorCode } from '../../model/codes.ts';
import type { Finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { isSameMinor } from '../../model/version.ts';
import { excludedNodes, nodesNotUpgraded } from '../../plan/excluded-nodes.ts';
import { plannedView, withoutUnreachable } from '../../plan/left-out-workers.ts';
import { plan as planner } from '../../plan/planner.ts';
import { type Policy, standardPolicy } from '../../plan/policy.ts';
import type { Intent, PlanResult } from '../../plan/types.ts';
import { isBroken } from '../../state/control-plane/component-health.ts';
import { configuredEtcd, replayObstacle } from '../../state/etcd/etcd-change.ts';
import { needsDrain, type VersionChange, versionChangeOf, versionsOfServers } from '../../state/software/upgrade.ts';
import { imageSettings } from '../../state/software/upgrade-images.ts';
import { workersChangeOf } from '../../state/software/workers-behind.ts';
import type { MadePlan } from '../run/run.ts';
import { stepsNeeding } from '../safeguards.ts';
import { lostWhileDrained } from './drain-findings.ts';

type Asked = Pick<Ports, 'machines' | 'kube' | 'clock'>;

const OF_DRAINS: ReadonlySet<ErrorCode> = new Set(['drain.alone', 'drain.budget', 'drain.no-node', 'upgrade.webhook']);

/** The plan that `apply` runs, and the findings of the checks before an upgrade. A finding that is an error makes `apply` refuse the plan. */
export interface CheckedPlan {
  result: PlanResult;
  found: readonly Finding[];
  /** The findings about machines that `prepare` leaves out. */
  skipped?: readonly Finding[];
}

/**
 * Runs the checks before a Kubernetes upgrade. While no control plane has been upgraded yet, any error makes `apply` refuse the plan.
 * Later in the upgrade, an error may block only some nodes. The returned plan then skips those nodes, and does the remaining work. Once only the blocked nodes
 * are left to upgrade, `apply` refuses the plan.
 */
export async function checkUpgrade(
  made: MadePlan,
  intent: Intent,
  ports: Asked,
  signal: AbortSignal,
  policy: Policy = standardPolicy,
): Promise<CheckedPlan> {
  const { result, view } = made;
  if (intent.kind === 'prepare') return checkPreparation(made, ports, signal, policy);
  if (stepsNeeding('trial', made).length > 0) return { result, found: await checkTrial(made, intent, ports, signal) };
  const found = isUpgradeMeant(made, intent) ? await runChecks(made, intent, ports, signal) : [];
  const blocked = blockedBy(errorsIn(found), view);
  if (!result.ok || blocked === null || intent.kind !== 'apply') return { result, found };
  const { basis } = result.plan;
  const unchecked = plannedView(view, intent).desired.away.map(({ id }) => id);
  const held = [...new Set([...excludedNodes(view, intent), ...blocked, ...unchecked])];
  const rest = planner(view, { ...intent, held }, policy, basis.config, basis.at).result;
  if (!rest.ok || rest.plan.steps.length === 0) return { result, found };
  const later = { when: 'the rest is done, to check the upgrade again', hosts: blocked };
  return {
    result: { ...result, plan: { ...rest.plan, later } },
    found: found.map(asWarning),
  };
}

/**
 * Runs the checks before an upgrade for `prepare`. Their errors become warnings, because the user can fix them before the upgrade. A machine without disk space
 * for the new files is left out. The plan is refused once only such machines are left.
 */
async function checkPreparation(
  made: MadePlan,
  ports: Asked,
  signal: AbortSignal,
  policy: Policy,
): Promise<CheckedPlan> {
  const { result, view } = made;
  if (!result.ok) return { result, found: [] };
  const { steps, basis } = result.plan;
  const later = await runChecks(made, { kind: 'apply' }, ports, signal);
  const full = errorsIn(later).filter(
    ({ code, host }) => code === 'check.disk-space' && steps.some(({ on }) => on === host),
  );
  const others = later.filter((one) => !full.includes(one)).map(asWarning);
  if (full.length === 0) return { result, found: others };
  const held = [...new Set(full.flatMap(({ host }) => host ?? []))];
  const rest = planner(view, { kind: 'prepare', held }, policy, basis.config, basis.at).result;
  if (!rest.ok || rest.plan.steps.length === 0) return { result, found: [...full, ...others] };
  const skipped = full.map((one) => ({
    ...asWarning(one),
    message: `keelson prepare skips ${one.host}: ${one.message}`,
    action: `${one.action} Then run keelson prepare again.`,
  }));
  return { result: rest, found: [...skipped, ...others], skipped };
}

/** Runs the checks before a trial. The plan may also upgrade workers that are behind, which have their own checks. */
async function checkTrial(made: MadePlan, intent: Intent, ports: Asked, signal: AbortSignal): Promise<Finding[]> {
  const view = plannedView(made.view, intent);
  const change = view.desired.trial;
  if (change === undefined) return [];
  const hosts = new Map([...ports.machines].map(([id, machine]) => [id, machine.read]));
  const facts = await gatherUpgrade(view, { ...ports, hosts }, { drains: false, apis: true }, signal);
  return [
    ...upgradeFindings({ view, change, facts, now: ports.clock.now().getTime() }, trialChecks),
    ...(isUpgradeMeant(made, intent) ? await runChecks(made, intent, ports, signal) : []),
  ];
}

export function asWarning(found: Finding): Finding {
  return found.severity === 'error' ? { ...found, severity: 'warning' } : found;
}

/** Whether the plan upgrades something. A refused plan of `apply` counts too, unless the new version itself was refused. */
function isUpgradeMeant({ result, view }: MadePlan, { kind }: Intent): boolean {
  return result.ok
    ? stepsNeeding('upgrade', { result, view }).length > 0
    : kind === 'apply' && !result.refusals.some(({ code }) => code === 'change.kubernetes-version');
}

/** Runs the upgrade checks. Queries no worker that the plan does not upgrade. */
async function runChecks(
  { result, view: all }: MadePlan,
  intent: Intent,
  ports: Asked,
  signal: AbortSignal,
): Promise<Finding[]> {
  const staying = nodesNotUpgraded(all, intent);
  const workers = staying.filter((on) => !all.desired.controlPlanes.has(on));
  const view = withoutUnreachable(plannedView(all, intent), workers);
  const change = versionChangeOf(view) ?? workersChangeOf(view);
  if (change === null) return [];
  const hosts = new Map([...ports.machines].map(([id, machine]) => [id, machine.read]));
  const drains = view.desired.nodes.some(({ host }) => needsDrain(view, host, change.to));
  const members = view.desired.members.map(({ host }) => host);
  const logs = members.filter((on) => replayObstacle(view, on, configuredEtcd(view)) !== null);
  const changed = {
    drains,
    logs,
    imageSettings: imageSettings(view, change.to),
    apis: versionChangeOf(view) !== null && !isSameMinor(change.from, change.to),
  };
  const facts = await gatherUpgrade(view, { hosts, kube: ports.kube, clock: ports.clock }, changed, signal);
  // If the plan already has a refusal for a machine, that machine is not also reported as unhealthy.
  const refused = result.ok ? [] : result.refusals.map(({ host }) => host);
  const found = upgradeFindings({ view, change, facts, now: ports.clock.now().getTime() }).filter(({ code, host }) => {
    if (host === undefined) return true;
    return code === 'upgrade.unhealthy' ? !refused.includes(host) : !(OF_DRAINS.has(code) && staying.includes(host));
  });
  return [...(versionChangeOf(all) === null ? lostWhileDrained(all, intent) : []), ...found];
}

/** Returns the nodes whose upgrade these errors block; null if there is no error, or if the errors block the whole upgrade. */
function blockedBy(errors: readonly Finding[], view: View): readonly HostId[] | null {
  if (errors.length === 0) return null;
  const change = versionChangeOf(view);
  if (change !== null && !hasChangedServer(view, change)) return null;
  const { nodes, controlPlanes, config } = view.desired;
  const workers = nodes.filter(({ role }) => role === 'worker').map(({ host }) => host);
  const drained = nodes.map(({ host }) => host).filter((on) => needsDrain(view, on, config.spec.kubernetesVersion));
  const blocked = new Set<HostId>();
  for (const { code, host } of errors) {
    if (host !== undefined && (OF_DRAINS.has(code) || workers.includes(host))) blocked.add(host);
    else if (OF_DRAINS.has(code) || change === null)
      for (const on of change === null ? workers : drained) blocked.add(on);
    else return null;
  }
  // A broken control plane never counts as blocked, because only finishing its upgrade can repair it.
  return [...blocked].filter((on) => !controlPlanes.has(on) || !isBroken(view, on));
}

function hasChangedServer(view: View, { from }: VersionChange): boolean {
  return versionsOfServers(view).some((version) => version !== from);
}

/** Returns the findings that block the upgrade. */
export function errorsIn(found: readonly Finding[]): readonly Finding[] {
  return found.filter(({ severity }) => severity === 'error');
}

/**
 * Adds the findings of the upgrade checks to a plan result. Warnings are always added. Errors are added only if the plan is already refused. Otherwise `apply`
 * reports them later, when it calls the plan's `unfit` function before the run.
 */
export function withFindings(result: PlanResult, found: readonly Finding[]): PlanResult {
  const errors = errorsIn(found);
  const warnings = [...result.warnings, ...found.filter((one) => !errors.includes(one))];
  return result.ok ? { ...result, warnings } : { ...result, refusals: [...result.refusals, ...errors], warnings };
}
