import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { readMachines, writeMachines } from './machines-file.ts';

it('a new recording is much smaller than one of 0.2.0, and reads the same', () => {
  const [old, fresh] = [join(import.meta.dirname, '0.2.0/stacked'), mkdtempSync(join(tmpdir(), 'keelson-recording-'))];
  onTestFinished(() => rmSync(fresh, { recursive: true }));
  writeMachines(fresh, readMachines(old));
  expect(readMachines(fresh)).toEqual(readMachines(old));
  expect(statSync(join(fresh, 'machines.json.gz')).size).toBeLessThan(statSync(join(old, 'machines.json')).size / 4);
});
