import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { artefactsProbe } from '../../src/facts/files.ts';
import { hostId } from '../../src/model/ids.ts';
import type { ReadCommand, WriteCommand } from '../../src/ports/command.ts';
import { putAside, putBack } from '../../src/ports/commands/etcd/restore.ts';
import { inspectArtefacts } from '../../src/ports/commands/files/files.ts';
import {
  clearData,
  encryptAside,
  forgetMachine,
  removeArtefacts,
  sweepFolders,
} from '../../src/ports/commands/reset/reset.ts';
import { nodesView, stackedConfig } from '../../src/testing/views/stacked.ts';

// Runs the scripts themselves with this computer's shell, on folders of their own. Commands that need a kubelet are tested on lab machines.

const linux = process.platform === 'linux';
let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'keelson-reset-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

function run(command: ReadCommand | WriteCommand): { exitCode: number; stdout: string; stderr: string } {
  const [program, ...args] = command.argv;
  const { status, stdout, stderr } = spawnSync(program, args, { encoding: 'utf8' });
  return { exitCode: status ?? -1, stdout, stderr };
}

function put(path: string, content = 'x'): string {
  const full = join(folder, path);
  mkdirSync(dirname(full), { recursive: true });
  writeFileSync(full, content);
  return full;
}

function left(path = ''): string[] {
  return readdirSync(join(folder, path), { recursive: true, encoding: 'utf8' }).sort();
}

describe.runIf(linux)('encrypt-aside', () => {
  /** Runs the command with this script in the place of age. */
  function encrypt(age: string) {
    chmodSync(put('bin/age', `#!/bin/sh\n${age}\n`), 0o755);
    vi.stubEnv('PATH', `${folder}/bin:${process.env.PATH}`);
    onTestFinished(() => void vi.unstubAllEnvs());
    for (const name of ['.etcd-before-c1', '.etcd-before-removed']) put(`etcd/${name}/member/wal/0.wal`);
    return run(encryptAside(join(folder, 'etcd'), join(folder, 'backups/old.tar.age'), ['age1one', 'age1two']));
  }

  it('moves all that a restore has put aside into one archive, for all recipients', () => {
    const archive = join(folder, 'backups/old.tar.age');
    expect(encrypt('[ "$*" = "-r age1one -r age1two" ] && cat')).toMatchObject({ exitCode: 0, stdout: `${archive}\n` });
    expect([left('etcd'), left('backups')]).toEqual([[], ['old.tar.age']]);
    expect(spawnSync('tar', ['-tf', archive], { encoding: 'utf8' }).stdout.match(/0\.wal/g)).toHaveLength(2);
  });

  it('deletes nothing when age fails', () => {
    expect(encrypt('head -c 100; exit 1').exitCode).toBe(1);
    expect([left('etcd').filter((path) => path.endsWith('.wal')).length, left('backups')]).toEqual([2, []]);
  });
});

describe.runIf(linux)('clear-data', () => {
  function data(): string {
    for (const name of ['etcd/member/wal/0.wal', 'etcd/member/snap/db', 'etcd/.etcd-defrag/x']) put(name);
    return join(folder, 'etcd');
  }

  it('removes etcd’s own entries, and the directory when nothing else is in it', () => {
    expect(run(clearData(data(), 'remove'))).toMatchObject({ exitCode: 0, stderr: '' });
    expect(left()).toEqual([]);
    expect(run(clearData(join(folder, 'etcd'), 'remove')).exitCode).toBe(0);
  });

  it('keeps the directory for the next founding', () => {
    expect(run(clearData(data(), 'keep')).exitCode).toBe(0);
    expect(left()).toEqual(['etcd']);
  });

  it('keeps what a restore has put aside, unless the directory itself goes', () => {
    const directory = data();
    put('etcd/.etcd-before-c1/member/wal/0.wal');
    expect(run(clearData(directory, 'keep')).exitCode).toBe(0);
    expect(left('etcd')).toContain('.etcd-before-c1/member/wal/0.wal');
    expect(run(clearData(directory, 'remove')).exitCode).toBe(0);
    expect(left()).toEqual([]);
  });

  it('leaves everything that is not etcd’s', () => {
    data();
    put('etcd/notes.txt');
    put('etcd/members/x');
    expect(run(clearData(join(folder, 'etcd'), 'remove')).exitCode).toBe(0);
    expect(left('etcd')).toEqual(['members', 'members/x', 'notes.txt']);
  });

  it('follows no symbolic link: neither for the directory nor for what is in it', () => {
    put('elsewhere/member/wal/0.wal');
    symlinkSync(join(folder, 'elsewhere'), join(folder, 'etcd'));
    expect(run(clearData(join(folder, 'etcd'), 'remove')).exitCode).toBe(0);
    expect(left('elsewhere')).toContain('member/wal/0.wal');
    rmSync(join(folder, 'etcd'));
    mkdirSync(join(folder, 'etcd'));
    symlinkSync(join(folder, 'elsewhere'), join(folder, 'etcd/member'));
    expect(run(clearData(join(folder, 'etcd'), 'remove')).exitCode).toBe(0);
    expect(left()).toEqual(['elsewhere', 'elsewhere/member', 'elsewhere/member/wal', 'elsewhere/member/wal/0.wal']);
  });

  it('does nothing under a process that is called etcd and uses the directory', async () => {
    const directory = data();
    const program = join(folder, 'etcd-program', 'etcd');
    mkdirSync(dirname(program));
    // The process is a shell under etcd's name: it takes any argument, and waits for its standard input.
    copyFileSync('/bin/bash', program);
    const started = spawn(program, ['-c', 'echo up; read x', 'bash', `--data-dir=${directory}`]);
    await once(started.stdout, 'data');
    const busy = run(clearData(directory, 'remove'));
    expect([busy.exitCode, busy.stderr]).toEqual([70, `etcd (process ${started.pid}) uses ${directory}\n`]);
    expect(left('etcd')).toContain('member/wal/0.wal');
    const other = run(clearData(`${directory}-other`, 'remove'));
    expect(other.exitCode).toBe(0);
    started.kill();
    await once(started, 'close');
    expect(run(clearData(directory, 'remove')).exitCode).toBe(0);
  });
});

