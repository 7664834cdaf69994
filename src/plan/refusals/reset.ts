import type { View } from '../../facts/types.ts';
import type { ErrorCode } from '../../model/codes.ts';
import { type Finding, refusal } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { isDestroyed } from '../../state/etcd/destroyed.ts';
import { resetProblem } from '../../steps/machine/reset-problem.ts';
import type { IntentOf } from '../types.ts';
import type { PlanRefusal } from './types.ts';

/** Refuses the whole reset when one machine may not be reset, so that nothing is removed anywhere before a person has checked. */
export const reset: PlanRefusal<IntentOf<'reset'>> = (view, intent) => {
  const scope = intent.scope === 'cluster' ? 'cluster' : 'host';
  return intent.hosts.flatMap((on): Finding[] => {
    const unknown = unknownFact(view, on, intent.scope);
    if (unknown !== null) return [unknown];
    // With the scope `host`, `resetProblem` refuses a machine that cluster.yaml still lists. It does so even if the machine has no host.json, the file that
    // says which cluster the machine belongs to.
    const problem = resetProblem(view, on, scope);
    return problem === null ? [] : [problem];
  });
};

/** Error codes that mean that a machine may be gone permanently. A machine that shows another host key, or refuses the login, still exists. */
const MAY_BE_GONE: readonly ErrorCode[] = ['safety.unknown-fact', 'host.unreachable', 'host.timeout'];

/** Refuses a machine whose facts are unknown, because it may have any software or data. */
function unknownFact(view: View, on: HostId, scope: 'cluster' | 'hosts'): Finding | null {
  const facts = view.facts.hosts.get(on);
  for (const name of ['record', 'machine', 'files'] as const) {
    const fact = facts?.[name];
    if (fact?.is === 'known') continue;
    const because = fact?.because ?? 'keelson has not collected it';
    const code = fact?.code ?? 'safety.unknown-fact';
    const finding = refusal(code, `what is on ${on} could not be read: ${because}`, on);
    if (scope === 'hosts' || !MAY_BE_GONE.includes(code)) return finding;
    const first = isDestroyed(view, on) ? 'Leave' : 'Bring the machine back, or leave';
    return { ...finding, action: `${first} it out with --except ${on}; the vault then stays.` };
  }
  return null;
}
