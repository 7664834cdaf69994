import type { RunSignals } from '../engine/types.ts';
import { KeelsonError } from '../model/errors.ts';
import { type HostId, hostId } from '../model/ids.ts';
import { word } from '../model/shell-word.ts';
import { checkApproved, withoutWaiting } from '../plan/approved.ts';
import type { Plan, PlannedStep } from '../plan/types.ts';
import { rebuildCleared, rebuildLeft } from '../steps/rebuild/node-cleared.ts';
import { traitsOf } from '../steps/registry.ts';
import { releaseDeadLock } from './lock.ts';
import { isChosen, type MachineChoice } from './machines/machine-choice.ts';
import type { PlanReport } from './reports/plan-report.ts';
import type { RunReport } from './reports/run-report.ts';
import { withRevocation } from './revocation.ts';
import {
  type Command,
  type Previewing,
  previewCommand,
  refuseLeftOut,
  runCommand,
  UNINTERRUPTED,
} from './run/command.ts';
import { agreement, type Named, type Questions } from './run/consents.ts';
import { planOf } from './run/run.ts';
import type { Tells } from './run/run-and-report.ts';
import type { LastControlPlane, MaxGap, Planned, Target, Wanted } from './target.ts';

/** Callbacks for the confirmations that `apply` needs. The answers may come from a person, a flag or a program. */
export interface Asks extends Questions {
  /** Asks, during an upgrade, whether the last control plane may get the newer minor version. Without this callback, the upgrade continues without asking. */
  lastControlPlane?: LastControlPlane;
}

/** `only` and `except` limit which nodes are upgraded. They do not limit other kinds of change, which are applied to all machines. */
export interface ApplyRequest extends Asks, Named, Tells, MachineChoice {
  /** A plan that was approved earlier. Only its steps run. */
  approved?: Plan;
  restartFounding?: boolean;
  /** The nodes to clear and to join again, one at a time. */
  rebuild?: readonly string[];
  /** Whether to leave out the backup that apply makes before an upgrade of Kubernetes or etcd. */
  skipBackup?: boolean;
  /** The longest time that a test write to the cluster may take. If a write takes longer, the run stops before its next step. */
  maxGap?: MaxGap;
  signals?: RunSignals;
}

/**
 * Makes the cluster match its configuration: plans, asks for confirmation, and runs the plan, and repeats this while more is needed. Returns the report of the
 * last run; null when a plan was not confirmed. Rejects if a part of the cluster still does not match the configuration afterwards.
 */
export function apply(target: Target, request: ApplyRequest): Promise<RunReport | null> {
  const { approved, note, remove = [], signals = UNINTERRUPTED } = request;
  // A saved plan allows only its own steps, so no other plan follows it.
  const more = ({ later }: Plan): boolean => later !== undefined && approved === undefined;
  return withRevocation(target, { ...request, signals }, (watched) => {
    let [isAnnounced, rebuild] = [false, request.rebuild ?? []];
    let rebuilt: { on: HostId; isBack: boolean } | undefined;
    const agree = agreement(['apply', ...rebuild.flatMap((name) => ['--rebuild', name])], request, target.hostsFile);
    const command: Command = {
      name: 'apply',
      plan: async (asked) =>
        asRequested(await watched.plan(applying({ ...request, rebuild }), { ...asked, remove }), request),
      isFixed: approved !== undefined,
      needsAll: true,
      next: 'status',
      idle: async ({ locked, report }) => {
        // A plan without steps is not shown, and neither are its warnings.
        const skipped = report.result.warnings.find(({ code }) => code === 'pki.just-issued');
        if (isAnnounced) note?.('The new plan has no steps.');
        else if (skipped !== undefined) note?.(`Nothing is renewed: ${skipped.message}. ${skipped.action}`);
        await releaseDeadLock(locked, (await target.operator('apply')).isDead, signals.cancel);
      },
      agree: async (report) => {
        // The plan that has cleared a node has announced the steps that bring it back.
        if (!bringsBack(planOf(report.result), rebuilt)) return agree(report);
        request.plan?.(report);
        return true;
      },
      more,
      ran: ({ report, beforeNext }) => {
        const { steps, later } = planOf(report.result);
        const cleared = steps.find(({ kind }) => kind === rebuildLeft.kind || kind === rebuildCleared.kind)?.on;
        rebuilt = cleared === undefined ? rebuilt && { ...rebuilt, isBack: true } : { on: cleared, isBack: false };
        rebuild = rebuild.filter((name) => name === cleared || later?.hosts.some((host) => host === name));
        isAnnounced = beforeNext !== undefined && more(planOf(report.result));
        if (isAnnounced) note?.(`\n${beforeNext}`);
      },
    };
    return runCommand(target, command, request);
  });
}

