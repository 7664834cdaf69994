import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { expect, it } from 'vitest';
import { excerpt, readmeOutputs } from './outputs.ts';

it('the README’s cluster.yaml makes a healthy cluster, and the picture of its plan has a diff and the quorum', async () => {
  const { plan, statusPage } = await readmeOutputs(readFileSync(join(import.meta.dirname, '../../README.md'), 'utf8'));
  expect(statusPage).toContain('Healthy');
  const shown = excerpt(plan).map(stripVTControlCharacters);
  expect(shown.join('\n')).toMatch(/--snapshot-count=50000\n.*2 of 3 members stay up.*\n\.\.\.\n\d+ steps/s);
  expect(shown.length).toBeLessThan(25);
});
