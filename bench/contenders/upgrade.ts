import { join } from 'node:path';
import type { MeasuredCommand } from '../lib/measured.ts';
import type { Site } from '../lib/site.ts';
import { configOf, parts, shellCluster } from './cluster.ts';
import { keelsonCommand, trustHosts, writeClusterFile } from './keelson.ts';
import { cleanEnvironment } from './types.ts';

/** A version of Kubernetes, and the bundle that has it. */
export interface Release {
  readonly version: string;
  readonly bundle: string;
}

/** A program that upgrades a highly available Kubernetes cluster to the next version. */
export interface UpgradeContender {
  readonly name: 'keelson-upgrade' | 'shell-upgrade';
  readonly description: string;
  /** Whether the machines have no software of their own. */
  readonly bare: boolean;
  /** Returns the command that makes the cluster. */
  readonly found: (site: Site, from: Release) => MeasuredCommand;
  /** Returns the command that brings the new binaries and images to the machines. */
  readonly prepare: (site: Site, to: Release) => MeasuredCommand;
  /** Returns the command that upgrades the prepared cluster. */
  readonly upgrade: (site: Site, to: Release) => MeasuredCommand;
}

const topology = 'stacked';

export function upgradeContenders(keelsonVersion: string): readonly UpgradeContender[] {
  return [
    {
      name: 'shell-upgrade',
      description:
        'the page “Upgrading kubeadm clusters” as shell over kept connections, for a cluster that shell-cluster has made (bench/contenders/shell-upgrade.sh)',
      bare: false,
      found: (site, { version }) => shellCluster(version).prepare(site, topology),
      prepare: (site, to) => shellUpgrade(site, to, 'prepare'),
      upgrade: (site, to) => shellUpgrade(site, to, 'upgrade'),
    },
    {
      name: 'keelson-upgrade',
      description: `keelson ${keelsonVersion}: \`prepare --yes\` and \`apply --yes\` after a change of \`kubernetesVersion\` and \`software.bundle\`, with a backup before`,
      bare: true,
      found: (site, from) => {
        writeConfig(site, from);
        trustHosts(site);
        return keelsonCommand(site, ['apply', '--yes']);
      },
      prepare: (site, to) => {
        writeConfig(site, to);
        return keelsonCommand(site, ['prepare', '--yes']);
      },
      upgrade: (site) => keelsonCommand(site, ['apply', '--yes']),
    },
  ];
}

function shellUpgrade(site: Site, { version, bundle }: Release, part: 'prepare' | 'upgrade'): MeasuredCommand {
  const { controlPlanes, workers } = parts[topology];
  const script = join(import.meta.dirname, 'shell-upgrade.sh');
  return {
    argv: ['bash', script, site.sshConfig, bundle, version, controlPlanes.join(), workers.join(), part],
    cwd: site.folder,
    env: cleanEnvironment(site),
  };
}

function writeConfig(site: Site, { version, bundle }: Release): void {
  writeClusterFile(site, configOf(site, topology, version, bundle));
}
