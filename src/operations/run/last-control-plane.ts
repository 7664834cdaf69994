import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import { endsRollback } from '../../plan/last-rollback.ts';
import type { Plan } from '../../plan/types.ts';
import type { LastControlPlane } from '../target.ts';
import type { Ran, RunRequest } from './run.ts';

/** Runs a plan, and asks for confirmation before the last control plane gets a newer minor version, because no rollback is possible after that. */
export async function askingBeforeLast(
  { plan, view }: { plan: Plan; view: View },
  ask: LastControlPlane | undefined,
  run: (question: RunRequest['question']) => Promise<Ran | 'nothing-to-do'>,
): Promise<Ran | 'nothing-to-do'> {
  const step = endsRollback(plan, view);
  if (step === undefined || ask === undefined) return run(undefined);
  let isDeclined = false;
  const confirm = async (): Promise<boolean> => {
    isDeclined = !(await ask(step.on));
    return !isDeclined;
  };
  const ran = await run({ before: step.id, confirm });
  if (!isDeclined || ran === 'nothing-to-do') return ran;
  const error = new KeelsonError('interrupted', `the upgrade stopped before the last control plane, ${step.on}`, {
    action:
      'To continue, run keelson apply again. To roll back, put the old version back into cluster.yaml, then run keelson apply.',
  });
  return { ...ran, error };
}
