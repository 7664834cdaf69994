import { lacksBundle } from '../../desired/operator-files.ts';
import { brokenRepositories, saidBy } from '../../diagnosis/apt-output.ts';
import { aptFailure, dnfFailure, isKubernetes } from '../../diagnosis/package-failure.ts';
import type { TrialFact } from '../../facts/preflight/types.ts';
import type { KeelsonError } from '../../model/errors.ts';
import { finding } from '../../model/finding.ts';
import { keyExpiry } from '../../model/openpgp.ts';
import { compareVersions } from '../../model/version.ts';
import { lackingPrograms, packageManagerOf, toInstallByHand } from '../../state/software/lacking-programs.ts';
import { ownDnfSource } from '../../state/software/package-source.ts';
import { sanitizedLine } from '../text.ts';
import { type Check, ofEachHost, type Subject, subjects } from './types.ts';

/** Reports the packages that `apply` would fail to install, with the error that it would give. */
export const installable = ofEachHost('software.no-package', (subject) => {
  const { packages: trial } = subject.preflight;
  if (trial === undefined || trial === null || trial.exitCode === 0) return [];
  const { code, message, action } = failureOf(subject, trial);
  return [finding(code, 'error', message, { host: subject.id, action })];
});

function failureOf({ id: host, view, facts }: Subject, { names, exitCode, refresh, install }: TrialFact): KeelsonError {
  const clean = (stdout: string): string => saidBy({ exitCode, stdout, stderr: '' });
  const attempt = { host, os: facts.machine?.os, names, exitCode, said: clean(install) };
  if (packageManagerOf(view, host) === 'dnf') return dnfFailure(attempt, ownDnfSource(view));
  return aptFailure(attempt, brokenRepositories(clean(refresh)));
}

/** Reports the programs of the load balancer and of backups that keelson does not install. */
export const byHand = ofEachHost('backup.program', ({ id, view, facts }) => {
  const { software, files } = view.desired;
  if (software.source === 'packages' || lacksBundle(files) || facts.machine === undefined) return [];
  // The step `load-balancer` reports its own programs in every plan.
  const lacking = lackingPrograms(view, id, 'backups');
  return lacking.length === 0 ? [] : [toInstallByHand('backup.program', view, id, lacking)];
});

/** Older versions of curl sign S3 requests without the checksum of the upload, and the server refuses them. */
const CURL_FOR_S3 = '7.88.0';

export const curlVersion = ofEachHost('backup.program', ({ id, member, facts }, say) => {
  // The version is read only if a backup target needs it.
  const curl = facts.tools?.get('curl');
  if (member === null || curl === undefined || compareVersions(curl.version, CURL_FOR_S3) >= 0) return [];
  return [
    say(
      'error',
      `curl on ${id} is ${sanitizedLine(curl.version)}, but backups to S3 need 7.88 or newer`,
      'Install a newer curl as /usr/local/bin/curl, or choose a target of another kind in spec.backup.to.',
    ),
  ];
});

/** The first major version of Red Hat's family whose rpm refuses an expired key. */
const REFUSES_EXPIRED = 10;

/** Reports an expired signing key for machines with dnf, which looks at the key only when it installs a package. apt reports it in the trial. */
export const signingKey: Check = {
  code: 'software.repository',
  judge: (input) => {
    const { software } = input.view.desired;
    const expiry = software.source === 'packages' ? keyExpiry(software.repository.signingKey) : null;
    return subjects(input).flatMap(({ id, view, preflight }) => {
      const machine = view.facts.hosts.get(id)?.machine;
      const installs = preflight.packages?.names.some(isKubernetes) === true;
      if (expiry === null || !installs || machine?.is !== 'known' || expiry > new Date(machine.at)) return [];
      if (packageManagerOf(view, id) === 'apt') return [];
      const severity = Number.parseInt(machine.value.os.version, 10) < REFUSES_EXPIRED ? 'warning' : 'error';
      const message = `the signing key of the Kubernetes packages for ${id} expired on ${expiry.toISOString().slice(0, 10)}`;
      const action =
        'Save the current key of the repository to a file, and set spec.software.repository.signingKey to its path.';
      return [finding('software.repository', severity, message, { host: id, action })];
    });
  },
};
