import { nodesOf } from '../desired/nodes.ts';
import { KeelsonError } from '../model/errors.ts';
import { type Finding, holdsSteps } from '../model/finding.ts';
import { hostId } from '../model/ids.ts';
import { joinWords } from '../model/text.ts';
import { leavesOut } from '../plan/left-out-workers.ts';
import { beingAdopted } from '../plan/refusals/ownership/adoption.ts';
import type { IntentOf } from '../plan/types.ts';
import { workflowOf } from '../plan/workflows/index.ts';
import { NO_HISTORY } from '../ports/history.ts';
import { revokedGrants } from '../state/control-plane/revoked-rights.ts';
import { hasNoLeader } from '../state/etcd/member-health.ts';
import { theftWork } from '../state/history.ts';
import { keysMoved } from '../steps/rotation/keys-moved.ts';
import { unfitFindings } from './check.ts';
import { type OperationDeps, standardDeps } from './deps.ts';
import { checkSteps } from './findings/before-run.ts';
import { findLeftBehind } from './findings/left-behind.ts';
import { findOtherBindings, rightsKept } from './findings/revocation-findings.ts';
import { errorsIn, withFindings } from './findings/upgrade-findings.ts';
import { heldBy, idleChoice } from './machines/machine-choice.ts';
import type { Context } from './open/context.ts';
import { planRelease } from './release/plan.ts';
import { readKeptAccess } from './removals.ts';
import { changesSinceApply } from './reports/field-changes.ts';
import { layoutOf } from './reports/layout.ts';
import { planReport } from './reports/plan-report.ts';
import { planReset, resetLocks, resetPorts, runReset } from './reset.ts';
import { machinesRestorer } from './restore/machines-restorer.ts';
import { leftBy } from './revocation.ts';
import { testsAfterRun } from './run/after-run.ts';
import { planWithMembersBack } from './run/await-members.ts';
import { askingBeforeLast } from './run/last-control-plane.ts';
import { makePlan, runPlan, withoutDead } from './run/run.ts';
import { stepsNeeding } from './safeguards.ts';
import { readStatus } from './status/status.ts';
import type { Planned, PlanRequest, Target, Wanted } from './target.ts';
import { oldFileIn } from './undo/refusal.ts';

/** Wraps an opened cluster of machines as a {@link Target}. An etcd that runs on Kubernetes has the same interface. */
export function machinesTarget(context: Context, deps: OperationDeps = standardDeps): Target {
  const { subject, ports, machines, operator } = context;
  return {
    name: subject.config.metadata.name,
    kind: 'cluster',
    ...('original' in context ? { hostsFile: context.original.hosts.file } : {}),
    machines: ports.machines,
    operator,
    servesOthers: nodesOf(subject.config).length === 0,
    namesCas: subject.files.cas !== undefined,
    rotation: async () => {
      // If the vault cannot be read, the plan reports the error later.
      const vault = await ports.vault.read().catch(() => null);
      if (vault?.is !== 'open') return null;
      const { keyRotation } = vault;
      const running = keyRotation ?? vault.rotation;
      if (running === undefined) return null;
      return {
        ...(keyRotation === undefined ? {} : { keys: [...keyRotation.others.keys()] }),
        ...(running.back === true ? { undo: true } : {}),
        ...(keyRotation?.stolen === true ? { stolen: true } : {}),
      };
    },
    encryption: async () => {
      if (subject.config.spec.encryption === undefined) return null;
      const vault = await ports.vault.read().catch(() => null);
      return vault?.is === 'open' ? (vault.encryption ?? null) : null;
    },
    theft: async (names) => {
      const vault = await ports.vault.read().catch(() => null);
      return vault?.is === 'open' ? theftWork(vault.identity.history ?? NO_HISTORY, vault, names) : null;
    },
    // A failed read must not fail an apply that has succeeded. `status` warns of the same people.
    keptAccess: () => readKeptAccess(ports.vault, subject.config).catch(() => null),
    waitsFor: machines.asked,
    layout: () => layoutOf(subject.config),
    status: async (signal) => ({ kind: 'Status', report: await readStatus(context, signal) }),
    explain: (error, signal) => deps.withKnownReason(context, error, signal),
    readRotation: async (signal) => (await import('./status/rotation-status.ts')).readRotation(context, signal),
    backUp: async (request, signal) => {
      const { createBackup } = await import('./backup/create.ts');
      return createBackup(context, { ...request, configuration: context.text }, signal);
    },
    plan: async (wanted, request) => {
      if (wanted.kind === 'reset') return planToReset(context, deps, wanted, request);
      if (wanted.kind === 'release') return planRelease(context, deps, request);
      return planIntent(context, deps, await intentOf(context, wanted, request.signal), request);
    },
    restorer: async () => machinesRestorer(context, deps, async () => machinesTarget(await context.reopen(), deps)),
    [Symbol.asyncDispose]: () => context[Symbol.asyncDispose](),
  };
}

