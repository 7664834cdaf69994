import { expect, it } from 'vitest';
import { trialVersion } from './trial.ts';

const problemsOf = (kubernetesVersion: string, trial: string, role: 'control-plane' | 'etcd' = 'control-plane') =>
  trialVersion({ spec: { kubernetesVersion, upgrade: { trial }, hosts: [{ roles: [role] }] } }).map(
    ({ message, action }) => `${message}: ${action}`,
  );

it.each([
  ['v1.36.3', 'v1.37.0'],
  ['v1.33.4', 'v1.34.3'],
  // The field may stay after the upgrade.
  ['v1.37.3', 'v1.37.3'],
  ['v1.37.4', 'v1.37.3'],
])('a cluster of %s may name the trial %s', (version, trial) => {
  expect(problemsOf(version, trial)).toEqual([]);
});

it.each([
  ['v1.36.3', 'v1.36.4', /patch release .*: write it into spec.kubernetesVersion/],
  ['v1.36.3', 'v1.35.4', /is older than v1.36.3: remove it/],
  ['v1.35.4', 'v1.37.3', /more than one minor version after v1.35.4: choose a release of v1.36/],
  ['v1.32.2', 'v1.33.4', /never been tested as a trial; keelson offers trials of v1.34 to /],
])('a cluster of %s may not name the trial %s', (version, trial, why) => {
  expect(problemsOf(version, trial)).toEqual([expect.stringMatching(why)]);
});

it('an etcd without Kubernetes has no trial', () => {
  expect(problemsOf('v1.36.3', 'v1.37.3', 'etcd')).toEqual([
    'is for control planes, and this file has none: remove it',
  ]);
});
