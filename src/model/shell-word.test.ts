import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { plainSigns } from '../cli/plain-signs.ts';
import { escapeControls, wrap } from '../cli/views/human/text.ts';
import { kubectl, wordsFor } from './advice.ts';
import { commandText, lastWord, pathWord, word } from './shell-word.ts';

const PIECES = [...' \'"\\$`!*?~#;&|<>(){}[]=%-\n\t\u001b\u202e’“é字a0', '$(echo x)', '\\n', '\\c', '  '];
const texts = ['', ...PIECES, ...PIECES.flatMap((a) => PIECES.map((b) => a + b))];

function wordsIn(shell: string, line: string): string[] {
  const env = { ...process.env, HOME: '/home/ann' };
  return execFileSync(shell, ['-c', `printf '%s\\0' ${line}`], { encoding: 'utf8', env })
    .split('\0')
    .slice(0, -1);
}

it.each([
  ['bash', texts],
  ['sh', texts.filter((text) => !text.endsWith('\n'))],
])('%s reads the original words from the screen, also from a terminal without UTF-8', (shell, words) => {
  const shown = plainSigns(escapeControls(commandText(...words)), { LANG: 'C' });
  expect(shown).not.toContain('\n');
  expect(wordsIn(shell, shown)).toEqual(words);
});

it('a narrow terminal breaks no word', () => {
  expect(wrap(commandText(...texts), 1)).toEqual(texts.map(word));
  expect(wrap("it can't start, and won't", 8)).toEqual(["it can't", 'start,', 'and', "won't"]);
});

it('quotes only what needs it', () => {
  expect(commandText('apply', 'plans/a-1.json', 'my plan', '')).toBe("apply plans/a-1.json 'my plan' ''");
  expect(wordsFor(kubectl('delete', 'role', 'all $(id)'))).toBe("run kubectl delete role 'all $(id)'");
});

it('lets no path and no name pass for a flag', () => {
  const paths = ['-x.plan', '-', '~/my key', '~ann'].map(pathWord).join(' ');
  expect(wordsIn('sh', paths)).toEqual(['./-x.plan', '-', '/home/ann/my key', '~ann']);
  expect(['all', '--all'].map(lastWord)).toEqual(['all', '-- --all']);
});
