import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { hasMark, MARK } from './mark.ts';

const SRC = join(import.meta.dirname, '..');
const textOf = (file: string): string => readFileSync(join(SRC, file), 'utf8');

function mentioning(pattern: string, words: RegExp): string[] {
  const files = globSync(pattern, { cwd: SRC }).filter((file) => !file.endsWith('.test.ts'));
  return files.filter((file) => words.test(textOf(file))).sort();
}

it.each([
  ['# Written by keelson.\nversion = 2\n', true],
  ['#!/bin/sh\n# Written by keelson.\nexit 0\n', true],
  ['# Copied from a file that began with\n# Written by keelson.\n', false],
  ['# Written by keelson. Now it is mine.\n', false],
  ['#!/bin/sh', false],
  [undefined, false],
])('the text %j has the mark: %s', (text, is) => {
  expect(hasMark(text)).toBe(is);
});

it('only one module spells the mark out', () => {
  expect(mentioning('**/*.ts', /Written by keelson\\?\./)).toEqual(['model/mark.ts']);
});

it('a script that spells the mark out has it as its own, or compares with exactly this line', () => {
  const scripts = mentioning('**/*.sh', /written by keelson/i);
  expect(scripts.filter((file) => !hasMark(textOf(file)))).toEqual(['ports/commands/preflight/balancer-use.sh']);
  expect(textOf('ports/commands/preflight/balancer-use.sh')).toContain(`[ "$first" != '${MARK}' ]`);
});
