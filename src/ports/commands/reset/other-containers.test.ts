import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { otherContainers, UNSEEN } from './reset.ts';

const folder = mkdtempSync(join(tmpdir(), 'other-containers-'));
const at = (name: string): string => join(folder, name);
const server = createServer();
beforeAll(() => new Promise<void>((resolve) => server.listen(at('containerd.sock'), resolve)));
afterAll(() => {
  server.close();
  rmSync(folder, { recursive: true });
});

/** Makes a `ctr` that gives these answers to `-n NAMESPACE COMMAND`, and fails for anything else. */
function holds(answers: Readonly<Record<string, string>>): void {
  const cases = Object.entries(answers).map(([asked, said]) => `*" ${asked} "*) printf '${said}';;`);
  const text = `#!/bin/sh\ncase " $* " in\n${cases.join('\n')}\n*) exit 1;;\nesac\n`;
  writeFileSync(at('ctr'), text, { mode: 0o755 });
}

function run(socket = 'containerd.sock', seen = 'none'): { status: number | null; said: string[] } {
  const [program, ...args] = otherContainers(at(socket), 'all', at('state'), at(seen)).argv;
  const env = { PATH: `${folder}:/usr/bin:/bin` };
  const { status, stdout } = spawnSync(program, args, { env, encoding: 'utf8' });
  return { status, said: stdout.split('\n').filter((line) => line !== '') };
}

const ours = {
  version: '',
  'namespaces ls -q': 'k8s.io\\n',
  'k8s.io containers ls -q': 'pod-1\\npod-2\\n',
  'k8s.io tasks ls -q': 'pod-1\\npod-2\\n',
};

it('finds nobody beside pods', () => {
  holds(ours);
  expect(run()).toEqual({ status: 0, said: [] });
});

it('counts images, and what is left without any, of other namespaces', () => {
  holds({
    ...ours,
    'namespaces ls -q': 'k8s.io\\nbuildkit\\ndefault\\nempty\\nmoby\\n',
    'k8s.io tasks ls -q': 'pod-1\\ntheirs\\n',
    'default containers ls -q': '',
    'default images ls -q': 'docker.io/library/a:1\\n',
    'moby containers ls -q': 'web\\n',
    'moby images ls -q': '',
    'buildkit containers ls -q': '',
    'buildkit images ls -q': '',
    'buildkit snapshots ls': 'KEY PARENT KIND\\ncache-1       Committed\\n',
    'buildkit content ls -q': 'sha256:1\\n',
    'empty containers ls -q': '',
    'empty images ls -q': '',
    'empty snapshots ls': 'KEY PARENT KIND\\n',
    'empty content ls -q': '',
  });
  expect(run()).toEqual({
    status: 0,
    said: ['k8s.io/theirs', 'buildkit/cache-1', 'buildkit/sha256:1', 'default/docker.io/library/a:1', 'moby/web'],
  });
});

it('says so when it cannot look, unless there is nothing or a reset has looked', () => {
  const state = (is: string) => writeFileSync(at('systemctl'), `#!/bin/sh\necho ${is}\n`, { mode: 0o755 });
  holds({});
  state('inactive');
  expect(run()).toEqual({ status: 0, said: [] });
  mkdirSync(at('state/io.containerd.metadata.v1.bolt'), { recursive: true });
  expect(run().status).toBe(UNSEEN);
  expect(run('gone.sock').status).toBe(UNSEEN);
  expect(run('gone.sock', 'state').status).toBe(0);
  // containerd may have been started since the reset looked.
  state('active');
  expect(run('gone.sock', 'state').status).toBe(74);
  holds({ ...ours, 'namespaces ls -q': 'k8s.io\\ndefault\\n' });
  expect(run().status).toBe(74);
});
