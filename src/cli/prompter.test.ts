import { PassThrough } from 'node:stream';
import { expect, it } from 'vitest';
import { terminalPrompter } from './prompter.ts';

function terminal() {
  const [input, output] = [new PassThrough(), new PassThrough()];
  let shown = '';
  output.on('data', (text: Buffer) => {
    shown += text.toString('utf8');
  });
  return { input, output, shown: () => shown };
}

const moment = () => new Promise((resolve) => setTimeout(resolve, 20));

it('an answered question writes nothing more when the run that follows is interrupted', async () => {
  const cancel = new AbortController();
  const { input, output, shown } = terminal();
  const answer = terminalPrompter(cancel.signal, { input, output }).confirm('Apply this plan?');
  await moment();
  input.write('y');
  expect(await answer).toBe(true);
  await moment();
  const before = shown();
  cancel.abort();
  await moment();
  expect(shown()).toBe(before);
});

it('an open question ends with the signal', async () => {
  const cancel = new AbortController();
  const { input, output } = terminal();
  const answer = terminalPrompter(cancel.signal, { input, output }).text('Type the name', '');
  await moment();
  cancel.abort();
  await expect(answer).rejects.toMatchObject({ code: 'interrupted' });
});

it.each(['confirm', 'text', 'password'] as const)('Ctrl-D ends an open question of the kind %s', async (kind) => {
  const { input, output, shown } = terminal();
  const answer = terminalPrompter(new AbortController().signal, { input, output })[kind]('What now?', '');
  await expect.poll(shown).toContain('What now?');
  input.write('\u0004');
  await expect(answer).rejects.toMatchObject({ code: 'interrupted' });
});
