import { advise, getNewestFile, run } from '../../model/advice.ts';
import type { Finding } from '../../model/finding.ts';
import type { PlanResult } from '../../plan/types.ts';
import { oldFileIn } from './refusal.ts';

/** Matches the codes of findings that only say how the cluster differs from cluster.yaml. */
const OF_FILE = /^(?:change\.|status\.(?:drift|other-administrators)$)/;

/** If cluster.yaml is old, says that first. The differences from such a file are no faults, and no advice may lead to an apply with it. */
export function withOldFile(findings: readonly Finding[], plan: PlanResult): readonly Finding[] {
  const old = oldFileIn(plan);
  if (old === undefined) return findings;
  const advice = advise`${getNewestFile}, and ${run('status')} again.`;
  const applies = (one: Finding): boolean => /\bapply\b/.test(one.action);
  return [
    { ...old, severity: 'warning', ...advice },
    ...findings.filter(({ code }) => !OF_FILE.test(code)).map((one) => (applies(one) ? { ...one, ...advice } : one)),
  ];
}