type PlannedIntent = IntentOf<'adopt' | 'apply' | 'back-up' | 'prepare' | 'reboot' | 'revoke' | 'rotate'>;

/** Converts a request into the planner's intent. `--only` and `--except` become a list of the machines that they exclude. */
async function intentOf(
  context: Context,
  wanted: Exclude<Wanted, { kind: 'reset' | 'release' }>,
  signal: AbortSignal,
): Promise<PlannedIntent> {
  if (wanted.kind !== 'apply' && wanted.kind !== 'reboot') return wanted;
  const { choice, ...rest } = wanted;
  if (rest.kind === 'apply') mustBeNodes(context, rest.rebuild ?? []);
  const intent = rest.kind === 'reboot' ? toReboot(context, rest) : rest;
  const held =
    choice === undefined
      ? []
      : await heldBy(
          choice,
          rest.kind === 'apply' ? 'node' : 'machine',
          context.subject.config,
          context.ports.kube,
          signal,
        );
  return held.length === 0 ? intent : { ...intent, held };
}

async function planIntent(
  context: Context,
  deps: OperationDeps,
  intent: PlannedIntent,
  { signal, onWait, remove = [] }: PlanRequest,
): Promise<Planned> {
  const { ports } = context;
  const subject = { ...context.subject, meant: { ...context.subject.meant, remove } };
  const { policy, probedRun, saveBeforeUpgrade } = deps;
  const { checkUsage } = workflowOf(intent);
  checkUsage?.(subject.config);
  const make = () => makePlan(subject, ports, intent, signal, policy);
  const rebuild = intent.kind === 'apply' ? intent.rebuild : undefined;
  const made =
    onWait === undefined
      ? await make()
      : await planWithMembersBack(make, { clock: ports.clock, note: onWait, signal, rebuild });
  const { view } = made;
  if (made.result.ok) checkUsage?.(subject.config, view);
  const { result, found, skipped = [] } = await checkSteps(made, intent, ports, signal, policy);
  const { held = [] } = 'held' in intent ? intent : {};
  // A machine that the user has excluded is not reported as unreachable.
  const isLeftOut = (found: Finding): boolean =>
    holdsSteps(found) || (leavesOut(found) && !held.some((one) => one === found.host));
  let away: readonly Finding[] = oneOfEach([...skipped, ...result.warnings.filter(isLeftOut)]);
  // An old cluster.yaml says nothing about who should lose permissions.
  const revokes = (intent.kind === 'apply' || intent.kind === 'revoke') && oldFileIn(result) === undefined;
  let kept = revokes ? revokedGrants(view) : [];
  const revocation = {
    left: () => kept,
    plan: (asked: AbortSignal) => planIntent(context, deps, { kind: 'revoke' }, { signal: asked, remove }),
  };
  const before = [
    ...found,
    ...(made.result.ok ? idleChoice(made.result.plan, view) : []),
    ...(kept.length === 0 ? [] : await findOtherBindings(view, ports.kube, signal)),
    ...(kept.length === 0 || result.ok ? [] : [rightsKept(kept)]),
  ];
  const movesOn =
    intent.kind === 'rotate' && intent.undo !== true && result.ok && result.plan.steps[0]?.kind === keysMoved.kind;
  const behind = movesOn ? await findLeftBehind(view, ports.kube, signal) : [];
  const saveFirst = (asked: AbortSignal) =>
    saveBeforeUpgrade(context, view, { configuration: context.text }, asked, context.folder);
  const adopting = intent.kind === 'adopt' ? [] : beingAdopted(view);
  const hasSteps = intent.kind === 'apply' && result.ok && result.plan.steps.length > 0;
  const changes = hasSteps ? await changesSinceApply(view, ports.vault) : undefined;
  return {
    report: {
      ...planReport(context, intent, withFindings(result, [...before, ...behind])),
      ...(changes && { changes }),
      ...(hasSteps && hasNoLeader(view) && { noLeader: true }),
    },
    // The run does not take its lock on workers that are unreachable or refuse the SSH login.
    locked: withoutDead(ports, view, intent).machines,
    beforeNext: 'That plan is done. keelson reads the cluster again, and plans what is left.',
    unfit: async (asked) =>
      adopting.length > 0 ? adopting : [...errorsIn(before), ...(await unfitFindings(context, made, asked))],
    ...(stepsNeeding('backup', { result, view }).length > 0 ? { saveFirst } : {}),
    run: (approved, maxGap, lastControlPlane) => (operating, request) => {
      const leftOut = (more: readonly Finding[]): void => {
        away = oneOfEach([...away, ...more.filter(isLeftOut)]);
      };
      const plan = result.ok ? result.plan : approved;
      const run = (signals: typeof request.signals) =>
        askingBeforeLast({ plan, view }, lastControlPlane, (question) =>
          runPlan(
            subject,
            ports,
            operating,
            {
              ...request,
              signals,
              intent: plan.intent,
              approved,
              seen: view,
              leftOut,
              question,
            },
            policy,
          ).then((ran) => {
            if (kept.length > 0) kept = leftBy(ran, view);
            return ran;
          }),
        );
      return probedRun(ports, { view, plan, maxGap }, request.signals, run);
    },
    leftOut: () => away,
    ...(kept.length === 0 ? {} : { revocation }),
    ...testsAfterRun(context, deps, {
      view,
      intent,
      isWhole: () => away.every((one) => holdsSteps(one) && !leavesOut(one)),
    }),
  };
}

