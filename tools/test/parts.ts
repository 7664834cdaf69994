import type { Software } from '../../lab/bundle/versions.ts';
import { describeError } from '../../lab/errors.ts';
import { Interrupted } from '../lib/run-command.ts';
import type { Lacks, Need } from './computer.ts';
import { sum, type Tally } from './vitest-report.ts';

/** A group of tests that a computer can run as a whole, or not at all. */
export interface Part {
  readonly name: string;
  readonly needs: readonly Need[];
  /** The first call of `software` downloads Kubernetes. */
  readonly run: (software: () => Promise<Software>) => Promise<Tally>;
}

export interface Circumstances {
  readonly lacks: Lacks;
  /** Nothing may be left out. */
  readonly isCi: boolean;
  readonly software: () => Promise<Software>;
  readonly say: (line: string) => void;
}

export function whyLeftOut({ needs }: Part, lacks: Lacks): string | undefined {
  if (needs.includes('linux') && lacks.linux !== undefined) return lacks.linux;
  return needs.flatMap((need) => lacks[need] ?? []).join(' ') || undefined;
}

/** Says what is left out, runs the other parts one after the other, whatever fails, and returns the counts. */
export async function runParts(parts: readonly Part[], { lacks, isCi, software, say }: Circumstances) {
  const leftOut = parts.filter((part) => whyLeftOut(part, lacks) !== undefined);
  for (const part of leftOut) say(`Left out: ${part.name}. ${whyLeftOut(part, lacks)}`);
  const tallies: Tally[] = [{ passed: 0, failed: 0, skipped: 0, problems: [] }];
  for (const { name, run } of parts.filter((part) => !leftOut.includes(part))) {
    try {
      tallies.push(await run(software));
    } catch (error) {
      if (error instanceof Interrupted) throw error;
      tallies.push({ passed: 0, failed: 1, skipped: 0, problems: [`${name}: ${describeError(error)}`] });
    }
  }
  const { passed, failed, skipped, problems } = sum(tallies);
  const notPassed = [...problems, ...leftOut.map(({ name }) => `${name}: left out`)];
  if (notPassed.length > 0) say(`\nNot passed:\n${notPassed.map((problem) => `  ${problem}`).join('\n')}`);
  const notRun = skipped + leftOut.length;
  // Where lab machines can run, everything can be installed, and no case has a reason to be skipped.
  const isExcused = !isCi && Object.keys(lacks).length > 0;
  if (notRun > 0) say(`\nTests that did not run count ${isExcused ? 'neither as passed nor ' : ''}as failed.`);
  return { passed, failed: isExcused ? failed : failed + notRun };
}
