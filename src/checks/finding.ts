import { asKeelsonError } from '../model/errors.ts';
import { type Finding, finding, type Severity } from '../model/finding.ts';
import type { HostId } from '../model/ids.ts';
import { sanitizedLine } from '../model/text.ts';

const RANK: Readonly<Record<Severity, number>> = { error: 0, warning: 1, info: 2 };

/** Sorts findings by severity, errors first. Within a severity, findings about the whole cluster come first. The others follow in the order of `hosts`. */
export function sortFindings<T extends Finding>(findings: readonly T[], hosts: readonly HostId[]): T[] {
  const place = ({ host }: Finding): number => (host === undefined ? -1 : hosts.indexOf(host));
  return [...findings].sort((a, b) => RANK[a.severity] - RANK[b.severity] || place(a) - place(b));
}

/** Runs a check. If it throws, the result is one finding, so that the other checks are still reported. */
export function guarded<T extends Finding>(
  name: string,
  severity: Severity,
  check: () => readonly T[],
): readonly (T | Finding)[] {
  try {
    return check();
  } catch (error) {
    return [failedCheck(name, severity, error)];
  }
}

export function failedCheck(name: string, severity: Severity, error: unknown): Finding {
  const { message, action } = asKeelsonError(error);
  return finding('check.unknown', severity, `the check “${name}” has failed: ${sanitizedLine(message)}`, { action });
}
