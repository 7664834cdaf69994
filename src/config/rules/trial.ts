import { minors } from '../../model/kubernetes/minors.ts';
import { compareVersions, minorOf } from '../../model/version.ts';
import type { ConfigRule } from './types.ts';

/** Refuses a trial of another version than the next minor one, and a trial that has never run with Kubernetes' real binaries. */
export const trialVersion: ConfigRule = ({ spec = {} }) => {
  const { kubernetesVersion: from, upgrade: { trial } = {}, hosts } = spec;
  if (from === undefined || trial === undefined) return [];
  // The field may stay after the upgrade that finishes the trial.
  if (minorOf(trial) === minorOf(from) && compareVersions(trial, from) <= 0) return [];
  const problem = (message: string, action: string) => [
    { code: 'config.kubernetes-version' as const, path: ['spec', 'upgrade', 'trial'], message, action },
  ];
  const next = `v1.${minorOf(from) + 1}`;
  if (hosts?.some((host) => host?.roles?.includes('control-plane') !== false) === false)
    return problem('is for control planes, and this file has none', 'remove it');
  if (minorOf(trial) < minorOf(from))
    return problem(`"${trial}" is older than ${from}`, `remove it, or choose a release of ${next}`);
  if (minorOf(trial) === minorOf(from))
    return problem(
      `"${trial}" is a patch release of the cluster’s own minor version, which can be rolled back without a trial`,
      `write it into spec.kubernetesVersion, or choose a release of ${next}`,
    );
  if (minorOf(trial) > minorOf(from) + 1)
    return problem(`"${trial}" is more than one minor version after ${from}`, `choose a release of ${next}`);
  const offered = minors.filter(({ hasTrial }) => hasTrial).map(({ release }) => `v1.${minorOf(release)}`);
  if (offered.includes(next)) return [];
  return problem(
    `"${trial}" has never been tested as a trial; keelson offers trials of ${offered[0]} to ${offered.at(-1)}`,
    'remove it, and upgrade with spec.kubernetesVersion',
  );
};
