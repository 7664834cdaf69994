import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { go, goProblem } from './go.ts';
import { graphOf, requirementsOf } from './go-graph.ts';
import { graphPrograms } from './graph-programs.ts';

/** Puts a `go` into the PATH whose first build fails with this message. */
function goThatFailsOnce(message: string, version = 'go1.27.0'): void {
  const directory = mkdtempSync(join(tmpdir(), 'keelson-go-'));
  const script = `#!/bin/sh
[ "$1" != version ] || exec echo go version ${version} linux/amd64
mkdir "$0.failed" 2>/dev/null || exec echo built
echo '${message}' >&2
exit 1
`;
  writeFileSync(join(directory, 'go'), script, { mode: 0o755 });
  vi.stubEnv('PATH', `${directory}${delimiter}${process.env.PATH}`);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true });
  });
}

test.each([
  ['go1.27.0', null],
  ['go1.40rc1', null],
  ['go1.26.8', 'Go 1.27 or newer is needed, and the PATH has 1.26.8'],
  ['unknown', 'Go 1.27 or newer is needed, and the PATH has none'],
])('the lab needs Go 1.27: %s', async (version, problem) => {
  goThatFailsOnce('', version);
  expect(await goProblem()).toBe(problem);
});

test('an interrupted download is tried again', async () => {
  goThatFailsOnce('a.go:3:2: example.com/a@v1.0.0: Get "https://proxy.example/a.zip": net/http: TLS handshake timeout');
  expect(await go(['build'])).toBe('built\n');
});

test('an error of the compiler ends the build', async () => {
  goThatFailsOnce('a.go:3:2: undefined: timeout');
  await expect(go(['build'])).rejects.toThrow('undefined: timeout');
});

test('excluded and replaced versions are no requirements', () => {
  const goMod =
    'require a v1.0.0\nrequire (\n\tb v2.0.0 // indirect\n)\nexclude (\n\tb v2.1.0\n)\nreplace c => c v3.0.0\n';
  expect(Object.fromEntries(requirementsOf(goMod))).toEqual({ a: 'v1.0.0', b: 'v2.0.0' });
});

test('the shared graph has the versions of the recipes, and no other', () => {
  const missing = graphPrograms.map(({ module }) => module).filter((module) => graphOf(module) === null);
  expect(missing, 'run `npm run go-graph`').toEqual([]);
  expect(graphOf({ path: 'k8s.io/kubernetes', version: 'v1.35.4' })).toBeNull();
});
