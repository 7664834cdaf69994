import { type NeededProgram, neededPrograms } from '../../desired/needed-programs.ts';
import type { View } from '../../facts/types.ts';
import type { ErrorCode } from '../../model/codes.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { joinWords } from '../../model/text.ts';
import { factOf } from '../fact.ts';

export type PackageManager = keyof NeededProgram['from'];

/** Returns the machine's package manager: apt on Debian-based systems, dnf on Red Hat-based systems. */
export function packageManagerOf(view: View, on: HostId): PackageManager {
  const { missingTools } = factOf(view, on, 'machine');
  return missingTools.includes('apt-get') && !missingTools.includes('dnf') ? 'dnf' : 'apt';
}

/** Returns the needed programs that the machine does not have. containerd counts as installed only if it tells its version. */
export function lackingPrograms(view: View, on: HostId, by?: NeededProgram['neededBy']): readonly NeededProgram[] {
  const { absentPrograms = [] } = factOf(view, on, 'machine');
  return neededPrograms(view.desired, on)
    .filter(({ neededBy }) => neededBy === (by ?? neededBy))
    .filter(({ program }) =>
      program === 'containerd' ? !factOf(view, on, 'tools').has(program) : absentPrograms.includes(program),
    );
}

/** Returns the finding for programs that the user has to install, with the commands for the machine's distribution. */
export function toInstallByHand(code: ErrorCode, view: View, on: HostId, lacking: readonly NeededProgram[]): Finding {
  const manager = packageManagerOf(view, on);
  const names = lacking.map(({ from }) => from[manager]);
  const install = `${manager === 'apt' ? 'apt-get' : 'dnf'} install -y ${names.join(' ')}`;
  // Ubuntu's `universe` is enabled by default, whereas EPEL is not.
  const commands = [...(manager === 'dnf' ? addRepositories(factOf(view, on, 'machine').os, names) : []), install];
  const why = {
    bundle: `, and the bundle does not include ${names.length === 1 ? 'it' : 'them'}`,
    preinstalled: ', and spec.software.source is preinstalled',
    packages: '',
  }[view.desired.software.source];
  const users = joinWords([...new Set(lacking.map(({ neededBy }) => neededBy))]);
  const message = `${on} has no ${lacking.map(({ program }) => program).join(' and no ')} for ${users}${why}`;
  return finding(code, 'error', message, { host: on, action: `On ${on}, run: ${commands.join(' && ')}` });
}

/**
 * Returns the commands that add the repositories of packages that a distribution's own repositories lack.
 * Sources: https://docs.docker.com/engine/install/rhel/ and https://docs.fedoraproject.org/en-US/epel/getting-started/.
 */
export function addRepositories(os: { id: string; version: string }, packages: readonly string[]): readonly string[] {
  const major = Number.parseInt(os.version, 10);
  const epel = {
    rocky: 'epel-release',
    almalinux: 'epel-release',
    centos: 'epel-release',
    rhel: `https://dl.fedoraproject.org/pub/epel/epel-release-latest-${major}.noarch.rpm`,
    ol: `oracle-epel-release-el${major}`,
  }[os.id];
  if (os.id === 'ubuntu') return packages.includes('age') ? ['add-apt-repository -y universe'] : [];
  if (epel === undefined) return [];
  const docker = `https://download.docker.com/linux/${os.id === 'centos' ? 'centos' : 'rhel'}/docker-ce.repo`;
  return [
    ...(packages.includes('containerd')
      ? ['dnf install -y dnf-plugins-core', `dnf config-manager --add-repo ${docker}`]
      : []),
    ...(packages.includes('age') ? [`dnf install -y ${epel}`] : []),
  ];
}
