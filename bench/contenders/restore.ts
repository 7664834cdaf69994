import { join } from 'node:path';
import type { MeasuredCommand } from '../lib/measured.ts';
import type { Site } from '../lib/site.ts';
import { keelsonCluster, parts, shellCluster } from './cluster.ts';
import { type Keelson, keelsonCommand, keelsons } from './keelson.ts';
import { cleanEnvironment } from './types.ts';

/** A program that restores a backup of a stacked cluster that it has made. */
export interface RestoreContender {
  readonly name: string;
  readonly description: string;
  readonly create: (site: Site) => MeasuredCommand;
  /** Returns the command that saves etcd's data on the operator's computer. */
  readonly backUp: (site: Site) => MeasuredCommand;
  readonly restore: (site: Site) => MeasuredCommand;
}

const FILE = 'bench.backup';

export function restoreContenders(keelsonVersion: string, kubernetesVersion: string): readonly RestoreContender[] {
  return [
    {
      name: 'shell-restore',
      description:
        'the page “Operating etcd clusters for Kubernetes” as shell over kept connections, with all members restored at once (bench/contenders/shell-restore.sh)',
      create: (site) => shellCluster(kubernetesVersion).prepare(site, 'stacked'),
      backUp: (site) => shellRestore(site, 'save'),
      restore: (site) => shellRestore(site, 'restore'),
    },
    ...keelsons(keelsonVersion).map((keelson) => keelsonRestore(keelson, kubernetesVersion)),
  ];
}

function keelsonRestore(keelson: Keelson, kubernetesVersion: string): RestoreContender {
  const { name, version, program } = keelson;
  return {
    name: `${name}-restore`,
    description: `keelson ${version}: \`restore\`, with a backup of the present data, the pod test and the wait for a healthy cluster`,
    create: (site) => keelsonCluster(keelson, kubernetesVersion).prepare(site, 'stacked'),
    backUp: (site) => keelsonCommand(site, ['backup', 'create', '--out', FILE], program),
    restore: (site) => keelsonCommand(site, ['restore', FILE, '--yes', '--confirm', 'bench'], program),
  };
}

function shellRestore(site: Site, part: 'save' | 'restore'): MeasuredCommand {
  const { controlPlanes, workers } = parts.stacked;
  const script = join(import.meta.dirname, 'shell-restore.sh');
  return {
    argv: ['bash', script, site.sshConfig, FILE, controlPlanes.join(), workers.join(), part],
    cwd: site.folder,
    env: cleanEnvironment(site),
  };
}
