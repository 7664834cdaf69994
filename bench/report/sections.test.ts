import { describe, expect, it } from 'vitest';
import type { RunRecord } from '../lib/records.ts';
import { backupSection } from './sections.ts';
import { targetsSection } from './targets.ts';

const quiet = { loadBefore: 0, loadAfter: 0, foreign: 0, stolen: 0, disturbed: false };

function ran(name: string, ms: number, residentMiB: number): RunRecord {
  const metrics = { ms, residentMiB };
  const when = { round: 1, position: 1, at: '', processors: '' };
  return { benchmark: 'backup', case: name, ...when, outcome: 'ok', metrics, quiet };
}

describe('backups in the report', () => {
  const records = [
    ran('etcdctl-age-100mb', 1000, 30),
    ran('keelson-backup-100mb', 3000, 200),
    ran('etcdctl-age-1gb', 10_000, 30),
    ran('keelson-backup-1gb', 11_000, 290),
  ];

  it('are compared with the other way at the same size', () => {
    const text = backupSection(records);
    expect(text).toContain('| 100 MB | 3.00 |');
    expect(text).toContain('| 1 GB | 1.10 |');
    expect(text).not.toContain('| 2 GB |');
  });

  it('have targets for the time at 1 GB, and for the memory at each size', () => {
    const rows = targetsSection({ backup: records })
      .split('\n')
      .filter((line) => line.includes('backup of'));
    expect(rows.map((row) => row.split(' | ').slice(1).join(' | '))).toEqual([
      '1.10 | met |',
      '200 MiB | met |',
      '290 MiB | missed |',
      'not measured |  |',
    ]);
  });
});

describe('upgrades in the report', () => {
  it('miss the target for gaps when one round of five does', () => {
    const upgrade = [600, 700, 2400, 500, 800].map((readGapMs, index) => ({
      ...ran('keelson-upgrade', 0, 0),
      round: index + 1,
      metrics: { readGapMs, writeGapMs: 500 + 100 * index },
    }));
    const text = targetsSection({ upgrade });
    expect(text).toContain('reads in any round, at most 1 s | 2.40 s | missed |');
    expect(text).toContain('writes in any round, at most 1 s | 0.90 s | met |');
  });
});
