import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { defaultNames } from '../../src/config/fields/disable.ts';
import type { MeasuredCommand } from '../lib/measured.ts';
import type { Site } from '../lib/site.ts';
import { PREVIOUS, programOf } from './baseline.ts';
import { type Contender, cleanEnvironment } from './types.ts';

const PROGRAM = join(import.meta.dirname, '../../bin/keelson');

/** A version of keelson. `name` begins the names of its contenders. */
export interface Keelson {
  readonly name: string;
  readonly version: string;
  readonly program: string;
}

export function thisKeelson(version: string): Keelson {
  return { name: 'keelson', version, program: PROGRAM };
}

/** Returns this checkout's keelson and the previous release, which a suite has to install. */
export function keelsons(version: string): readonly Keelson[] {
  const { commit } = PREVIOUS;
  return [
    thisKeelson(version),
    { name: 'previous', version: `${PREVIOUS.version} (${commit})`, program: programOf(commit) },
  ];
}

export function keelsonContender({ name, version, program }: Keelson, kubernetesVersion: string): Contender {
  return {
    name,
    description: `keelson ${version}: \`apply --yes\` from the build in dist/, with planning, vault, hardening and verification`,
    prepare: async (site) => {
      writeConfig(site, kubernetesVersion, {}, [], program);
      trustHosts(site, program);
      return keelsonCommand(site, ['apply', '--yes'], program);
    },
  };
}

/** Trusts the host keys, as a person does who has seen them. */
export function trustHosts(site: Pick<Site, 'folder' | 'home'>, program = PROGRAM): void {
  // The previous release has no other flag than --yes for this.
  const trust = keelsonCommand(site, ['hosts', 'trust', program === PROGRAM ? '--accept-new-keys' : '--yes'], program);
  const [file, ...args] = trust.argv;
  const said = spawnSync(file, args, { cwd: trust.cwd, env: trust.env, encoding: 'utf8' });
  if (said.status !== 0) throw new Error(`keelson hosts trust: ${said.stderr}`);
}

export function keelsonCommand(
  site: Pick<Site, 'folder' | 'home'>,
  args: readonly string[],
  program = PROGRAM,
): MeasuredCommand {
  return { argv: [program, ...args], cwd: site.folder, env: cleanEnvironment(site) };
}

/** `etcd` holds the settings that are not the default. With `addresses` the cluster has three control planes and workers there, and not the site's machines. */
export function writeConfig(
  site: Pick<Site, 'folder' | 'lab' | 'machines'>,
  kubernetesVersion: string,
  etcd: object = {},
  addresses: readonly string[] = [],
  program = PROGRAM,
): void {
  const fleet = addresses.map((address, n) => ({
    name: `host-${n}`,
    address,
    roles: [n < 3 ? 'control-plane' : 'worker'],
  }));
  const controlPlane = { endpoint: 'api.example.com:6443', loadBalancer: { kind: 'external' } };
  const config = {
    apiVersion: 'keelson.dev/v1alpha1',
    kind: 'Cluster',
    metadata: { name: 'bench' },
    spec: {
      kubernetesVersion,
      ssh: { user: 'root', identityFile: site.lab.identityFile },
      software: { source: 'preinstalled' },
      kubelet: { failCgroupV1: false, failSwapOn: false },
      ...(fleet.length === 0
        ? { etcd, hosts: site.machines.map(({ name, address }) => ({ name, address, roles: ['etcd'] })) }
        : {
            etcd: { ...etcd, topology: 'stacked' },
            controlPlane,
            network: { podSubnet: '10.128.0.0/12' },
            hosts: fleet,
          }),
    },
  };
  writeClusterFile(site, config, program);
}

/** Today's keelson goes without its defaults, so that all contenders make the same cluster. */
export function writeClusterFile(site: Pick<Site, 'folder'>, config: { spec: object }, program = PROGRAM): void {
  const spec = program === PROGRAM ? { ...config.spec, disable: defaultNames } : config.spec;
  writeFileSync(join(site.folder, 'cluster.yaml'), stringify({ ...config, spec }));
}
