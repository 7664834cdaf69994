import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { thisOperator } from '../open/local.ts';
import { claim } from './work-lock.ts';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'keelson-claim-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

it('keeps the directory from a run in another container, whose process cannot be seen', async () => {
  const file = join(folder, 'owner.json');
  const own = await thisOperator('bundle create');
  writeFileSync(file, JSON.stringify({ ...own, operatorPidNamespace: 'pid:[4026532201]' }));
  await expect(claim(folder)).rejects.toMatchObject({ code: 'bundle.busy', action: expect.stringContaining(file) });
  // An older version has not written where the pid counts.
  writeFileSync(file, JSON.stringify({ ...own, operatorMachineId: '', operatorPidNamespace: undefined }));
  const leave = await claim(folder);
  await expect(claim(folder)).rejects.toMatchObject({ code: 'bundle.busy' });
  await leave();
  expect(existsSync(file)).toBe(false);
});
