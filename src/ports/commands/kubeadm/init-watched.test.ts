import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeEach, expect, it } from 'vitest';
import { withRunDirectory } from '../../../../test/run-directory.ts';
import { Secret } from '../../../model/secret.ts';
import { kubeadm } from './kubeadm.ts';

const folder = mkdtempSync(join(tmpdir(), 'init-'));
afterAll(() => rmSync(folder, { recursive: true }));

function program(name: string, text: string): void {
  writeFileSync(join(folder, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
}

beforeEach(() => {
  program('sleep', 'exec /bin/sleep 0.02');
  writeFileSync(join(folder, 'n'), '0');
});

/** Makes `ls -t` find a newer log of the API server each time, until the server was started so often. */
function starts(howOften: number): void {
  program(
    'ls',
    `n=$(cat ${folder}/n); [ $n -ge ${howOften} ] || echo $((n+1)) >${folder}/n; echo "/var/log/pods/a/$n.log"`,
  );
}

function run(more: Readonly<Record<string, string>> = {}) {
  const [name, ...args] = withRunDirectory(folder, kubeadm('init', new Secret('kind: x\n')).argv);
  const env = { PATH: `${folder}:/usr/bin:/bin`, LC_ALL: 'C', ...more };
  const started = performance.now();
  const { status, stdout } = spawnSync(name, args, { input: 'kind: x\n', env, encoding: 'utf8' });
  return { status, stdout, ms: performance.now() - started };
}

it('ends with kubeadm, as kubeadm ends, and nothing holds its output open', () => {
  starts(1);
  program('sleep', 'exec /bin/sleep 3');
  program('kubeadm', 'echo said >&2; exit 3');
  const { status, stdout, ms } = run();
  expect([status, stdout]).toEqual([3, 'said\n']);
  expect(ms).toBeLessThan(2_000);
});

it('waits for an API server that is started again and then runs', () => {
  starts(4);
  program('kubeadm', 'exec /bin/sleep 0.5');
  expect(run()).toMatchObject({ status: 0, stdout: '' });
});

it('ends a kubeadm that waits for an API server which ends again and again', () => {
  starts(100);
  program('kubeadm', 'exec /bin/sleep 20');
  const { status, stdout, ms } = run();
  expect(status).toBe(143);
  expect(stdout).toBe('keelson: kube-apiserver ends again and again; kubeadm need not wait for it\n');
  expect(ms).toBeLessThan(5_000);
});

it('asks the cluster directly, whatever proxy systemd gives to all services', () => {
  starts(1);
  program('kubeadm', 'env');
  const { stdout } = run({ HTTPS_PROXY: 'http://10.0.0.1:3128', http_proxy: 'http://10.0.0.1:3128', TERM: 'dumb' });
  expect(stdout).toContain('TERM=dumb');
  expect(stdout).not.toMatch(/https?_proxy/i);
});
