import { type MeasuredCommand, type MeasureOptions, measure, mustSucceed } from '../lib/measured.ts';
import { watchQuiet } from '../lib/quiet.ts';
import type { CaseResult } from './types.ts';

/** Measures one run that needs no machines. The run has to succeed. `serversCpu` returns the CPU time of the servers that it asks. */
export async function measuredAlone(
  command: MeasuredCommand,
  limits: Pick<MeasureOptions, 'signal' | 'timeoutMs'>,
  serversCpu = (): number => 0,
): Promise<CaseResult> {
  let ownCpu = (): number => 0;
  const quiet = watchQuiet(() => ownCpu() + serversCpu());
  const serversBefore = serversCpu();
  const onMeter = (cpuSeconds: () => number): void => {
    ownCpu = cpuSeconds;
  };
  const ran = await measure(command, { ...limits, name: 'measured', resident: true, onMeter });
  ownCpu = () => ran.cpuSeconds;
  const seen = quiet.end();
  const { ms, cpuSeconds, peakMiB, residentMiB } = mustSucceed(ran, command.argv.join(' '));
  return {
    metrics: { ms, cpuSeconds, peakMiB, residentMiB, serversCpuSeconds: serversCpu() - serversBefore },
    quiet: seen,
    summary: `${(ms / 1000).toFixed(1)} s, ${residentMiB.toFixed(0)} MiB`,
  };
}
