import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { writeDeclarations } from './declarations.ts';
import { buildDist } from './dist.ts';

vi.mock('./declarations.ts');

let root: string;
const build = (types: boolean) => buildDist(root, { force: false, types });

beforeEach(() => {
  vi.mocked(writeDeclarations).mockReset().mockResolvedValue({ problem: undefined });
  root = mkdtempSync(join(tmpdir(), 'keelson-dist-'));
  mkdirSync(join(root, 'src'));
  const files = ['src/bin.ts', 'src/index.ts', 'package.json', 'package-lock.json'];
  for (const file of files) writeFileSync(join(root, file), file === 'package.json' ? '{"type":"module"}' : '{}');
  for (const path of ['src', ...files]) utimesSync(join(root, path), 1, 1);
});
afterEach(() => rmSync(root, { recursive: true }));

it('builds the program again only after a source has changed', async () => {
  const program = join(root, 'dist/bin.js');
  await build(false);
  const { ino } = statSync(program);
  await build(false);
  expect(statSync(program).ino).toBe(ino);
  writeFileSync(join(root, 'src/bin.ts'), 'console.log("changed");');
  await build(false);
  expect(execFileSync(process.execPath, [program], { encoding: 'utf8', env: {} })).toBe('changed\n');
  expect(writeDeclarations).not.toHaveBeenCalled();
});

it('writes the declarations once for each bundle', async () => {
  for (const times of [1, 2]) {
    await buildDist(root, { force: true, types: false });
    await build(true);
    await build(true);
    expect(writeDeclarations).toHaveBeenCalledTimes(times);
  }
});

it('fails each time while the declarations cannot be written', async () => {
  vi.mocked(writeDeclarations).mockResolvedValue({ problem: 'a type error' });
  await expect(build(true)).rejects.toThrow('a type error');
  await expect(build(true)).rejects.toThrow('a type error');
});
