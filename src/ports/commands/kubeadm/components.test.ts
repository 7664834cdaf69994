import { spawn, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { copyFileSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { nodeIn } from '../../../facts/node.ts';
import type { ReadCommand } from '../../command.ts';
import { componentManifests } from './components.ts';
import { nodeState } from './kubeadm.ts';

const canRun = process.platform === 'linux';
let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'components-'));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

function run({ argv, stdin }: ReadCommand, more: Readonly<Record<string, string>> = {}) {
  const [name, ...args] = argv;
  const env = { PATH: `${folder}:/usr/sbin:/usr/bin:/sbin:/bin`, LC_ALL: 'C', XDG_RUNTIME_DIR: folder, ...more };
  return spawnSync(name, args, { input: String(stdin ?? ''), env, encoding: 'utf8', cwd: '/' });
}

describe.runIf(canRun)('the manifests that kubeadm makes', () => {
  const kubeadm = (text: string): void =>
    writeFileSync(join(folder, 'kubeadm'), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  const dryRun = `for f; do :; done; echo "$*" | sed 's/ --config .*//' >${'$'}{0%/*}/log
for n in kube-apiserver kube-scheduler; do { echo "$n"; cat "$f"; } >"$KUBEADM_INIT_DRYRUN_DIR/$n.yaml"; done`;

  it('are told by name, with a stamp, and made once', () => {
    kubeadm(dryRun);
    const { status, stdout, stderr } = run(componentManifests('kind: x\n'));
    expect(status).toBe(0);
    const told = stdout.split('\n').filter((line) => line !== '');
    const texts = told.map((line) => line.split('|')).map(([name, text = '']) => [name, atob(text)]);
    expect(texts).toEqual([
      ['kube-apiserver', 'kube-apiserver\nkind: x\n'],
      ['kube-scheduler', 'kube-scheduler\nkind: x\n'],
    ]);
    expect(readFileSync(join(folder, 'log'), 'utf8')).toBe('init phase control-plane all --dry-run\n');
    expect(stderr).toMatch(/^\d+-\d+-\d+-[\d.]+[+-]{5}\n$/);
    rmSync(join(folder, 'log'));
    const again = run(componentManifests('kind: x\n', stderr.trim()));
    expect([again.status, again.stdout, existsSync(join(folder, 'log'))]).toEqual([77, '', false]);
    // The stamp differs if another directory of CAs exists, or another kubeadm.
    expect(run(componentManifests('kind: x\n', stderr.trim().replace(/.$/, '?'))).status).toBe(0);
  });

  it('have no proxy, whatever the machine has for its other programs', () => {
    kubeadm('env >"$KUBEADM_INIT_DRYRUN_DIR/kube-apiserver.yaml"');
    const { stdout } = run(componentManifests('kind: x\n'), { HTTPS_PROXY: 'http://10.0.0.1:3128', no_proxy: 'x' });
    expect(atob(stdout.split('|')[1] ?? '')).toMatch(/^(?![\s\S]*HTTPS_PROXY)[\s\S]*no_proxy=x/);
  });

  it('are none where kubeadm refuses, or is missing', () => {
    kubeadm('echo "error: no" >&2; exit 3');
    const refused = run(componentManifests('kind: x\n'));
    expect([refused.status, refused.stdout, refused.stderr]).toEqual([3, '', 'error: no\n']);
    rmSync(join(folder, 'kubeadm'));
    expect(run(componentManifests('kind: x\n')).status).toBe(127);
  });
});

it.runIf(canRun)('the addresses of Services, which IPVS puts on each node, are not among the machine’s own', () => {
  const listed = [
    '2: eth0    inet 10.77.0.20/24 brd 10.77.0.255 scope global eth0',
    '5: kube-ipvs0    inet 10.96.0.1/32 scope global kube-ipvs0',
    '5: kube-ipvs0    inet6 fd00:96::1/128 scope global',
  ];
  writeFileSync(join(folder, 'ip'), `#!/bin/sh\necho '${listed.join('\n')}'\n`, { mode: 0o755 });
  const { stdout } = run(nodeState([]));
  expect(nodeIn({ exitCode: 0, stdout, stderr: '' }).addresses).toEqual(new Set(['10.77.0.20']));
});

describe.runIf(canRun)('the processes of components', () => {
  it('are told with what they were started with', async () => {
    const program = join(folder, 'kube-controller-manager');
    copyFileSync('/bin/sleep', program);
    const child = spawn(program, ['60'], { argv0: 'kube-controller-manager' });
    await once(child, 'spawn');
    const [name, ...args] = nodeState([]).argv;
    const { stdout } = spawnSync(name, args, { encoding: 'utf8' });
    child.kill();
    const fact = nodeIn({ exitCode: 0, stdout, stderr: '' });
    const digest = createHash('sha256').update('kube-controller-manager\u000060\u0000').digest('hex');
    // Other such processes may run on this computer.
    expect(fact.componentArguments.get('kube-controller-manager')).toContain(digest);
  });
});
