import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { nodeLogs } from './node-logs.ts';

const folder = mkdtempSync(join(tmpdir(), 'words-'));
afterAll(() => rmSync(folder, { recursive: true }));

function program(name: string, text: string): void {
  writeFileSync(join(folder, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
}

it('gives the first line of a long log, too: etcd prints all of its flags after its complaint', () => {
  const usage = Array.from({ length: 40 }, (_, n) => `--flag-${n}`);
  writeFileSync(join(folder, '0.log'), `${['flag provided but not defined: -x', ...usage].join('\n')}\n`);
  program('find', `case $* in */etcd/*) echo "1.5 ${folder}/0.log";; esac`);
  const [name, ...args] = nodeLogs(10).argv;
  const env = { PATH: `${folder}:/usr/bin:/bin`, LC_ALL: 'C' };
  const { stdout } = spawnSync(name, args, { env, encoding: 'utf8' });
  const log = stdout.split('\n').filter((line) => line.startsWith('log|'));
  expect([log.length, log[0], log.at(-1)]).toEqual([
    26,
    'log|etcd|0|flag provided but not defined: -x',
    'log|etcd|0|--flag-39',
  ]);
});

it.each([
  ['the reason for a panic', 'panic: cannot parse'],
  ['the signal that has stopped etcd', '{"level":"info","msg":"received signal; shutting down","signal":"terminated"}'],
])('gives %s, however many lines follow it', (_case, said) => {
  const lines = ['started', said, ...Array.from({ length: 40 }, (_, n) => `frame ${n}`)];
  writeFileSync(join(folder, '0.log'), lines.map((line) => `2026-11-21T23:00:00Z stderr F ${line}\n`).join(''));
  program('find', `case $* in */etcd/*) echo "1.5 ${folder}/0.log";; esac`);
  const [name, ...args] = nodeLogs(10).argv;
  const { stdout } = spawnSync(name, args, { env: { PATH: `${folder}:/usr/bin:/bin` }, encoding: 'utf8' });
  expect(stdout).toContain(`log|etcd|0|2026-11-21T23:00:00Z stderr F ${said}\n`);
});

it('gives the newest containers’ last lines, and the kubelet’s words by what they are about', () => {
  for (const n of [0, 1, 2])
    writeFileSync(join(folder, `${n}.log`), `2026-11-21T23:00:0${n}Z stderr F Error: no ${n}\n`);
  // `find` names the oldest log first. The command has to sort by the time in front.
  program('find', `case $* in */kube-apiserver/*) for n in 0 1 2; do echo "10$n.5 ${folder}/$n.log"; done;; esac`);
  program('date', 'echo 140');
  program('systemctl', 'echo active');
  program(
    'journalctl',
    [
      `echo 'I1121 nothing to complain about'`,
      `echo 'E1121 pod_workers.go:1] "Error syncing pod, skipping" err="failed to \\"StartContainer\\" for \\"etcd\\""'`,
      `echo 'E1121 log.go:32] "RunPodSandbox from runtime service failed"'`,
      `echo 'E1121 kubelet.go:1] "Unable to register node"'`,
    ].join('\n'),
  );
  const [name, ...args] = nodeLogs(10).argv;
  const env = { PATH: `${folder}:/usr/bin:/bin`, LC_ALL: 'C' };
  const { status, stdout } = spawnSync(name, args, { env, encoding: 'utf8' });
  expect(status).toBe(0);
  // The `runs|` lines depend on what runs on this computer.
  const lines = stdout
    .trim()
    .split('\n')
    .filter((line) => !line.startsWith('runs|'));
  expect(lines).toEqual([
    'silent|kube-apiserver|38',
    'log|kube-apiserver|2|2026-11-21T23:00:02Z stderr F Error: no 2',
    'silent|kube-apiserver|39',
    'log|kube-apiserver|1|2026-11-21T23:00:01Z stderr F Error: no 1',
    'now|140',
    'kubelet-is|active',
    'pods|E1121 pod_workers.go:1] "Error syncing pod, skipping" err="failed to \\"StartContainer\\" for \\"etcd\\""',
    'pods|E1121 log.go:32] "RunPodSandbox from runtime service failed"',
    'kubelet|E1121 kubelet.go:1] "Unable to register node"',
  ]);
});

it('leaves out a file that the API server quotes, however long it is', () => {
  const lines = ["\tObject 'Kind' is missing in 'token: secret", ...Array.from({ length: 40 }, () => '\tkey: secret')];
  writeFileSync(join(folder, '0.log'), `${['started', ...lines].join('\n')}\n`);
  program('find', `case $* in */kube-apiserver/*) echo "1.5 ${folder}/0.log";; esac`);
  const [name, ...args] = nodeLogs(10).argv;
  const { stdout } = spawnSync(name, args, { env: { PATH: `${folder}:/usr/bin:/bin` }, encoding: 'utf8' });
  expect(stdout).toContain("Object 'Kind' is missing in the file");
  expect(stdout).not.toContain('secret');
});

it.each([
  [10, ['silent|kube-apiserver|10', 'log|kube-apiserver|3|']],
  [9, []],
])('counts a container whose log has been empty for %i s only if it cannot still be starting', (seconds, wanted) => {
  writeFileSync(join(folder, '3.log'), '');
  program('find', `case $* in */kube-apiserver/*) echo "100.5 ${folder}/3.log";; esac`);
  program('date', `echo ${100 + seconds}`);
  const [name, ...args] = nodeLogs(10).argv;
  const { stdout } = spawnSync(name, args, { env: { PATH: `${folder}:/usr/bin:/bin` }, encoding: 'utf8' });
  expect(stdout.split('\n').filter((line) => /^(?:log|silent)\|/.test(line))).toEqual(wanted);
});
