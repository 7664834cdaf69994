import { globSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { digestOf } from '../../model/canonical-json.ts';
import type { Plan } from '../../plan/types.ts';
import { realFileSystem } from '../../vault/files.ts';
import { createRunStore } from '../../vault/run-store.ts';
import { storedPlanFindings } from './stored-plans.ts';

it('names the old plans that may hold a password, and damaged ones', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'keelson-plans-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const store = createRunStore<unknown, Plan>({ folder });
  expect(await storedPlanFindings(store)).toEqual([]);
  const planWith = (summary: string, line: string) => ({ steps: [{ changes: [{ summary, diff: [line] }] }] });
  const plans = {
    chart: planWith('helm upgrades the release a/b: b 1.0.0', '+ word: x'),
    damaged: {},
    files: planWith('create files.json', '+{"net.yaml":"apiVersion: v1\\nkind: Secret\\n"}'),
    harmless: planWith('change x', '+ word: x'),
    proxy: planWith('change x', '  value: http://me:x@proxy'),
  };
  mkdirSync(join(folder, 'plans'));
  for (const [name, plan] of Object.entries(plans))
    writeFileSync(
      join(folder, `plans/${name}.json`),
      JSON.stringify({ keelson: 'plan', version: 1, digest: '', plan }),
    );
  await store.savePlan(digestOf(1), plans.chart as unknown as Plan);
  const [found] = await storedPlanFindings(store);
  expect(found?.message.match(/\w+(?=\.json)/g)).toEqual(['chart', 'damaged', 'files', 'proxy']);
});

it('names no plan of the released versions’ clusters, which have no passwords in their files', async () => {
  const folders = globSync(join(import.meta.dirname, '../../../test/released/*/*/vault'));
  expect(folders).not.toEqual([]);
  for (const folder of folders) expect(await storedPlanFindings(createRunStore({ folder }))).toEqual([]);
});

it('reads only the beginning of a plan that is masked', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'keelson-plans-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const readFile = vi.fn();
  const store = createRunStore<unknown, Plan>({ folder, fs: { ...realFileSystem, readFile } });
  await store.savePlan(digestOf(1), { steps: [] } as unknown as Plan);
  readFile.mockClear();
  expect(await storedPlanFindings(store)).toEqual([]);
  expect(readFile).not.toHaveBeenCalled();
});
