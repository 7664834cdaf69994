import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { shellFile } from '../../../model/shell-file.ts';

let folder: string;
beforeEach(() => {
  folder = realpathSync(mkdtempSync(join(tmpdir(), 'mounts-')));
});
afterEach(() => rmSync(folder, { recursive: true }));

/** Writes a file below the scratch folder, for which `~` stands. */
function put(path: string, text: string): void {
  mkdirSync(dirname(join(folder, path)), { recursive: true });
  writeFileSync(join(folder, path), text.replaceAll('~', folder));
}

function run(directory: string, before = '') {
  const text = shellFile(import.meta.url, './missing-mounts.sh').replaceAll(' /etc/', ` ${folder}/etc/`);
  const script = `${before}\n${text.replace('</etc/', `<${folder}/etc/`)}`;
  return spawnSync('sh', ['-c', script, 'sh', directory.replace('~', folder)], { encoding: 'utf8' });
}

function missing(directory = '~/lib/etcd'): readonly string[] {
  const { status, stdout, stderr } = run(directory);
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
  return stdout.replaceAll(folder, '~').split('\n').filter(Boolean);
}

it('says nothing without fstab, or about comments, swap and other directories', () => {
  expect(missing()).toEqual([]);
  const lines = ['  # /dev/b ~/lib/etcd xfs defaults', '', 'UUID=1 / ext4 defaults 0 1', '/swap none swap sw', 'half'];
  put('etc/fstab', [...lines, '/dev/c ~/lib/et xfs defaults', '/dev/d ~/lib/etcd/x xfs defaults', ''].join('\n'));
  expect(missing()).toEqual([]);
});

it('says nothing about a disk that is mounted', () => {
  put('etc/fstab', 'proc /proc proc defaults 0 0\n');
  expect(missing('/proc/etcd')).toEqual([]);
});

it('names the directory and its parents, with their lines', () => {
  put('etc/fstab', '# disks\n\nUUID=2\t~/lib/\txfs\tnofail\t0 2\nLABEL=etcd ~/lib/etcd xfs rw,noauto');
  expect(missing()).toEqual(['boot|3|~/lib', 'manual|4|~/lib/etcd']);
});

it('names the disk of a bind mount first', () => {
  put('etc/fstab', '~/disk\\0401/etcd ~/lib/etcd none bind 0 0\n/dev/b ~/disk\\0401 xfs nofail\n');
  expect(missing()).toEqual(['boot|2|~/disk 1', 'boot|1|~/lib/etcd']);
});

it('follows a link to the disk', () => {
  put('etc/fstab', '/dev/b ~/disk xfs nofail\n');
  symlinkSync(join(folder, 'disk/lib'), join(folder, 'lib'));
  expect(missing()).toEqual(['boot|1|~/disk']);
});

it('names a mount unit only while it is enabled', () => {
  put('etc/systemd/system/lib-etcd.mount', '[Mount]\nWhat=/dev/b\nWhere=~/lib/etcd\n');
  expect(missing()).toEqual([]);
  mkdirSync(join(folder, 'etc/systemd/system/local-fs.target.wants'));
  symlinkSync('../lib-etcd.mount', join(folder, 'etc/systemd/system/local-fs.target.wants/lib-etcd.mount'));
  expect(missing()).toEqual(['boot|lib-etcd.mount|~/lib/etcd']);
});

it('is silent after the command that keelson advises for a lost disk', () => {
  put('etc/fstab', 'UUID=1 / ext4 defaults\n/dev/b ~/lib/etcd xfs nofail\n');
  spawnSync('sh', ['-c', `sed -i '2s/^/#/' ${folder}/etc/fstab`]);
  expect(missing()).toEqual([]);
  expect(readFileSync(join(folder, 'etc/fstab'), 'utf8')).toMatch(/^UUID=1 /);
});

it('fails if it cannot tell', () => {
  put('etc/fstab', '/dev/b ~/lib/etcd xfs nofail\n');
  expect(run('~/lib/etcd', 'mountpoint() { return 127; }').status).toBe(74);
});
