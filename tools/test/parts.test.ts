import { globSync } from 'node:fs';
import { expect, it } from 'vitest';
import { type Circumstances, type Part, runParts } from './parts.ts';
import { machineFiles } from './targets.ts';

const good = { passed: 2, failed: 0, skipped: 0, problems: [] };

async function play(circumstances: Partial<Circumstances>, first: Part['run'] = async () => good) {
  const lines: string[] = [];
  const part = (name: string, needs: Part['needs'], run: Part['run']): Part => ({
    name,
    needs,
    run: (software) => {
      lines.push(name);
      return run(software);
    },
  });
  const parts = [part('checks', [], first), part('journeys', ['go', 'machines'], async () => good)];
  const say = (line: string) => void lines.push(line);
  const counts = await runParts(parts, {
    lacks: {},
    isCi: false,
    software: async () => 'conda',
    say,
    ...circumstances,
  });
  return { ...counts, lines };
}

it('says first what a computer cannot run and why, and counts it neither as passed nor as failed', async () => {
  const { lines, ...counts } = await play({ lacks: { machines: 'No root.' } });
  expect(lines.slice(0, 2)).toEqual(['Left out: journeys. No root.', 'checks']);
  expect(counts).toEqual({ passed: 2, failed: 0 });
});

it('fails in CI for what is left out', async () => {
  expect(await play({ lacks: { go: 'No Go.' }, isCi: true })).toMatchObject({ passed: 2, failed: 1 });
});

it('fails for a skipped case where the computer lacks nothing', async () => {
  expect(await play({}, async () => ({ ...good, skipped: 1 }))).toMatchObject({ passed: 4, failed: 1 });
});

it('goes on after a part that cannot be prepared', async () => {
  const { lines, ...counts } = await play({}, () => Promise.reject(new Error('no space')));
  expect(counts).toEqual({ passed: 2, failed: 1 });
  expect(lines.join()).toMatch(/checks: .*no space/);
});

it('has a target for each test file on machines', () => {
  const all = globSync('{lab,src,test}/**/*.e2e.test.ts', { cwd: new URL('../..', import.meta.url) });
  expect([...new Set(Object.values(machineFiles).flat())].sort()).toEqual(all.sort());
});
