import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { formerFaults, withFault } from './former-faults.ts';

it.each(Object.entries(formerFaults))('this fault can still be planted: %s', (_name, fault) => {
  const source = readFileSync(new URL(`../../../src/${fault.file}`, import.meta.url), 'utf8');
  expect(withFault(source, fault)).not.toBe(source);
});
