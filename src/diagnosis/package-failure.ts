import { paths } from '../desired/paths.ts';
import type { MachineFacts } from '../facts/types.ts';
import { KeelsonError } from '../model/errors.ts';
import type { HostId } from '../model/ids.ts';
import { addRepositories, type PackageManager } from '../state/software/lacking-programs.ts';
import type { OwnSource } from '../state/software/package-source.ts';
import * as apt from './apt-output.ts';
import type { Cause } from './component-cause.ts';
import * as dnf from './dnf-output.ts';
import { repositoryCause } from './repository-cause.ts';

/** An installation that has failed, in `apply` or in the trial of a preflight check. */
export interface Attempt {
  host: HostId;
  /** The machine's distribution, for which the error names the commands that add a repository. */
  os?: MachineFacts['os'] | undefined;
  names: readonly string[];
  exitCode: number;
  /** The output of the package manager. */
  said: string;
}

/** Returns why apt cannot install packages. `broken` lists the repositories that failed in the refresh before. */
export function aptFailure(attempt: Attempt, broken: readonly apt.BrokenRepository[]): KeelsonError {
  const { host, exitCode, said } = attempt;
  const undelivered = apt.brokenRepositories(said);
  const absent = apt.absentPackages(said);
  const mayHave = ({ file }: apt.BrokenRepository): boolean =>
    absent.some((name) => file === null || isKubernetes(name) === (file === paths.aptSource));
  const guilty = undelivered.length > 0 ? undelivered : broken.filter(mayHave);
  const all = [...broken.map(({ url, why }) => `${url}: ${why}`), said].join('\n');
  const found = { ...attempt, said: guilty.length > 0 ? all : said };
  return cannotInstall('apt', found, absent, guilty) ?? aptEnded(host, exitCode, said);
}

/** Returns the error for a failure of apt that no missing package or repository explains. */
export function aptEnded(host: HostId, exitCode: number, said: string): KeelsonError {
  if (said.includes('Conflicting values set for option Signed-By'))
    return new KeelsonError('software.source-twice', apt.errorsIn(said), { host, output: said });
  const message = `apt on ${host} ended with exit code ${exitCode}: ${apt.errorsIn(said)}`;
  return new KeelsonError('host.command-failed', message, { host, output: said });
}

/** Returns why dnf cannot install packages. `own` is keelson's package source, or null if none of the packages comes from it. */
export function dnfFailure(attempt: Attempt, own: OwnSource | null): KeelsonError {
  const { host, exitCode, said } = attempt;
  const broken = dnf.brokenRepositories(said, own);
  const absent = dnf.absentPackages(said);
  // Only keelson's repository has `file` set.
  const mayHave = ({ file }: apt.BrokenRepository): boolean =>
    absent.some((name) => isKubernetes(name) === (file !== null));
  const guilty = absent.length === 0 ? broken : broken.filter(mayHave);
  const message = `dnf on ${host} ended with exit code ${exitCode}: ${dnf.errorsIn(said)}`;
  return (
    cannotInstall('dnf', attempt, absent, guilty) ??
    new KeelsonError('host.command-failed', message, { host, output: said })
  );
}

/** `absent` are the packages that no repository has, and `guilty` the failed repositories that may have them. Returns null if both are empty. */
function cannotInstall(
  manager: PackageManager,
  { host, os, names, said }: Attempt,
  absent: readonly string[],
  guilty: readonly apt.BrokenRepository[],
): KeelsonError | null {
  if (guilty.length > 0) {
    const causes = guilty.map((one) => whyBroken(host, manager, one));
    const lacks = `${host} cannot install ${(absent.length > 0 ? absent : names).join(', ')}`;
    const message = `${lacks}, because ${manager} gets nothing from ${causes.map((cause) => cause.message).join('; ')}`;
    const action = [...new Set(causes.map((cause) => cause.action))].join(' ');
    return new KeelsonError('software.repository-failed', message, { host, action, output: said });
  }
  if (absent.length === 0) return null;
  const commands = os === undefined ? [] : addRepositories(os, absent);
  const isOnlyKubernetes = absent.every(isKubernetes);
  const actions = [
    absent.some(isKubernetes)
      ? `List the available versions (${VERSIONS[manager]} on ${host}), and correct spec.kubernetesVersion or spec.software.repository.url: each public repository has only one minor version.`
      : null,
    isOnlyKubernetes || commands.length > 0
      ? null
      : `Add a repository that has the package to ${SOURCES[manager]} on ${host}, then run the same command again.`,
    commands.length === 0
      ? null
      : `Add the repository, or your mirror of it. On ${host}, run: ${commands.join(' && ')}`,
  ];
  const action = actions.filter((one) => one !== null).join(' ');
  const message = `no package repository of ${host} has ${absent.join(', ')}`;
  return new KeelsonError('software.no-package', message, { host, action, output: said });
}

const VERSIONS = {
  apt: 'apt-cache madison kubelet',
  dnf: 'dnf list --showduplicates --disableexcludes=all kubelet',
} as const;
const SOURCES = { apt: '/etc/apt/sources.list.d', dnf: '/etc/yum.repos.d' } as const;

/** Says why a repository has failed. The message begins with its URL. */
export function whyBroken(host: HostId, manager: PackageManager, { url, file, why }: apt.BrokenRepository): Cause {
  const isOurs = file === paths.aptSource || file === paths.dnfSource;
  const sources = `${manager}’s sources`;
  const place = isOurs
    ? {
        url: 'spec.software.repository.url',
        key: 'the file that spec.software.repository.signingKey names (add that field if cluster.yaml lacks it)',
      }
    : {
        url: `or remove ${url} in ${file ?? sources}`,
        key: `the file that ${KEY[manager]} names in ${file ?? sources}`,
      };
  const cause = repositoryCause(why, { host, manager, ...place });
  return { ...cause, message: `${file === null ? url : `${url} (${file})`}: ${cause.message}` };
}

const KEY = { apt: 'Signed-By', dnf: 'gpgkey' } as const;

/** Whether the package comes from keelson's own package source. All others come from the machine's repositories. */
export function isKubernetes(name: string): boolean {
  return /^(?:kube|cri-tools)/.test(name);
}
