import { spawnSync } from 'node:child_process';
import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { tryServer } from './other-version.ts';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'try-server-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

/** Tries an API server. `run` is what `ctr run` does in its place. */
function tries(run: string, patience = 1): { status: number | null; said: string; asked: string } {
  const [killed, asked] = [join(folder, 'killed'), join(folder, 'asked')];
  const ctr = `#!/bin/sh
case "$*" in
  *' tasks kill '*) echo >${killed} ;;
  *' run '*)
    printf '%s\\n' "$*" >${asked}
    ${run}
    ;;
esac
`;
  writeFileSync(join(folder, 'ctr'), ctr);
  chmodSync(join(folder, 'ctr'), 0o755);
  const mounts = [
    { hostPath: folder, mountPath: '/pki', readOnly: true },
    { hostPath: `${folder}/none`, mountPath: '/none', readOnly: false },
  ];
  const { argv } = tryServer(
    '/run/c.sock',
    'image',
    mounts,
    ['kube-apiserver', '--bind-address=10.0.0.1', '--v=2'],
    patience,
  );
  const [program, ...words] = argv;
  const env = { ...process.env, PATH: `${folder}:${process.env.PATH}` };
  const { status, stdout } = spawnSync(program, words, { encoding: 'utf8', env });
  return { status, said: stdout.trim(), asked: existsSync(asked) ? readFileSync(asked, 'utf8').trim() : '' };
}

/** Returns a command that prints the server's log line about a failed connection to etcd. */
const failedConnection = (channel: number): string =>
  `echo 'W1223 [core] [Channel #${channel} SubChannel #${channel + 1}] grpc: addrConn.createTransport failed to connect to {Addr: "127.0.0.1:2379"}'`;

it('a server that waits for etcd has accepted everything, and is ended', () => {
  const { status, asked } = tries(
    `${[1, 1, 1].map(failedConnection).join('; ')}
    until [ -e ${folder}/killed ]; do sleep 0.05; done`,
  );
  expect(status).toBe(0);
  expect(asked).toMatch(
    new RegExp(` run --rm --mount type=bind,src=${folder},dst=/pki,options=rbind:ro image \\S+ kube-apiserver --v=2$`),
  );
});

it('a server that refuses a setting says which', () => {
  const line = 'E1223 05:54:21.566771       1 run.go:72] "command failed" err="the expiration must be longer"';
  expect(tries(`echo '${line}' >&2; exit 1`)).toMatchObject({ status: 1, said: line });
});

it('the wait for a slow server follows the timeouts', () => {
  const refusesLate = `for n in $(seq 400); do [ ! -e ${folder}/killed ] || exit; sleep 0.05; done; echo 'Error: no such file'`;
  expect(tries(refusesLate, 0.01)).toMatchObject({ status: 0, said: '' });
});

it('a file that the server quotes is not passed on', () => {
  const start = 'E1226 03:08:55.064516 1 run.go:72] "command failed" err=';
  const lines = [`${start}<`, "\tObject 'Kind' is missing in 'token: secret", "\tlisten: secret'", ' >'];
  expect(tries(`cat <<'END'\n${lines.join('\n')}\nEND\nexit 1`)).toMatchObject({
    status: 1,
    said: `${start}"Object 'Kind' is missing in the file"`,
  });
});

it('a server with an admission configuration is tried without the proxy that would wait for etcd first', () => {
  const file = '--admission-control-config-file=/a.yaml';
  const last = (...argv: readonly string[]) => tryServer('/run/c.sock', 'image', [], argv).argv.slice(-2);
  expect(last(file, '--peer-ca-file=/ca')).toEqual([file, '--feature-gates=UnknownVersionInteroperabilityProxy=false']);
  expect(last(file, '--feature-gates=kube:A=true')[1]).toMatch(/^--feature-gates=kube:Unknown/);
});

it('a server that refuses a file after its first connections to etcd says which', () => {
  const line =
    'E1223 05:54:21.566771       1 run.go:72] "command failed" err="loading audit policy file: no such file"';
  const run = `${[1, 3, 5].map(failedConnection).join('; ')}; sleep 1; echo '${line}' >&2; exit 1`;
  expect(tries(run)).toMatchObject({ status: 1, said: line });
});

it.each([
  'ctr: failed to mount: permission denied',
  'E1223 05:54:21.566771       1 run.go:72] "command failed" err="failed to create listener: failed to listen on [::]:6443"',
])('what may come from the trial itself counts for nothing: %s', (line) => {
  expect(tries(`echo '${line}' >&2; exit 1`)).toMatchObject({ status: 0, said: '' });
});
