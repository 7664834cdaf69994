import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import * as fs from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { knownHostsForSsh, knownHostsReader, parseKnownHosts, readKnownHosts, recordHostKeys } from './known-hosts.ts';
import { configText } from './ssh-config.ts';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'keelson-known-'));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

function newKey(name: string): string {
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', join(folder, name)]);
  return readFileSync(join(folder, `${name}.pub`), 'utf8')
    .split(' ')
    .slice(0, 2)
    .join(' ');
}

test('fingerprints are those of ssh-keygen', () => {
  const key = newKey('k');
  const shown = execFileSync('ssh-keygen', ['-lf', join(folder, 'k.pub')], { encoding: 'utf8' }).split(' ')[1];
  expect(parseKnownHosts(`[10.0.0.1]:22 ${key}\n`).get('[10.0.0.1]:22')).toEqual([
    { type: 'ssh-ed25519', fingerprint: shown, knownHostsLine: `[10.0.0.1]:22 ${key}` },
  ]);
});

test('reads several names and keys, and leaves out what is no plain entry', () => {
  const text = [
    '# note',
    '',
    'a,b t AAAA',
    'a u BBBB',
    '|1|hash|hash t CCCC',
    '@cert-authority * t DDDD',
    'broken',
  ].join('\n');
  const found = parseKnownHosts(text);
  expect([...found.keys()]).toEqual(['a', 'b']);
  expect(found.get('a')?.map((k) => k.type)).toEqual(['t', 'u']);
});

test('records beside what is there, replaces what has the same name, and leaves nothing else', async () => {
  const file = join(folder, 'vault', 'known_hosts');
  await recordHostKeys(file, ['a t AAAA', 'b t BBBB']);
  writeFileSync(file, `${readFileSync(file, 'utf8')}# a note\n@cert-authority *.example t EEEE\n`);
  await recordHostKeys(file, ['a t CCCC']);
  expect(readFileSync(file, 'utf8')).toBe('b t BBBB\n# a note\n@cert-authority *.example t EEEE\na t CCCC\n');
  expect(readdirSync(join(folder, 'vault'))).toEqual(['known_hosts']);
});

test('ssh and keelson find the same keys, whatever git or an editor has made of the file', async () => {
  const file = join(folder, 'known_hosts');
  const key = newKey('k');
  const lines = [`10.0.0.1 ${key}`, `10.0.0.2 ${key}`, ''];
  for (const text of [lines.join('\n'), lines.join('\r\n'), `\ufeff${lines.join('\r\n')}`]) {
    writeFileSync(file, text);
    expect(await readKnownHosts(file)).toBe(lines.join('\n'));
    const forSsh = await knownHostsForSsh(file, mkdtempSync(join(folder, 'ssh-')));
    for (const name of ['10.0.0.1', '10.0.0.2'])
      expect(execFileSync('ssh-keygen', ['-F', name, '-f', forSsh], { encoding: 'utf8' })).toContain(key);
    expect(readFileSync(file, 'utf8')).toBe(text);
  }
  await recordHostKeys(file, [`10.0.0.1 ${key}`]);
  expect(readFileSync(file, 'utf8')).toBe(`10.0.0.2 ${key}\n10.0.0.1 ${key}\n`);
});

test.each(['My Clusters', '100% "ours"', 'a\nProxyCommand none', `$\{HOME}`, 'a\\\\b'])(
  'ssh finds the keys of a cluster in the directory %j',
  async (directory) => {
    const file = join(folder, directory, 'known_hosts');
    await recordHostKeys(file, ['10.0.0.1 t AAAA']);
    const knownHostsFile = await knownHostsForSsh(file, folder);
    writeFileSync(join(folder, 'config'), configText([], { knownHostsFile, connectMs: 1, aliveMs: 1 }, ''));
    const used = execFileSync('ssh', ['-G', '-T', '-F', join(folder, 'config'), '10.0.0.1'], { encoding: 'utf8' });
    const [, read = ''] = /^userknownhostsfile (.*?known_hosts) /m.exec(used) ?? [];
    expect(readFileSync(read, 'utf8')).toBe('10.0.0.1 t AAAA\n');
  },
);

test('nothing is recorded in a file in which git has marked a conflict', async () => {
  const file = join(folder, 'known_hosts');
  const text = 'a t AAAA\n<<<<<<< HEAD\nb t BBBB\n=======\nb t CCCC\n>>>>>>> theirs\n';
  writeFileSync(file, text);
  const conflict = { code: 'vault.merge-conflict', details: { where: `${file}:2` } };
  await expect(readKnownHosts(file)).rejects.toMatchObject(conflict);
  await expect(recordHostKeys(file, ['a t DDDD'])).rejects.toMatchObject(conflict);
  expect(readFileSync(file, 'utf8')).toBe(text);
});

test('says why the file cannot be read or written', async () => {
  await expect(readKnownHosts(folder)).rejects.toMatchObject({
    code: 'vault.unreadable',
    message: `${folder} cannot be read: it is a directory`,
  });
  const beneath = join(folder, 'file', 'known_hosts');
  writeFileSync(join(folder, 'file'), '');
  await expect(recordHostKeys(beneath, ['10.0.0.1 ssh-ed25519 AAAA'])).rejects.toMatchObject({
    message: expect.stringContaining('a part of its path is a file'),
  });
});

test('records also where folders cannot be synced, as on some network file systems', async () => {
  const file = join(folder, 'vault', 'known_hosts');
  const withoutSync = async (...args: Parameters<typeof fs.open>) => {
    const handle = await fs.open(...args);
    handle.sync = () => Promise.reject(Object.assign(new Error('EINVAL'), { code: 'EINVAL' }));
    return handle;
  };
  await recordHostKeys(file, ['a t AAAA'], { ...fs, open: withoutSync });
  expect(readFileSync(file, 'utf8')).toBe('a t AAAA\n');
});

test('a later login sees a key that was changed in the meantime', async () => {
  const file = join(folder, 'known_hosts');
  const read = knownHostsReader(file);
  expect(await read()).toBe('');
  for (const line of ['a t AAAA', 'a t AAAA', 'a t BBBB']) {
    writeFileSync(file, `${line}\r\n`);
    expect(await read()).toBe(`${line}\n`);
  }
});
