import { recordTime } from './record.ts';

/** Prints a line of progress when a part has ended, and records its time. */
export function report(name: string, result: 'ok' | 'FAILED' | 'not run', startedAt: number, remark = ''): void {
  recordTime('part', name, result, performance.now() - startedAt);
  const seconds = `${((performance.now() - startedAt) / 1000).toFixed(1)} s`;
  say(`${result.padEnd(7)} ${name.padEnd(44)} ${seconds.padStart(8)}${remark === '' ? '' : `  ${remark}`}`);
}

export function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

/** Prints the output of a failed part, indented below the line of that part. */
export function quote(output: string): void {
  for (const line of output.trimEnd().split('\n')) say(`        ${line}`);
}