function mustBeNodes({ subject }: Context, names: readonly string[]): void {
  const nodes: readonly string[] = nodesOf(subject.config).map(({ host }) => host);
  const other = names.find((name) => !nodes.includes(name));
  if (other === undefined) return;
  throw new KeelsonError(
    'host.unknown',
    `--rebuild ${other}: cluster.yaml lists no control plane or worker of this name`,
    {
      action: nodes.length === 0 ? 'Leave out --rebuild.' : `Name one of ${joinWords(nodes, 10)}.`,
    },
  );
}

/** Returns the intent for a reboot. Throws if a named machine is not in the configuration. */
function toReboot({ subject }: Context, wanted: Extract<Wanted, { kind: 'reboot' }>): IntentOf<'reboot'> {
  const listed = subject.config.spec.hosts.map(({ name }) => name);
  const unknown = wanted.hosts.find((name) => !listed.includes(name));
  if (unknown !== undefined)
    throw new KeelsonError('host.unknown', `${unknown} is not a machine of this cluster`, {
      action: `Name one of ${listed.join(', ')}.`,
    });
  return { ...wanted, hosts: [...new Set(wanted.hosts)].map(hostId) };
}

async function planToReset(
  context: Context,
  { policy, saveBeforeReset }: OperationDeps,
  wanted: Extract<Wanted, { kind: 'reset' }>,
  { signal }: PlanRequest,
): Promise<Planned> {
  const { subject, ports } = context;
  const { result, view, intent } = await planReset(subject, ports, wanted, signal, policy);
  const saveFirst = (asked: AbortSignal) =>
    saveBeforeReset({ ...context, ports: resetPorts(ports, intent) }, view, { configuration: context.text }, asked);
  return {
    report: planReport(context, intent, result),
    locked: resetLocks(subject, ports, intent),
    ...(intent.scope === 'cluster' && { saveFirst }),
    unfit: async () => [],
    run: (approved) => (operator, request) =>
      runReset(subject, ports, operator, { ...request, intent, approved }, policy),
    leftOut: () => [],
    verify: async () => {},
  };
}

/** Keeps only the first finding for each machine or file. Each may be reported twice: during planning and during the run. */
function oneOfEach(found: readonly Finding[]): readonly Finding[] {
  return found.filter(
    ({ host, message }, n) => found.findIndex((other) => (other.host ?? other.message) === (host ?? message)) === n,
  );
}
