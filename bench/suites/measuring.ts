import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { type MeasuredCommand, type MeasuredRun, type MeasureOptions, measure, mustSucceed } from '../lib/measured.ts';
import { watchQuiet } from '../lib/quiet.ts';
import type { Site } from '../lib/site.ts';
import type { CaseResult } from './types.ts';

interface Limits extends Pick<MeasureOptions, 'signal' | 'timeoutMs' | 'resident'> {
  /** Returns the CPU time of the benchmark's own probes, which does not count as a disturbance. */
  readonly probesCpu?: () => number;
}

type Metrics = CaseResult['metrics'];

/**
 * Measures one run that has no open connection at its start. The run has to succeed. `more` returns further metrics, and gets the time of the first connection
 * in seconds since 1970.
 */
export async function measured(
  command: MeasuredCommand,
  site: Site,
  limits: Limits,
  more: (ran: MeasuredRun, firstConnect: number | undefined) => Metrics | Promise<Metrics> = () => ({}),
): Promise<CaseResult> {
  forgetConnections(site);
  const bytes = await site.sshBytes();
  const { ran, quiet, serversCpuSeconds } = await watched(command, limits, site.cpuSeconds);
  const { connects, executions, refused, first } = await site.sshd(ran.startedAt);
  const after = await site.sshBytes();
  const metrics = {
    ms: ran.ms,
    connects,
    executions,
    refused,
    sentKiB: (after.sent - bytes.sent) / 1024,
    receivedKiB: (after.received - bytes.received) / 1024,
    cpuSeconds: ran.cpuSeconds,
    peakMiB: ran.peakMiB,
    machinesCpuSeconds: serversCpuSeconds,
    ...(limits.resident === true && { residentMiB: ran.residentMiB }),
    ...(await more(ran, first)),
  };
  return { metrics, quiet, summary: `${(metrics.ms / 1000).toFixed(2)} s, ${connects} connects` };
}

/** Measures one run that needs no machines. The run has to succeed. `serversCpu` returns the CPU time of the servers that it asks. */
export async function measuredAlone(
  command: MeasuredCommand,
  limits: Omit<Limits, 'resident'>,
  serversCpu = (): number => 0,
): Promise<CaseResult> {
  const { ran, quiet, serversCpuSeconds } = await watched(command, { ...limits, resident: true }, serversCpu);
  const { ms, cpuSeconds, peakMiB, residentMiB } = ran;
  return {
    metrics: { ms, cpuSeconds, peakMiB, residentMiB, serversCpuSeconds },
    quiet,
    summary: `${(ms / 1000).toFixed(1)} s, ${residentMiB.toFixed(0)} MiB`,
  };
}

/** Runs a command that has to succeed. Also returns the CPU time of the servers that it asks, and whether the rest of the computer was quiet. */
async function watched(command: MeasuredCommand, limits: Limits, serversCpu: () => number) {
  let ownCpu = (): number => 0;
  const watch = watchQuiet(() => ownCpu() + serversCpu() + (limits.probesCpu?.() ?? 0));
  const serversBefore = serversCpu();
  const onMeter = (cpuSeconds: () => number): void => {
    ownCpu = cpuSeconds;
  };
  const ran = await measure(command, { ...limits, name: 'measured', onMeter });
  ownCpu = () => ran.cpuSeconds;
  const serversCpuSeconds = serversCpu() - serversBefore;
  const quiet = watch.end();
  return { ran: mustSucceed(ran, command.argv.join(' ')), quiet, serversCpuSeconds };
}

/** Removes the sockets of ssh masters. The masters themselves ended with the run before. */
function forgetConnections(site: Site): void {
  for (const name of readdirSync(site.folder)) {
    if (/^(master|ansible)-/.test(name)) rmSync(join(site.folder, name), { force: true });
  }
}
