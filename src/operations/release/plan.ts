import { finding } from '../../model/finding.ts';
import { moment } from '../../model/text.ts';
import type { OperationDeps } from '../deps.ts';
import { checkSteps } from '../findings/before-run.ts';
import { errorsIn, withFindings } from '../findings/upgrade-findings.ts';
import type { Context } from '../open/context.ts';
import { planReport } from '../reports/plan-report.ts';
import { planWithMembersBack } from '../run/await-members.ts';
import { makePlan, runPlan, withoutDead } from '../run/run.ts';
import type { Planned, PlanRequest } from '../target.ts';
import { type Handover, readHandover } from './handover.ts';

const intent = { kind: 'release' } as const;

/**
 * Plans `keelson release`, which ends keelson's management of the cluster. The plan's warnings say which tasks nobody will do any more, and what kubeadm would
 * change afterwards.
 *
 * No pod test follows: it logs in with the vault's keys, and the last step sets the vault aside. Each step that restarts a component waits until it is back.
 */
export async function planRelease(context: Context, { policy }: OperationDeps, request: PlanRequest): Promise<Planned> {
  const { signal, onWait: note = () => {} } = request;
  const { ports } = context;
  const subject = { ...context.subject, files: { ...context.subject.files, released: true } };
  const make = () => makePlan(subject, ports, intent, signal, policy);
  const { result, view } = await planWithMembersBack(make, { clock: ports.clock, note, signal });
  const handover = result.ok && result.plan.steps.length > 0 ? await readHandover(context, view, signal) : undefined;
  const warnings = [...result.warnings, ...(handover === undefined ? [] : warningsOf(handover))];
  const { found } = await checkSteps({ result, view }, intent, ports, signal, policy);
  let archive: string | null = null;
  const retire = async () => {
    archive = await ports.vault.retire();
    return archive;
  };
  const vault = { ...ports.vault, retire };
  return {
    report: planReport(context, intent, withFindings({ ...result, warnings }, found)),
    ...(handover && { handover }),
    vaultArchive: () => archive,
    locked: withoutDead(ports, view, intent).machines,
    unfit: async () => errorsIn(found),
    run: (approved) => (operator, run) =>
      runPlan(subject, { ...ports, vault }, operator, { ...run, intent, approved, seen: view }, policy),
    leftOut: () => [],
    verify: async () => {},
  };
}

function warningsOf({ ends, firstCertificate: first, differences }: Handover) {
  const lines = [
    ...(ends.length === 0 ? [] : [`the release ends this work: ${ends.join('; ')}`]),
    ...(first === null
      ? []
      : [`the first certificate expires on ${moment(first.notAfter)}: ${first.path} on ${first.host}`]),
  ];
  return [...lines.map((line) => finding('release.ends', 'warning', line)), ...(differences ?? [])];
}
