import { expect, it } from 'vitest';
import { componentVersions } from '../../model/components.ts';
import { minors, OLDEST_MINOR } from '../../model/kubernetes/minors.ts';
import { minorOf, withoutCandidate } from '../../model/version.ts';
import { CLUSTER_HOSTS, STACKED } from '../../testing/views/nodes.ts';
import { scene } from '../../testing/views/scene.ts';
import { containerdVersion } from './containerd-version.ts';

const software = { source: 'packages', repository: { url: 'https://packages.example/', signingKey: '' } } as const;

/** Returns the findings for a new worker, whose package manager has printed `install` in the trial. */
function findings(kubernetesVersion: string, install: string) {
  const packages = { names: ['containerd'], exitCode: 0, refresh: '', install };
  const bare = { facts: { all: { tools: new Map() } }, preflight: { 'worker-0': { packages } } };
  const input = scene({ hosts: CLUSTER_HOSTS, spec: STACKED, kubernetesVersion, software, ...bare });
  return containerdVersion.judge(input);
}

function found(kubernetesVersion: string, install: string): string[] {
  return findings(kubernetesVersion, install).map(({ severity, message }) => `${severity}: ${message}`);
}

function apt(version: string, name = 'containerd'): string {
  return `The following NEW packages will be installed:
  ${name} runc
Inst runc (1.1.5+ds1-1+deb12u1 Debian:12.15/oldstable, Debian-Security:12/oldstable-security [amd64])
Inst ${name} (${version} Debian:12.15/oldstable [amd64])
`;
}

const DNF = `Installing:
 containerd.io          x86_64 1.6.20-3.1.el9            docker-ce-stable  34 M
Installing dependencies:
 container-selinux      noarch 4:2.237.0-2.el9_6         appstream         58 k
Operation aborted.
`;

it.each([apt('1.6.20~ds1-1+deb12u3'), apt('1:1.6.20-1', 'containerd.io'), DNF])(
  'warns about the containerd of a package before it is installed: %#',
  (install) => {
    expect(found('v1.37.3', install)).toEqual([
      'warning: worker-0 would get containerd 1.6.20, and its project supports only 2.3.0 and later with Kubernetes v1.37.3',
    ]);
  },
);

it.each([
  ['v1.33.13', ['1.6.36', '1.7.24', '2.0.4', '2.4.2'], ['1.6.20', '1.7.23', '2.0.3']],
  ['v1.34.3', ['1.6.39', '1.7.28', '2.1.3'], ['1.7.24', '2.1.2']],
  ['v1.35.4', ['1.7.28', '2.1.5', '2.2.0'], ['1.6.39', '1.7.27', '2.0.7', '2.1.4']],
  ['v1.36.3', ['2.2.0', '2.3.1'], ['1.7.28', '2.1.9']],
])('knows the versions that containerd supports with %s', (kubernetes, supported, others) => {
  const severities = (version: string) => found(kubernetes, apt(`${version}-1`)).map((line) => line.split(':')[0]);
  expect(supported.flatMap(severities)).toEqual([]);
  expect(others.flatMap(severities)).toEqual(others.map(() => 'warning'));
});

it('says what to run and what to write', () => {
  expect(findings('v1.37.3', apt('1.7.24~ds1-6'))[0]?.action).toMatch(
    /^Run keelson bundle create --out \.\/containerd .* set spec\.software\.containerdFrom to \.\/containerd\./,
  );
});

it.each(
  minors.filter(({ release }) => minorOf(release) >= OLDEST_MINOR).map(({ release }) => withoutCandidate(release)),
)('accepts the containerd of a new bundle with %s', (release) => {
  expect(found(release, apt(`${componentVersions.containerd.slice(1)}-1`))).toEqual([]);
});

it('says nothing if the trial names no version', () => {
  expect(found('v1.37.3', 'E: Unable to locate package containerd\n')).toEqual([]);
});
