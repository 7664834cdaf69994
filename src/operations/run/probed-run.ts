import type { Ports } from '../../engine/types.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { Plan } from '../../plan/types.ts';
import type { MaxGap } from '../target.ts';
import type { Ran, RunRequest } from './run.ts';
import type { Ended } from './run-and-report.ts';
import { isDisturbing, startProbe } from './write-probe.ts';

type Signals = RunRequest['signals'];

/** Runs a plan. If the plan is disruptive, sends test writes to the cluster meanwhile, and stops the run when a write takes longer than `maxGap`. */
export async function probedRun(
  ports: Ports,
  { view, plan, maxGap }: { view: View; plan: Plan; maxGap: MaxGap | undefined },
  signals: Signals,
  run: (signals: Signals) => Promise<Ran | 'nothing-to-do'>,
): Promise<Ended> {
  if (!isDisturbing(view, plan)) return endOf(await run(signals));
  const probe = startProbe(ports, view, maxGap?.ms);
  const isOurs = (): boolean => probe.exceeded.aborted && !signals.cancel.aborted;
  const tooLong = (): KeelsonError =>
    new KeelsonError(
      'safety.max-gap',
      `a test write to the cluster took longer than --max-gap ${maxGap?.text}, so keelson stopped before its next step`,
    );
  let ended: Ended;
  try {
    ended = endOf(await run({ ...signals, cancel: AbortSignal.any([signals.cancel, probe.exceeded]) }));
  } catch (error) {
    await probe.end();
    // The run has thrown before its first step. The probe may have cancelled the run, because one of its test writes to the cluster took longer than
    // `--max-gap`. In that case the slow write is reported instead of `error`.
    throw isOurs() ? tooLong() : error;
  }
  const writes = await probe.end();
  return ended.outcome === 'cancelled' && isOurs() ? { ...ended, error: tooLong(), writes } : { ...ended, writes };
}

function endOf(ran: Ran | 'nothing-to-do'): Ended {
  return ran === 'nothing-to-do' ? { outcome: ran } : ran;
}
