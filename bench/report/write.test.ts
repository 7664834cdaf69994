import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { described } from '../lib/computer.ts';
import { openRecords } from '../lib/records.ts';
import { headline } from './headline.ts';
import { readSuite } from './source.ts';
import { withReport, writeReport } from './write.ts';

it('each result keeps its own commit, computer and rounds when other suites are measured or resumed', () => {
  const folder = mkdtempSync(join(tmpdir(), 'keelson-bench-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const measure = (benchmark: string, commit: string, rounds: number[], { resume = false, anyLoad = false } = {}) => {
    const run = { at: '', commit, computer: {}, versions: {}, contenders: {}, anyLoad, missing: [] };
    const records = described(openRecords(folder, benchmark, resume), folder, benchmark, run);
    const quiet = { loadBefore: 0, loadAfter: 0, foreign: 0, stolen: 0, disturbed: anyLoad };
    const same = { benchmark, position: 1, at: '', processors: `CPU ${commit}`, outcome: 'ok', quiet } as const;
    for (const round of rounds) {
      records.add({ ...same, round, case: 'keelson-cluster', metrics: { ms: 1000 } });
      records.add({ ...same, round, case: 'shell-cluster', metrics: { ms: 2000 } });
    }
  };
  measure('stacked', 'a', [1]);
  measure('stacked', 'b', [0, 1, 2]);
  measure('stacked', 'c', [3], { resume: true });
  measure('stacked', 'd', [], { resume: true });
  measure('external', 'e', [1], { anyLoad: true });
  const stacked = '2 rounds on CPU b and 1 round on CPU c, commit b and c';
  const table = headline([readSuite(folder, 'stacked'), readSuite(folder, 'external')]);
  expect(table).toContain('| 1.0 s | 2.0 s | 0.50 | 3 |');
  expect(table).toContain(
    '- CPUs for stacked: CPU b\n- CPUs for stacked: CPU c\n- CPUs for external (**with `--any-load`',
  );
  const report = readFileSync(writeReport(folder), 'utf8');
  expect(report).toContain(`${stacked}\n`);
  expect(report).toContain('1 round on CPU e, commit e, **with `--any-load`');
});

describe('withReport', () => {
  const page = '# Page\n\n<!-- results: begin -->\nold\n<!-- results: end -->\n\nend\n';

  it('replaces what is between the marks, and nothing else', () => {
    const once = withReport(page, 'new\n');
    expect(once).toBe('# Page\n\n<!-- results: begin -->\n\nnew\n\n<!-- results: end -->\n\nend\n');
    expect(withReport(once, 'new\n')).toBe(once);
  });

  it('does not guess where they were', () => {
    expect(() => withReport('# Page\n', 'new')).toThrow('marks');
  });
});