describe.runIf(linux)('put-aside', () => {
  const log = 'member/wal/0.wal';

  it('moves the data beside, under the name of its cluster', () => {
    put(`etcd/${log}`, 'old');
    expect(run(putAside(join(folder, 'etcd'), 'c1'))).toMatchObject({ exitCode: 0, stderr: '' });
    expect(left('etcd')).not.toContain(log);
    expect(readFileSync(join(folder, `etcd/.etcd-before-c1/${log}`), 'utf8')).toBe('old');
    expect(run(putAside(join(folder, 'etcd'), 'c1')).exitCode).toBe(0);
  });

  it('keeps what an interrupted restore has brought apart from it: that may have served', () => {
    put(`etcd/${log}`, 'of the interrupted restore');
    put('etcd/member/.restored-instead-of-c1', '');
    put(`etcd/.etcd-before-c1/${log}`, 'old');
    expect(run(putAside(join(folder, 'etcd'), 'c1')).exitCode).toBe(0);
    expect(left('etcd')).not.toContain(log);
    expect(readFileSync(join(folder, `etcd/.etcd-before-c1/${log}`), 'utf8')).toBe('old');
    expect(readFileSync(join(folder, `etcd/.etcd-before-restored-c1/${log}`), 'utf8')).toMatch('interrupted');
  });

  it('keeps what was written since, too, when the cluster has gone on after an interrupted restore', () => {
    put(`etcd/${log}`, 'now');
    put(`etcd/.etcd-before-c1/${log}`, 'old');
    expect(run(putAside(join(folder, 'etcd'), 'c1'))).toMatchObject({ exitCode: 0, stderr: '' });
    const kept = left('etcd').filter((path) => path.endsWith('0.wal'));
    expect(kept.map((path) => readFileSync(join(folder, 'etcd', path), 'utf8')).sort()).toEqual(['now', 'old']);
  });

  it('puts restored data in its place, and does so once', () => {
    const directory = dirname(put('etcd/member/wal/0.wal', 'old').replace('/wal/0.wal', ''));
    put('etcd/.etcd-restored-r1/wal/0.wal', 'new');
    put('etcd/.etcd-restored-r1/.restored-instead-of-c1', 'r1');
    for (const _attempt of [1, 2])
      expect(run(putAside(directory, 'c1', 'r1'))).toEqual({ exitCode: 0, stdout: '', stderr: '' });
    expect(readFileSync(join(directory, log), 'utf8')).toBe('new');
    expect(readFileSync(join(directory, '.etcd-before-c1', log), 'utf8')).toBe('old');
    expect(run(putAside(directory, 'c1', 'r2'))).toMatchObject({ exitCode: 1 });
    expect(readFileSync(join(directory, log), 'utf8')).toBe('new');
  });
});

describe.runIf(linux)('put-back', () => {
  it('gives the member its newest data again, and removes restored data that nobody has used', () => {
    put('etcd/.etcd-before-c1/member/wal/0.wal', 'older');
    put('etcd/.etcd-before-c1-1790000000/member/wal/0.wal', 'newer');
    put('etcd/.etcd-before-c10/member/wal/0.wal', 'of another cluster');
    put('etcd/.etcd-restored-r1/wal/0.wal');
    for (const _attempt of [1, 2])
      expect(run(putBack(join(folder, 'etcd'), 'c1'))).toEqual({ exitCode: 0, stdout: '', stderr: '' });
    expect(readFileSync(join(folder, 'etcd/member/wal/0.wal'), 'utf8')).toBe('newer');
    expect(readdirSync(join(folder, 'etcd')).sort()).toEqual(['.etcd-before-c1', '.etcd-before-c10', 'member']);
  });

  it('fails where nothing was put aside', () => {
    put('etcd/.etcd-before-c2/member/wal/0.wal');
    expect(run(putBack(join(folder, 'etcd'), 'c1'))).toMatchObject({ exitCode: 1 });
  });
});

