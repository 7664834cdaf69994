import { expect, it } from 'vitest';
import { isKeelsonVersion, isNewerKeelson, KEELSON_VERSION } from './keelson-version.ts';

it('orders releases and pre-releases as semver does', () => {
  const candidates = ['alpha', 'alpha.1', 'alpha.beta', 'beta.2', 'beta.11', 'rc.1'].map((one) => `1.0.0-${one}`);
  const ordered = ['0.2.0', '0.2.1', '0.10.0', ...candidates, '1.0.0', '1.0.1-rc.0'];
  for (const [n, version] of ordered.entries())
    expect(ordered.filter((other) => isNewerKeelson(version, other))).toEqual(ordered.slice(0, n));
  expect(isNewerKeelson('1.0.0+build.2', '1.0.0')).toBe(false);
});

it('can read its own version', () => {
  expect(isKeelsonVersion(KEELSON_VERSION)).toBe(true);
});
