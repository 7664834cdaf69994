import { execFile, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeEach, expect, it } from 'vitest';
import { withRunDirectory } from '../../../../test/run-directory.ts';
import { Secret } from '../../../model/secret.ts';
import type { WriteCommand } from '../../command.ts';
import { kubeadmBeginJoin, kubeadmEndJoin, kubeadmKubeconfigs } from './kubeadm.ts';

const folder = mkdtempSync(join(tmpdir(), 'join-'));
afterAll(() => rmSync(folder, { recursive: true }));
const log = join(folder, 'log');

function program(name: string, text: string): void {
  // A background process of the last case may be starting the old file, which cannot be written then.
  rmSync(join(folder, name), { force: true });
  writeFileSync(join(folder, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
}

beforeEach(() => {
  rmSync(log, { force: true });
  // The last argument is the configuration, which is a secret.
  program(
    'kubeadm',
    `echo "kubeadm $*" | sed 's/ --config .*//' >>${log}; for f; do :; done; stat -c %a "$f" >>${log}; cat "$f"`,
  );
  program('systemctl', `echo "systemctl $*" >>${log}`);
  program('sleep', ':');
  program('sync', ':');
  // The API server refuses the first connection, is not ready at the second, and is ready at the third.
  program(
    'openssl',
    `n=$(cat ${folder}/n); echo $((n+1)) >${folder}/n; case $n in 0) exit 1;; 1) echo "HTTP/1.0 500 x";; *) echo "HTTP/1.0 200 OK";; esac`,
  );
  writeFileSync(join(folder, 'n'), '0');
});

const config = new Secret('token: abc\n');

function run(command: WriteCommand) {
  const [name, ...args] = withRunDirectory(folder, command.argv);
  const env = { PATH: `${folder}:/usr/bin:/bin`, LC_ALL: 'C' };
  const { status, stdout } = spawnSync(name, args, { input: 'token: abc\n', env, encoding: 'utf8' });
  return { argv: command.argv.slice(4), status, stdout, log: readFileSync(log, 'utf8').split('\n').slice(0, -1) };
}

const early =
  'preflight,control-plane-prepare/download-certs,control-plane-prepare/certs,control-plane-prepare/kubeconfig,check-etcd,kubelet-start';
const late = 'control-plane-prepare/control-plane,kubelet-wait-bootstrap,control-plane-join,wait-control-plane';

it('leaves etcd and all that stands on it for later', () => {
  expect(run(kubeadmBeginJoin(config)).log).toEqual([`kubeadm join --skip-phases ${late},etcd-join`, '600']);
});

it('starts the kubelet again when the API server is ready, while kubeadm waits for it', async () => {
  // kubeadm ends only after the kubelet was started again.
  const waits = `while ! grep -q systemctl ${log}; do /bin/sleep 0.01; done`;
  program('kubeadm', `echo "kubeadm $*" | sed 's/ --config .*//' >>${log}; ${waits}; echo joined`);
  const { argv, status, stdout, log: did } = run(kubeadmEndJoin(config, { address: 'fd00::1', port: 6443 }));
  expect(argv.at(-1)).toBe('[fd00::1]:6443');
  expect([status, stdout]).toEqual([0, 'joined\n']);
  // kubeadm and the restart run side by side: either may write first.
  expect(did.toSorted()).toEqual([
    `kubeadm join --skip-phases ${early},etcd-join`,
    'systemctl restart kubelet.service',
  ]);
  expect(readFileSync(join(folder, 'n'), 'utf8')).toBe('3\n');
  const left = () => readdirSync(join(folder, 'run/kubeadm'));
  await expect.poll(left).toEqual([]);
});

it('ends with kubeadm, whatever the API server does', () => {
  program('openssl', 'exit 1');
  program('sleep', 'exec /bin/sleep "$@"');
  program('kubeadm', `echo "kubeadm" >>${log}; echo error: no >&2; exit 3`);
  const { status, stdout, log: did } = run(kubeadmEndJoin(config, { address: 'fd00::1', port: 6443 }));
  expect([status, stdout, did]).toEqual([3, 'error: no\n', ['kubeadm']]);
});

it('leaves the configuration of another kubeadm alone, and takes away what a killed one has left', async () => {
  // Each kubeadm reads its configuration only when both have begun.
  program(
    'kubeadm',
    `[ $1 = init ] || exit 0; for f; do :; done; echo >${folder}/began.$$; until set -- ${folder}/began.* && [ $# = 2 ]; do /bin/sleep 0.01; done; cat "$f"`,
  );
  const left = join(folder, 'run/kubeadm/999999999');
  mkdirSync(join(folder, 'run/kubeadm'), { recursive: true, mode: 0o700 });
  writeFileSync(left, 'token: old\n');
  const env = { PATH: `${folder}:/usr/bin:/bin`, LC_ALL: 'C' };
  const [name, ...args] = withRunDirectory(folder, kubeadmKubeconfigs(['admin'], '').argv);
  const read = (): Promise<string> =>
    new Promise((resolve, reject) => {
      const child = execFile(name, args, { env }, (error, stdout) =>
        error === null ? resolve(stdout) : reject(error),
      );
      child.stdin?.end('kind: x\n');
    });
  expect(await Promise.all([read(), read()])).toEqual(['kind: x\n', 'kind: x\n']);
  expect(existsSync(left)).toBe(false);
});
