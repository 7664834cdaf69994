import { spawnSync } from 'node:child_process';
import {
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { reverseLink } from './conversion.ts';

function scene() {
  const folder = mkdtempSync(join(tmpdir(), 'keelson-link-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const [pki, ssl, unfinished] = [join(folder, 'pki'), join(folder, 'it’s ssl'), join(folder, 'unfinished-test')];
  mkdirSync(ssl);
  writeFileSync(join(ssl, 'ca.crt'), 'the CA');
  symlinkSync(ssl, pki);
  const [program, ...args] = reverseLink(pki, ssl, join(folder, 'units')).argv;
  const env = { ...process.env, KEELSON_UNFINISHED: unfinished };
  const recover = () => {
    writeFileSync(unfinished, args.at(-1) ?? '');
    return spawnSync('sh', [unfinished]).status;
  };
  const state = () =>
    [pki, ssl].map((path) => [lstatSync(path).isDirectory(), readFileSync(join(path, 'ca.crt'), 'utf8')]);
  return { folder, pki, ssl, state, recover, run: () => spawnSync(program, args, { env, encoding: 'utf8' }) };
}

const REVERSED = [
  [true, 'the CA'],
  [false, 'the CA'],
];

it('keeps the directory itself, which containers have mounted, and may run twice', () => {
  const { pki, ssl, run, state } = scene();
  const { ino } = lstatSync(ssl);
  expect([run().status, run().status]).toEqual([0, 0]);
  expect(state()).toEqual(REVERSED);
  expect(lstatSync(pki).ino).toBe(ino);
});

it.each([0, 1, 2])('is finished by its recovery script after %i of its changes', (done) => {
  const { pki, ssl, recover, state } = scene();
  for (const change of [() => rmSync(pki), () => renameSync(ssl, pki)].slice(0, done)) change();
  expect(recover()).toBe(0);
  expect(state()).toEqual(REVERSED);
});

it('changes nothing if the link leads elsewhere', () => {
  const { folder, pki, ssl, run } = scene();
  rmSync(pki);
  symlinkSync(folder, pki);
  expect(run()).toMatchObject({ status: 70, stderr: expect.stringContaining('is no link to the directory') });
  expect([lstatSync(pki).isSymbolicLink(), lstatSync(ssl).isDirectory()]).toEqual([true, true]);
});
