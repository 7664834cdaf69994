import { execFileSync, spawnSync } from 'node:child_process';
import { appendFileSync, existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Tally } from './vitest-report.ts';

// The results of a version's release tests are kept in the repository. A run can therefore continue after an interruption, also on another computer.

const DIRECTORY = 'test/results';
const HEADER = 'test\tresult\tcommit\tpassed\tminutes\tended\n';

export interface Pass {
  readonly name: string;
  readonly commit: string;
  readonly passed: number;
  readonly minutes: number;
}

export interface Results {
  /** Returns the test's last result if it is a pass on this commit or an ancestor, and the test's own file has not changed since. */
  readonly passOf: (name: string) => Pass | undefined;
  /** Runs a test, and appends its result. A test that is interrupted leaves none. */
  readonly record: (name: string, run: () => Promise<Tally>) => Promise<Tally>;
}

/** Throws if the checkout has changes, because no commit would name what is tested. */
export function openResults(root: string, version: string): Results {
  const file = join(root, DIRECTORY, `${version}.tsv`);
  const git = (...args: string[]): string => execFileSync('git', args, { cwd: root, encoding: 'utf8' }).trimEnd();
  const holds = (...args: string[]): boolean => spawnSync('git', args, { cwd: root }).status === 0;
  const head = git('rev-parse', '--short=12', 'HEAD');

  function requireUnchanged(): void {
    const tested = ['--', '.', `:!${DIRECTORY}`];
    const changes = git('status', '--short', ...tested) || git('diff', '--name-status', head, ...tested);
    if (changes !== '')
      throw new Error(`These files differ from commit ${head}. Commit them, and run the tests again.\n${changes}`);
  }

  requireUnchanged();
  const rows = (existsSync(file) ? readFileSync(file, 'utf8') : '').split('\n').map((line) => line.split('\t'));
  return {
    passOf(name) {
      const [, result, commit = '', passed, minutes] = rows.findLast(([test]) => test === name) ?? [];
      const counts =
        result === 'passed' &&
        holds('merge-base', '--is-ancestor', commit, head) &&
        holds('diff', '--quiet', commit, head, '--', name);
      return counts ? { name, commit, passed: Number(passed), minutes: Number(minutes) } : undefined;
    },
    async record(name, run) {
      requireUnchanged();
      const started = performance.now();
      const tally = await run();
      requireUnchanged();
      const result = tally.failed + tally.skipped === 0 ? 'passed' : 'FAILED';
      const minutes = ((performance.now() - started) / 60_000).toFixed(1);
      const row = [name, result, head, tally.passed, minutes, `${new Date().toISOString().slice(0, 16)}Z`];
      mkdirSync(join(root, DIRECTORY), { recursive: true });
      appendFileSync(file, `${existsSync(file) ? '' : HEADER}${row.join('\t')}\n`);
      return tally;
    },
  };
}
