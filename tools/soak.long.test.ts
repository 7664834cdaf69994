import { join } from 'node:path';
import { expect, it } from 'vitest';
import { runCommand } from './lib/run-command.ts';

const soak = (...args: string[]) =>
  runCommand([process.execPath, 'tools/soak.ts', '--jobs', '1', ...args], { cwd: join(import.meta.dirname, '..') });

it.each([
  ['the journal is written after the act', 'journal-first'],
  ['looking at a file changes its time', 'asking-is-free'],
  ['the journal tells all that a step has seen', 'secrets-kept'],
  ['members are hardened with the full list', 'comes-to-its-end'],
  ['GitOps can start members during a restore', 'one-writer'],
])('random lives find that %s', async (fault, invariant) => {
  const { code, output } = await soak('--planted', '600', fault);
  expect(output).toMatch(new RegExp(`${fault}\\n  --seed \\d+ breaks ${invariant}, `));
  expect(code).toBe(0);
});

it('a life that fails is printed as its shortest sequence, and the exit code is 1', async () => {
  const { code, output } = await soak('--seed', '1', 'journal is written');
  expect(output).toMatch(
    /^FAILED: node tools\/soak.ts --seed 1\n {2}the cluster: .*\n(?: {2}\d\. .*\n){0,2} {2}then .*\n {2}breaks journal-first: /,
  );
  expect(code).toBe(1);
});
