import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { bundle } from './bundle.ts';

let root: string;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'keelson-bundle-'));
  put('node_modules/old/package.json', '{"name":"old","main":"index.js"}');
  put('node_modules/old/index.js', 'exports.half = (n) => n / 2;');
  put('node_modules/new/package.json', '{"name":"new","type":"module","main":"index.js"}');
  put('node_modules/new/index.js', 'export const half = (n) => n / 2;');
});
afterEach(() => rmSync(root, { recursive: true }));

function put(path: string, text: string): void {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), text);
}

it('refuses to load a CommonJS package with import(), whose exports would have no names in the built program', async () => {
  put('src/bin.ts', "void import('old').then(({ half }) => console.log(half(4)));");
  await expect(bundle(root)).rejects.toThrow('src/bin.ts loads old with import()');
  put('src/bin.ts', "void import('new').then(({ half }) => console.log(half(4)));");
  await bundle(root);
  put('src/bin.ts', "void import('./half.ts').then(({ half }) => console.log(half(4)));");
  put('src/half.ts', "export { half } from 'old';");
  await bundle(root);
});

it('holds the text of shell files, and refuses a program that would read one', async () => {
  const reader = readFileSync(new URL('../../src/model/shell-file.ts', import.meta.url), 'utf8');
  put('src/model/shell-file.ts', reader);
  put('src/steps/hello.sh', '#!/bin/sh\n# Why.\nif true; then\n  printf \'%s\\\\n\' "$1" # $& `x`\nfi\n');
  const imported = "import { shellFile } from './model/shell-file.ts';\n";
  put('src/bin.ts', `${imported}process.stdout.write(shellFile(\n  import.meta.url,\n  './steps/hello.sh',\n));`);
  await bundle(root);
  rmSync(join(root, 'src'), { recursive: true });
  const sent = execFileSync(process.execPath, [join(root, 'dist/bin.js')], { encoding: 'utf8' });
  expect(sent).toBe('if true; then\nprintf \'%s\\\\n\' "$1" # $& `x`\nfi');
  put('src/model/shell-file.ts', reader);
  put('src/bin.ts', `${imported}const path = './steps/hello.sh';\nconsole.log(shellFile(import.meta.url, path));`);
  await expect(bundle(root)).rejects.toThrow('in a way that the build does not see');
});

it('keeps characters outside ASCII, and refuses those that it cannot keep', async () => {
  put('src/bin.ts', "console.log(/^µ😀$/u.test('µ😀'), ((parts) => parts[0])`→`);");
  await bundle(root);
  expect(started()).toBe('true →\n');
  put('src/bin.ts', 'console.log(String.raw`→`);');
  await expect(bundle(root)).rejects.toThrow('would have an escape');
});

function started(...args: readonly string[]): string {
  const env = { NODE_COMPILE_CACHE: join(root, 'cache') };
  return execFileSync(process.execPath, [join(root, 'dist/bin.js'), ...args], { encoding: 'utf8', env });
}

const cacheOf = (command: string): string => join(root, `cache/keelson-${process.getuid?.()}`, command);

it('never runs bytecode that is damaged or of another build, and needs no cache', async () => {
  for (const word of ['first', 'other']) {
    put('src/bin.ts', `process.stdout.write('${word}');`);
    await bundle(root);
    expect([started('plan'), started('plan')]).toEqual([word, word]);
  }
  const whole = readFileSync(cacheOf('plan'), 'latin1');
  for (const damaged of [whole.replace('other', 'wrong'), whole.slice(0, 100), '']) {
    writeFileSync(cacheOf('plan'), damaged, 'latin1');
    expect(started('plan')).toBe('other');
  }
  rmSync(join(root, 'cache'), { recursive: true });
  put('cache', 'no directory');
  expect(started('plan')).toBe('other');
});

it('writes the bytecode again only after a run that has got further', async () => {
  put('src/bin.ts', "if (!process.argv.includes('--help')) void import('node:os');");
  await bundle(root);
  started('plan', '--help');
  const writes = (...args: readonly string[]): boolean => {
    utimesSync(cacheOf('plan'), 0, 0);
    started('plan', ...args);
    return statSync(cacheOf('plan')).mtimeMs > 0;
  };
  expect([writes('--help'), writes(), writes(), writes('--help')]).toEqual([false, true, false, false]);
});
