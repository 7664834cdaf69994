import { sortFindings } from '../checks/finding.ts';
import { preflightFindings } from '../checks/preflight/index.ts';
import { sanitizedLine } from '../checks/text.ts';
import type { Ports } from '../engine/types.ts';
import { gatherPreflight } from '../facts/preflight/gather.ts';
import type { Fact, View } from '../facts/types.ts';
import { type Finding, finding, holdsSteps } from '../model/finding.ts';
import type { HostId } from '../model/ids.ts';
import { plannedView } from '../plan/left-out-workers.ts';
import type { ImageTrial } from '../ports/commands/software/image-trial.ts';
import type { PackageTrial } from '../ports/commands/software/package-trial.ts';
import { factIfKnown } from '../state/fact.ts';
import { whyUnusable } from '../state/nodes/unusable-machine.ts';
import { imagePulls, proxyOfTrial } from '../state/software/image-pulls.ts';
import { packages, trialOf } from '../steps/machine/packages.ts';
import { checkSteps } from './findings/before-run.ts';
import type { Context } from './open/context.ts';
import { type Dial, tryForward } from './open/forwarding.ts';
import type { CheckedHost, CheckReport } from './report-types.ts';
import { type MadePlan, makePlan, type Subject } from './run/run.ts';
import { isUntouched, stepsNeeding } from './safeguards.ts';

export interface CheckOptions {
  /** A plan that was already made, with its facts. If absent, the check reads all machines and makes a plan itself. */
  made?: MadePlan;
  /** Leaves out the test of disk speed, which takes seconds and can only give a warning. */
  quick?: boolean;
  /** Opens connections through sshd, to test whether sshd allows forwarding. Without this function, forwarding is not tested. */
  dial?: Dial;
}

/** Checks the whole cluster, using the SSH connections of `context`. */
export function runCheck(context: Context, signal: AbortSignal): Promise<CheckReport> {
  return checkCluster(context.subject, context.ports, signal, { dial: dialOf(context) });
}

/**
 * Returns the preflight errors that prevent machines from bootstrapping or joining a cluster. Machines that keelson has already begun to set up are skipped,
 * because the steps report their problems. The machines are read only if the plan has steps.
 */
export async function unfitFindings(
  { subject, ports, machines }: Pick<Context, 'subject' | 'ports' | 'machines'>,
  made: MadePlan,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  const { result, view } = made;
  if (!result.ok || result.plan.steps.length === 0) return [];
  const founding = view.desired.cluster.phase === 'new';
  const [{ intent }, steps] = [result.plan, stepsNeeding('preflight', made)];
  // One `apply` may run several plans in a row. So a machine without a step in this plan may still join in a later one, and is checked too. Other commands
  // leave such a machine alone.
  const isMeant = (host: HostId): boolean => intent.kind === 'apply' || steps.some(({ on }) => on === host);
  const { nodes } = plannedView(view, intent).desired;
  const joining = nodes.map(({ host }) => host).filter((host) => isUntouched(view, host) && isMeant(host));
  if (!founding && joining.length === 0) return [];
  const report = await checkCluster(subject, ports, signal, { made, quick: true, dial: dialOf({ machines }) });
  const found = blockingFindings(report).filter(
    (one) => !holdsSteps(one) && (one.code !== 'backup.program' || isFirstApply(made)),
  );
  return founding
    ? found
    : found.filter(({ code, host }) => (host === undefined ? code === 'check.unknown' : joining.includes(host)));
}

/** Only a first `apply` is refused for what backups lack. A restore, or the replacement of a machine, must not wait for that. */
function isFirstApply({ view, result }: Pick<MadePlan, 'view' | 'result'>): boolean {
  const { phase, seed } = view.desired.cluster;
  return phase === 'new' && seed === null && result.ok && result.plan.intent.kind === 'apply';
}

function dialOf({ machines }: Pick<Context, 'machines'>): Dial {
  return (host, address, port, limit) => machines.get(host).dial(address, port, limit);
}

/**
 * Runs the preflight checks on all machines. An unreachable machine is reported as a finding. The checks leave no changes behind. They only listen briefly on
 * the ports that the cluster will use, and write to temporary files.
 */
