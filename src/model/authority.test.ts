import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { makeAuthority } from '../../test/authorities.ts';
import { mayCertifyCas } from './authority.ts';

const CA = 'basicConstraints = critical,CA:TRUE';
const folder = mkdtempSync(join(tmpdir(), 'keelson-authority-'));
afterAll(() => rmSync(folder, { recursive: true }));

it.each([
  { name: 'without limits', extensions: [CA], may: true },
  { name: 'with a path length of 1', extensions: [`${CA},pathlen:1`], may: true },
  { name: 'with a path length of 0', extensions: [`${CA},pathlen:0`], may: false },
  { name: 'with name constraints', extensions: [CA, 'nameConstraints = permitted;DNS:lab.example'], may: false },
])('a CA $name may certify another CA: $may', ({ name, extensions, may }) => {
  const { certificate } = makeAuthority(folder, { name, extensions, refused: null });
  expect(mayCertifyCas(readFileSync(certificate, 'utf8'))).toBe(may);
});
