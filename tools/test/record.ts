import { appendFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { cacheDirectory } from '../../lab/paths.ts';

/** The directory of this run. It gets the times, and the machines' logs of each file that fails. */
export const runDirectory = join(cacheDirectory(), 'test-runs', new Date().toISOString().replace(/[-:]|\.\d+/g, ''));
export const timesFile = join(runDirectory, 'times.tsv');

/** Appends a row at once, so that a run that is killed keeps its times. */
export function recordTime(kind: 'part' | 'file' | 'case', name: string, result: string, ms: number): void {
  mkdirSync(runDirectory, { recursive: true });
  appendFileSync(timesFile, `${[(ms / 1000).toFixed(1), kind, result, name.replace(/\s+/g, ' ')].join('\t')}\n`);
}
