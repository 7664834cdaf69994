import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

const ROOT = join(import.meta.dirname, '../..');
const ADVICE = ['src/{checks,diagnosis}/**/*.ts', 'src/model/{explanations.ts,codes/*.ts}', 'docs/{,guides/}*.md'];

// From 1.32 on, kubeadm's package does not depend on cri-tools, and bundles have only ctr.
it('no advice needs crictl, which machines lack', () => {
  const files = globSync(ADVICE, { cwd: ROOT }).filter((file) => !file.endsWith('.test.ts'));
  expect(files).toContain('docs/limits.md');
  expect(files.filter((file) => /crictl [a-z]/.test(readFileSync(join(ROOT, file), 'utf8')))).toEqual([]);
});