describe.runIf(linux)('remove-artefacts', () => {
  const sum = 'a'.repeat(64);

  function stamp(path: string): string {
    const numbers = spawnSync('stat', ['-c', '%s|%i|%.Y|%.Z', path], { encoding: 'utf8' }).stdout.trim();
    return `${path}|${sum}|${numbers}\n`;
  }

  it('removes what is as it was placed, and names what is not', () => {
    const [same, changed, gone] = [put('same'), put('changed'), put('gone')];
    const stamps = put('stamps', [same, changed, gone].map(stamp).join(''));
    writeFileSync(changed, 'another');
    rmSync(gone);
    put('foreign');
    expect(run(removeArtefacts(stamps))).toEqual({ exitCode: 0, stdout: `kept|${changed}\n`, stderr: '' });
    expect(left()).toEqual(['changed', 'foreign', 'stamps']);
    expect(run(removeArtefacts(stamps)).exitCode).toBe(0);
  });

  it('is shown before by the same numbers, whichever bundle the configuration names', () => {
    const [same, changed] = [put('same'), put('changed')];
    const stamps = put('stamps', [same, changed].map(stamp).join(''));
    writeFileSync(changed, 'another');
    const looked = run(inspectArtefacts(stamps, ['/nonexistent']));
    const { desired } = nodesView(stackedConfig({ source: 'preinstalled' }));
    const found = artefactsProbe.parse([looked], desired, hostId('cp-0'), { sentAt: 0, receivedAt: 0 });
    expect([...found]).toEqual([[same, sum]]);
  });

  it('has nothing to do without a list', () => {
    expect(run(removeArtefacts(join(folder, 'none')))).toEqual({ exitCode: 0, stdout: '', stderr: '' });
    expect(run(inspectArtefacts(join(folder, 'none'), ['/nonexistent']))).toEqual({
      exitCode: 0,
      stdout: '',
      stderr: '',
    });
  });
});

describe.runIf(linux)('sweep-folders', () => {
  it('removes the copies of a damaged kubelet.conf', () => {
    for (const suffix of ['', '.damaged', '.damaged.~1~']) put(`own/kubelet.conf${suffix}`);
    expect(run(sweepFolders([join(folder, 'own')], [])).exitCode).toBe(0);
    expect(left()).toEqual(['own', 'own/kubelet.conf']);
  });

  it('removes half-sent files, and of the named folders the empty ones', () => {
    for (const path of ['own/.keelson-tmp-1', 'shared/.keelson-part-2', 'shared/kubelet', 'full/x', 'full/.keelson-3'])
      put(path);
    mkdirSync(join(folder, 'shared/empty'));
    const [own, shared, full] = ['own', 'shared', 'full'].map((name) => join(folder, name));
    const all = [own, shared, full, join(folder, 'none')] as string[];
    expect(run(sweepFolders(all, [own, full, join(folder, 'none')] as string[]))).toMatchObject({
      exitCode: 0,
      stderr: '',
    });
    expect(left()).toEqual(['full', 'full/x', 'shared', 'shared/empty', 'shared/kubelet']);
  });

  it('goes through no symbolic link', () => {
    put('real/.keelson-tmp-1');
    symlinkSync(join(folder, 'real'), join(folder, 'link'));
    expect(run(sweepFolders([join(folder, 'link')], [join(folder, 'link')])).exitCode).toBe(0);
    expect(left('real')).toEqual(['.keelson-tmp-1']);
    expect(existsSync(join(folder, 'link'))).toBe(true);
  });
});

describe.runIf(linux)('forget-machine', () => {
  it('leaves the fence and what it works with, and the record goes last', () => {
    const record = put('keelson/host.json');
    for (const path of ['keelson/kubelet.yaml', 'keelson/.hidden', 'keelson/a/b']) put(path);
    for (const path of ['fence', 'lock', 'last', '.flock', 'artefacts', '.lock.new', 'images/x.tar'])
      put(`state/${path}`);
    const state = join(folder, 'state');
    expect(run(forgetMachine(record, state, [join(folder, 'none')]))).toMatchObject({ exitCode: 0, stderr: '' });
    expect(left()).toEqual(['state', 'state/.flock', 'state/fence', 'state/last', 'state/lock']);
    expect(run(forgetMachine(record, state, [])).exitCode).toBe(0);
  });

  it('keeps the record when something before it could not be removed', () => {
    const record = put('keelson/host.json');
    put('keelson/kubelet.yaml');
    // /proc/self stands for a directory in which `rm` fails, because nobody may remove its entries.
    const text = forgetMachine(record, '/proc/self', []);
    expect(run(text).exitCode).not.toBe(0);
    expect(existsSync(record)).toBe(true);
  });
});
