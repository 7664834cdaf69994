import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { errorCodes } from '../model/codes.ts';

const ROOT = join(import.meta.dirname, '../..');
const ADVICE = ['src/{checks,diagnosis}/**/*.ts', 'src/model/{explanations.ts,codes/*.ts}', 'docs/{,guides/}*.md'];

// From 1.32 on, kubeadm's package does not depend on cri-tools, and bundles have only ctr.
it('no advice needs crictl, which machines lack', () => {
  const files = globSync(ADVICE, { cwd: ROOT }).filter((file) => !file.endsWith('.test.ts'));
  expect(files).toContain('docs/limits.md');
  expect(files.filter((file) => /crictl [a-z]/.test(readFileSync(join(ROOT, file), 'utf8')))).toEqual([]);
});

/** Matches advice that sends the user to a log, or that names no action. */
const SENDS_AWAY =
  /journalctl|kubectl[^.'`]* logs (?:-|\$)|\b(?:read|check|see|look at|and at) (?:the|its|their)(?: \S+)? logs?\b|(?:read|look at) \/var\/log|(?:fix|remove|repair|find) the cause|fix what|look at the machine/i;

it('no code’s advice sends the user to a log, or only says to fix the cause', () => {
  expect(Object.entries(errorCodes).filter(([, { action }]) => SENDS_AWAY.test(action))).toEqual([]);
});

/** These files may name a log. */
const EXEMPT = [
  // They hold no advice, or the background that `keelson explain` gives.
  /\.test\.ts$|\/testing\/|model\/explanations\.ts$/,
  // keelson does not manage these clusters yet, so it has no repair to offer.
  /checks\/inspect\/|src\/adoption\//,
  // keelson does not read the kernel's log, and has found these others empty or cut short.
  /etcd-disk-space\.ts$|restore-pods\.ts$/,
];

it('no other advice does either', () => {
  const files = globSync('src/**/*.ts', { cwd: ROOT }).filter((file) => !EXEMPT.some((form) => form.test(file)));
  expect(files).toContain('src/checks/status/nodes.ts');
  const lines = files.flatMap((file) =>
    readFileSync(join(ROOT, file), 'utf8')
      .split('\n')
      .filter((line) => !/^\s*(?:\/\/|\/?\*)/.test(line) && SENDS_AWAY.test(line))
      .map((line) => `${file}: ${line.trim()}`),
  );
  expect(lines).toEqual([]);
});
