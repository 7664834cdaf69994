import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

interface ForLab {
  identityFile: string;
  /** The directory of the bundle; null when there is none yet. */
  bundle: string | null;
  machines: readonly { name: string; address: string }[];
  software: 'bare' | 'images' | 'preinstalled';
  /** False if each machine has its own kernel. */
  hasContainers: boolean;
  /** Whether a machine has an emulated CPU. */
  isEmulated: boolean;
}

/** Returns the lines that a lab's machines need below `spec` of cluster.yaml: key, programs, and what their shared kernel and disk ask for. */
export function linesForClusterYaml(lab: ForLab): string[] {
  const { identityFile, bundle, machines, software, hasContainers, isEmulated } = lab;
  const source =
    software === 'preinstalled'
      ? ['software: { source: preinstalled }']
      : bundle === null
        ? [
            '# no bundle yet: bin/keelson bundle create --content cluster makes one',
            'software: { source: bundle, bundle: ./bundle }',
          ]
        : [`software: { source: bundle, bundle: ${bundle} }`];
  return [
    `ssh: { user: root, identityFile: ${identityFile} }`,
    ...source,
    ...(hasContainers
      ? [
          'kubelet:',
          '  failCgroupV1: false',
          '  failSwapOn: false',
          '  evictionHard: { nodefs.available: 1Gi, imagefs.available: 1Gi }',
          '  mergeDefaultEvictionSettings: true',
          '  imageGCHighThresholdPercent: 100',
        ]
      : []),
    ...(hasContainers && machines.some(({ name }) => roleOf(name) !== 'etcd')
      ? [
          'kubeProxy: { conntrack: { maxPerCore: 0, min: 0, tcpEstablishedTimeout: 0s, tcpCloseWaitTimeout: 0s } }',
          'kubeadm: { ignorePreflightErrors: [SystemVerification] }',
        ]
      : []),
    ...(isEmulated ? ['timeouts: { connect: 2m, nodeReady: 15m, hostReturn: 20m, drain: 20m }'] : []),
    'hosts:',
    ...machines.map(({ name, address }) => `  - { name: ${name}, address: ${address}, roles: [${roleOf(name)}] }`),
  ];
}

/** Guesses the role by the names that the examples use. */
function roleOf(name: string): string {
  return name.startsWith('cp') ? 'control-plane' : name.startsWith('worker') ? 'worker' : 'etcd';
}

/** Returns the newest whole bundle in the cache; one for clusters has all that an etcd needs, too, and comes first. */
export function newestBundle(cache: string): string | null {
  const folder = join(cache, 'bundles');
  const whole = (existsSync(folder) ? readdirSync(folder) : [])
    .map((name) => join(folder, name))
    .filter((path) => existsSync(join(path, 'bundle.json')));
  const age = (path: string): number => statSync(path).mtimeMs;
  const forClusters = (path: string): number => Number(path.includes('-cluster-'));
  return whole.toSorted((a, b) => forClusters(b) - forClusters(a) || age(b) - age(a))[0] ?? null;
}
