import type { FactRef, View } from '../facts/types.ts';
import { type Finding, refusal } from '../model/finding.ts';
import { type HostId, OPERATOR } from '../model/ids.ts';

/** Returns a refusal for the first fact that could not be read. An unknown fact must never be treated as absent. */
export function factProblem(refs: readonly FactRef[], view: View, on: HostId): Finding | null {
  for (const ref of refs) {
    const fact = typeof ref === 'string' ? view.facts[ref] : view.facts.hosts.get(ref.on)?.[ref.fact];
    if (fact?.is === 'known') continue;
    const name = typeof ref === 'string' ? ref : `${ref.fact} of ${ref.on}`;
    return refusal(
      'safety.unknown-fact',
      `${name} could not be read: ${fact?.because ?? 'keelson has not collected it'}`,
      on === OPERATOR ? undefined : on,
    );
  }
  return null;
}
