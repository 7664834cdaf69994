import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { helmVersion } from './helm.ts';

function versionOf(printed: string): Promise<number> {
  const bin = mkdtempSync(join(tmpdir(), 'keelson-helm-'));
  writeFileSync(join(bin, 'helm'), `#!/bin/sh\nprintf %s ${printed}\n`, { mode: 0o755 });
  vi.stubEnv('PATH', bin);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(bin, { recursive: true });
  });
  return helmVersion();
}

it.each([
  ['v3.13.0', 313],
  ['v4.0.5', 400],
  ['v4.0.10', 400],
  ['v4.1.0', 401],
  // A helm that was built without a release's flags prints no patch version.
  ['v4.3', 403],
])('accepts helm %s', async (printed, version) => {
  expect(await versionOf(printed)).toBe(version);
});

it.each([
  ['v3.12.3', 'the version of helm is v3.12.3'],
  ['v4.0.0-rc.1', 'server-side apply'],
  ['v4.0.4', 'server-side apply'],
])('refuses helm %s', async (printed, says) => {
  await expect(versionOf(printed)).rejects.toMatchObject({
    code: 'kube.chart',
    message: expect.stringContaining(says),
    action: expect.stringContaining('4.0.5'),
  });
});