export async function checkCluster(
  subject: Subject,
  ports: Ports,
  signal: AbortSignal,
  options: CheckOptions = {},
): Promise<CheckReport> {
  const { view, result } = options.made ?? (await makePlan(subject, ports, { kind: 'apply' }, signal));
  const preflight = await gatherPreflight(
    view,
    {
      hosts: new Map([...ports.machines].map(([id, machine]) => [id, machine.read])),
      clock: ports.clock,
      forwarding: (host, limit) => tryForward(view, host, options.dial ?? null, limit),
      quick: options.quick ?? false,
      trials: trialsOf({ view, result }, options.made === undefined || isFirstApply(options.made)),
      // A run does not ask: its pulls report the same, and a registry that is down for a moment must not refuse it.
      ...(options.made === undefined ? { pulls: pullsOf(view) } : {}),
    },
    signal,
  );
  const hosts = view.desired.machines.map((m) => m.id);
  const lost = hosts.flatMap((id) => unreached(view, id));
  const own = preflightFindings({ view, preflight });
  const planned = [
    ...(result.ok ? [] : result.refusals),
    ...result.warnings.map((found): Finding => (holdsSteps(found) ? { ...found, severity: 'error' } : found)),
  ];
  const others = planned.filter((found) => !explained(found, lost) && !isReported(found, own));
  // A caller that passes its own plan has already checked its steps.
  const ofSteps =
    options.made === undefined ? (await checkSteps({ view, result }, { kind: 'apply' }, ports, signal)).found : [];
  const besides = ofSteps.filter(({ code, host }) => !own.some((one) => one.code === code && one.host === host));
  const findings = sortFindings([...lost, ...others, ...besides, ...own], hosts);
  return {
    cluster: view.desired.cluster.name,
    at: ports.clock.now().toISOString(),
    ready: blockingFindings({ findings }).length === 0,
    hosts: view.desired.machines.map(({ id, address }) => checkedHost(view, id, address)),
    findings,
  };
}

/** Returns the installation that the plan has for each machine. A refused plan counts too, so that one check shows all problems. */
function trialsOf(
  { view, result }: Pick<MadePlan, 'view' | 'result'>,
  withBackups: boolean,
): ReadonlyMap<HostId, PackageTrial> {
  const steps = result.ok ? result.plan.steps : (result.wanted ?? []);
  return new Map(
    steps.flatMap(({ kind, on }) => {
      const trial = kind === packages.kind ? trialOf(view, on, withBackups) : null;
      return trial === null ? [] : [[on, trial] as const];
    }),
  );
}

function pullsOf(view: View): ReadonlyMap<HostId, ImageTrial> {
  const { config, machines } = view.desired;
  const proxy = proxyOfTrial(config);
  if (proxy === null) return new Map();
  return new Map(
    machines.flatMap(({ id }) => {
      const urls = [...new Set(imagePulls(view, id).flatMap((pull) => pull.urls))];
      const images = factIfKnown(view.facts, id, 'images');
      const isListed = images !== undefined && images !== null;
      return urls.length === 0 ? [] : [[id, { urls, proxy, isListed }] as const];
    }),
  );
}

/** Returns the findings that must be solved before the first apply. */
export function blockingFindings({ findings }: Pick<CheckReport, 'findings'>): Finding[] {
  return findings.filter((found) => found.severity === 'error');
}

/** Returns a finding if the machine is unreachable. It has the SSH adapter's error, such as a refused login, an unknown host key or missing sudo rights. */
export function unreached(view: View, host: HostId): Finding[] {
  const fact: Fact<unknown> | undefined = view.facts.hosts.get(host)?.machine;
  if (fact === undefined || fact.is === 'known') return [];
  const found = whyUnusable(view, host) ?? finding(fact.code ?? 'check.unknown', 'error', fact.because, { host });
  return [{ ...found, message: sanitizedLine(found.message) }];
}

/** Whether a finding is only a consequence of an unreachable machine that `lost` already reports. */
function explained({ code, host }: Finding, lost: readonly Finding[]): boolean {
  return lost.some((found) => found.host === host && (code === 'safety.unknown-fact' || code === found.code));
}

/** Whether a preflight check already reports the same problem as this finding of the plan. The preflight finding is preferred, because it has more details. */
function isReported({ code, host }: Finding, own: readonly Finding[]): boolean {
  const same = code === 'host.disk-full' ? 'check.disk-space' : code;
  return own.some((one) => one.host === host && one.code === same && one.severity === 'error');
}

function checkedHost(view: View, host: HostId, address: string): CheckedHost {
  const machine = factIfKnown(view.facts, host, 'machine');
  if (machine === undefined) return { host, address, reachable: false, about: null };
  const { os, architecture, systemd } = machine;
  const name = os.id === '' ? os.name : `${os.id.charAt(0).toUpperCase()}${os.id.slice(1)} ${os.version}`.trim();
  const about = [name, architecture, systemd === '' ? 'no systemd' : `systemd ${systemd}`]
    .map(sanitizedLine)
    .filter((word) => word !== '');
  return { host, address, reachable: true, about: about.join(', ') };
}
