import { goDurationSeconds } from '../../config/fields/duration.ts';
import { isSameMinor } from '../../model/version.ts';
import type { PlannedStep } from '../../plan/types.ts';
import { isEnded, type StepReport, tookMs } from './run-report.ts';

const SECOND = 1_000;

/** Returns the assumed time of a step that disturbs a node, in milliseconds; undefined for a step whose time is negligible. */
function assumedMs({ kind, risk, params }: PlannedStep): number | undefined {
  const { from = '', to = '', pause = '0s' } = (params ?? {}) as Readonly<Record<string, string | undefined>>;
  if (kind === 'batch-begins') return goDurationSeconds(pause) * SECOND;
  if (risk === 'safe') return undefined;
  if (kind === 'control-plane-upgraded') return 60 * SECOND;
  if (kind === 'worker-upgraded') return (isSameMinor(from, to) ? 20 : 120) * SECOND;
  return kind === 'machine-rebooted' ? 240 * SECOND : undefined;
}

/**
 * Estimates the time that the upgrades and reboots of a plan still need, in milliseconds; null when none is left. `reported` has the steps of a run in
 * progress. Once steps have finished, their mean duration is used as the estimate for similar steps.
 */
export function timeLeft(
  steps: readonly PlannedStep[],
  reported: readonly StepReport[] = [],
  nowMs = 0,
): number | null {
  const reports = new Map(reported.map((step) => [step.id, step]));
  const counted = steps.flatMap((step) => {
    const assumed = assumedMs(step);
    const report = reports.get(step.id);
    // A run plans again once it has the lock, and drops the steps that are already done. So a step that is missing from the run's reports needs no more time.
    return assumed === undefined || (report === undefined && reported.length > 0) ? [] : [{ step, assumed, report }];
  });
  let total: number | null = null;
  for (const alike of Map.groupBy(
    counted,
    ({ step, assumed }) => `${step.kind} ${assumed} ${step.budget === undefined}`,
  ).values()) {
    const took = alike.flatMap(({ report }) => (report?.state === 'changed' ? (tookMs(report) ?? []) : []));
    const left = alike.filter(({ report }) => report === undefined || !isEnded(report));
    for (const batch of Map.groupBy(left, ({ step }) => step.budget?.name).values()) {
      const each = took.length === 0 ? (batch[0]?.assumed ?? 0) : took.reduce((a, b) => a + b) / took.length;
      const passed = Math.min(
        each,
        ...batch.flatMap(({ report }) => (report?.startedAt ? nowMs - Date.parse(report.startedAt) : [])),
      );
      const hasBegun = batch.some(({ report }) => report?.state === 'running');
      total =
        (total ?? 0) + Math.ceil(batch.length / (batch[0]?.step.budget?.atOnce ?? 1)) * each - (hasBegun ? passed : 0);
    }
  }
  return total;
}
