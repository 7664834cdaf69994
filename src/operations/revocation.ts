import type { RunOutcome, RunSignals } from '../engine/types.ts';
import type { View } from '../facts/types.ts';
import { asKeelsonError, KeelsonError } from '../model/errors.ts';
import { type Finding, holdsSteps } from '../model/finding.ts';
import type { Grant } from '../model/rbac.ts';
import type { Plan } from '../plan/types.ts';
import { liveCluster } from '../state/cluster-view.ts';
import { revokedGrants } from '../state/control-plane/revoked-rights.ts';
import { rightsRevoked } from '../steps/access/rights-revoked.ts';
import { rightsKept } from './findings/revocation-findings.ts';
import type { RunReport } from './reports/run-report.ts';
import { type CommandRequest, runCommand } from './run/command.ts';
import type { Planned, Target } from './target.ts';

interface Request extends CommandRequest {
  approved?: Plan;
  signals: RunSignals;
}

/** Refusals with these codes suggest that cluster.yaml may be the wrong file for this cluster. */
const DOUBTS = /^(?:change|config|vault)\./;

/**
 * Runs `work`, which is an `apply`. If its plan is refused, a separate plan revokes the permissions that cluster.yaml no longer grants. If any such permissions
 * are left at the end, the error names their holders.
 */
export async function withRevocation(
  target: Target,
  request: Request,
  work: (target: Target) => Promise<RunReport | null>,
): Promise<RunReport | null> {
  const last: Pick<Planned, 'revocation'> = {};
  const plan: Target['plan'] = async (...asked) => {
    const planned = await target.plan(...asked);
    Object.assign(last, { revocation: planned.revocation });
    return planned;
  };
  try {
    return await work({ ...target, plan });
  } catch (thrown) {
    const { revocation } = last;
    if (revocation === undefined || revocation.left().length === 0) throw thrown;
    const error = asKeelsonError(thrown);
    const { findings = [] } = error.details;
    const isRefused = findings.length > 0 && !findings.some((found) => DOUBTS.test(found.code) && !holdsSteps(found));
    // After a refusal, `revokeAlone` makes a second plan that only revokes permissions. It is skipped if the user gave a saved plan (`approved`), because only
    // that plan's steps may run.
    const left =
      isRefused && request.approved === undefined ? await revokeAlone(target, revocation, request) : revocation.left();
    throw left.length === 0 ? error : withWarning(error, rightsKept(left));
  }
}

/** Returns the grants that could not be revoked. Errors are only logged, because the command fails anyway. */
async function revokeAlone(
  target: Target,
  revocation: NonNullable<Planned['revocation']>,
  request: Request,
): Promise<readonly Grant[]> {
  const { signals, note, reading = (work) => work } = request;
  let { left } = revocation;
  try {
    const planned = await reading(revocation.plan(signals.cancel));
    const { result } = planned.report;
    if (!result.ok || result.plan.steps.length === 0) return left();
    left = planned.revocation?.left ?? left;
    note?.('The whole plan is refused, but revoking permissions needs only one API server.\n');
    await runCommand(target, { name: 'apply', plan: async () => planned, isFixed: true }, request);
  } catch (error) {
    note?.(`The permissions are not revoked: ${asKeelsonError(error).message}`);
  }
  return left();
}

function withWarning({ code, message, details }: KeelsonError, warning: Finding): KeelsonError {
  // When an error has several findings, keelson prints the findings instead of the message. The warning must then be added to the findings as well.
  const { findings = [] } = details;
  const more = findings.length > 1 ? { findings: [...findings, warning] } : {};
  return new KeelsonError(code, `${message}; ${warning.message}`, { ...details, ...more });
}

/**
 * Returns the grants that the run should have revoked, but did not. If the run's last view lacks the cluster's state, the grants are taken from `before`, the
 * view before the run.
 */
export function leftBy(ran: (RunOutcome<View> & { plan: Plan }) | 'nothing-to-do', before: View): readonly Grant[] {
  if (ran === 'nothing-to-do') return [];
  const step = ran.plan.steps.find(({ kind }) => kind === rightsRevoked.kind);
  const end = step === undefined ? undefined : ran.steps.get(step.id);
  if (end !== undefined && !('error' in end)) return [];
  return revokedGrants(liveCluster(ran.view) === null ? before : ran.view);
}
