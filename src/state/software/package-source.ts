import { hasKubelet } from '../../desired/needed-programs.ts';
import { paths } from '../../desired/paths.ts';
import type { AptRepository } from '../../desired/types.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { DNF_REPOSITORY } from '../../ports/commands/software/dnf.ts';
import { aptSource } from '../../render/apt.ts';
import { dnfSource } from '../../render/dnf.ts';
import { factIfKnown } from '../fact.ts';
import { packageManagerOf } from './lacking-programs.ts';

interface SourceFile {
  path: string;
  content: string;
  mode: string;
}

/** keelson's own package source: its id in dnf, its URL, and the file that configures it. */
export interface OwnSource {
  id: string;
  url: string;
  file: string;
}

/**
 * Returns the files that configure keelson's package source: the signing key and the repository entry. `version` selects the repository of another Kubernetes
 * version. The default is the version in cluster.yaml. A dedicated load balancer machine gets no such files.
 */
export function sourceFiles(view: View, on: HostId, version?: string): SourceFile[] {
  if (!hasKubelet(view.desired, on)) return [];
  const { signingKey, url } = repositoryOf(view, version);
  const mode = '644';
  // If the key could not be fetched, the machine keeps the one that it has.
  const files = factIfKnown(view.facts, on, 'files');
  const key = (path: string): SourceFile => {
    const present = files?.text.get(path);
    return { path, content: signingKey || (present ?? ''), mode };
  };
  if (packageManagerOf(view, on) === 'dnf')
    return [
      key(paths.dnfKey),
      { path: paths.dnfSource, content: dnfSource(DNF_REPOSITORY, rpmFolder(url), paths.dnfKey), mode },
    ];
  return [key(paths.aptKey), { path: paths.aptSource, content: aptSource(url, paths.aptKey), mode }];
}

/** Returns the id, URL and file of keelson's package source for dnf. */
export function ownDnfSource(view: View, version?: string): OwnSource {
  return { id: DNF_REPOSITORY, url: rpmFolder(repositoryOf(view, version).url), file: paths.dnfSource };
}

function repositoryOf({ desired: { software } }: View, version?: string): AptRepository {
  if (software.source !== 'packages') throw new Error('a package step without packages');
  const { repository, way } = software;
  const url = way?.find((one) => one.version === version)?.url;
  return url === undefined ? repository : { ...repository, url };
}

/**
 * Converts the URL of a deb repository to that of the rpm repository. Kubernetes' repositories and their mirrors have the directories `deb` and `rpm` side by side.
 */
function rpmFolder(url: string): string {
  return url.replace(/\/deb\/?$/, '/rpm/');
}