/** Whether the plan only continues the rebuild of this node. A node that is back has its last steps without a question only if they are safe. */
function bringsBack({ steps }: Plan, node: { on: HostId; isBack: boolean } | undefined): boolean {
  if (node === undefined) return false;
  const isCovered = ({ on, risk }: PlannedStep): boolean =>
    on === node.on && (risk === 'safe' || (risk === 'disruptive' && !node.isBack));
  return steps.every((step) => isCovered(step) || traitsOf(step).onlyWaits === true);
}

export interface PreviewRequest
  extends Pick<ApplyRequest, 'restartFounding' | 'rebuild' | 'only' | 'except'>,
    Previewing {}

/** Returns the plan that `apply` would run, without changing anything. `unfit` lists the findings that would make `apply` refuse this plan. */
export async function preview(target: Target, request: PreviewRequest = {}): Promise<PlanReport> {
  const report = await previewCommand(target, applying(request), request);
  // The refusal `adopt.unfinished` is left out, because users are asked to read the plan before they finish an adoption. The plan shows a warning instead.
  return { ...report, unfit: report.unfit.filter(({ code }) => code !== 'adopt.unfinished') };
}

/** Converts the flags of `apply` into the request for the planner. For a saved plan, the flags with which that plan was made are used. */
function applying({
  approved,
  restartFounding,
  only = [],
  except = [],
  remove = [],
  rebuild = [],
}: Pick<ApplyRequest, 'approved' | 'restartFounding' | 'rebuild' | 'only' | 'except' | 'remove'>): Wanted {
  const saved = approved?.intent.kind === 'apply' ? approved.intent : undefined;
  const choice = { only, except };
  if (saved !== undefined && isChosen(choice))
    throw new KeelsonError('usage', '--only and --except cannot be used with a saved plan', {
      action: 'Leave out --only and --except here, and give them to keelson plan --out.',
    });
  if (saved !== undefined && rebuild.length + (saved.rebuild?.length ?? 0) > 0)
    throw new KeelsonError('usage', 'a rebuild takes several plans, so it cannot run from a saved one', {
      action: 'Run keelson apply --rebuild NAME without the file.',
    });
  const named = remove.filter((name) => name.includes('/'));
  const objects = saved === undefined ? named : (saved.remove ?? []);
  const late = named.find((name) => !objects.includes(name));
  if (late !== undefined)
    throw new KeelsonError('usage', `the saved plan does not delete ${late}`, {
      action: `Give --remove ${word(late)} to keelson plan --out.`,
    });
  return {
    kind: 'apply',
    ...(objects.length === 0 ? {} : { remove: objects }),
    ...(restartFounding === true || saved?.restartFounding === true ? { restartFounding: true } : {}),
    ...(rebuild.length === 0 ? {} : { rebuild: [...new Set(rebuild)].map(hostId) }),
    ...(isChosen(choice) ? { choice } : {}),
    ...(saved?.held === undefined ? {} : { held: saved.held }),
  };
}

/** Gives a fresh plan the limits of the request. Throws if it has steps that are not in the approved plan. */
function asRequested(planned: Planned, { approved, maxGap, lastControlPlane }: ApplyRequest): Planned {
  const run: Planned['run'] = (plan) => planned.run(approved ?? plan, maxGap, lastControlPlane);
  const { report } = planned;
  if (approved === undefined || !report.result.ok) return { ...planned, run };
  // The digest of the configuration also differs if a file cannot be read. That cause says more than `plan.stale`.
  if (approved.basis.config !== report.result.plan.basis.config)
    refuseLeftOut(report.result.warnings.filter(({ waiting, host }) => waiting !== undefined && host === undefined));
  const plan = withoutWaiting(report.result.plan, approved);
  // The run repeats this check under the lock. Checking here as well avoids asking the user about a plan that cannot run.
  checkApproved(plan, approved);
  return { ...planned, run, report: { ...report, result: { ...report.result, plan } } };
}
