import { asKeelsonError } from '../../model/errors.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { hasSecrets } from '../../model/redact.ts';
import type { Plan, PlannedStep } from '../../plan/types.ts';
import type { RunStore } from '../../ports/run-store.ts';

/** Returns a warning that names the plans in which an earlier version of keelson may have stored a password. */
export async function storedPlanFindings(store: Pick<RunStore<unknown, Plan>, 'findUnmasked'>): Promise<Finding[]> {
  try {
    const files = (await store.findUnmasked?.(({ steps }) => steps.some(mayHoldSecrets))) ?? [];
    if (files.length === 0) return [];
    const message = `these stored plans are not encrypted, and may hold passwords: ${files.join(' ')}`;
    return [finding('status.stored-secrets', 'warning', message)];
  } catch (error) {
    const message = `keelson cannot tell whether stored plans hold passwords: ${asKeelsonError(error).message}`;
    return [finding('status.stored-secrets', 'warning', message, { action: 'Make that directory readable.' })];
  }
}

function mayHoldSecrets({ changes }: PlannedStep): boolean {
  // The chart's values of that time are unknown, so each of its diffs counts.
  const isOfChart = changes.some(({ summary }) => summary.startsWith('helm upgrades '));
  return changes.some(({ summary, diff = [] }) => {
    // The diff of a backup's files.json has whole files as JSON strings.
    const text = diff.map((line) => line.slice(1).replaceAll('\\n', '\n')).join('\n');
    return (isOfChart && text !== '') || /\bkind: Secret\b/.test(text) || hasSecrets(summary) || hasSecrets(text);
  });
}
