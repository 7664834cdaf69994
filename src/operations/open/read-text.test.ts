import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { readText } from './read-text.ts';

const folder = mkdtempSync(join(tmpdir(), 'keelson-read-text-'));
afterAll(() => rmSync(folder, { recursive: true }));

it('advises -f - for a pipe that has been read before, and not for an empty file', async () => {
  const [pipe, file] = [join(folder, 'pipe'), join(folder, 'file')];
  execFileSync('mkfifo', [pipe]);
  const passed = async (text: string) => (await Promise.all([readText(pipe), writeFile(pipe, text)]))[0];
  expect(await passed('kind: Cluster\n')).toBe('kind: Cluster\n');
  await expect(passed('')).rejects.toMatchObject({
    code: 'config.unreadable',
    action: expect.stringContaining('-f -'),
  });
  await writeFile(file, '');
  expect(await readText(file)).toBe('');
});
