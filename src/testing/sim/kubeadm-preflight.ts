import { staticPodComponents } from '../../desired/components.ts';
import type { HandlerWorld } from './handler.ts';
import { KUBERNETES_CA } from './kube.ts';
import type { ClusterDocument, Registration } from './kubeadm-config.ts';
import { BOOTSTRAP, KUBECONFIG } from './kubelet.ts';
import type { SimMachine } from './machine.ts';
import { openPorts } from './open-ports.ts';
import { unitOf } from './systemd.ts';

export const MANIFESTS = '/etc/kubernetes/manifests';
const API_SERVER_PORT = 6443;

export type FailedCheck = readonly [name: string, why: string];

/** Runs the preflight checks that kubeadm makes on every machine, and returns the failed ones. */
export function commonChecks(m: SimMachine, world: HandlerWorld): FailedCheck[] {
  const failed = portChecks(m, world, [10250]);
  if (unitOf(m, 'containerd.service').state !== 'active')
    failed.unshift(['CRI', 'could not connect to the container runtime']);
  if (m.sysctls.get('net.ipv4.ip_forward') !== '1')
    failed.push([
      'FileContent--proc-sys-net-ipv4-ip_forward',
      '/proc/sys/net/ipv4/ip_forward contents are not set to 1',
    ]);
  return failed;
}

/** Runs kubeadm's preflight checks for a new control plane, and returns the failed ones. */
export function controlPlaneChecks(
  m: SimMachine,
  world: HandlerWorld,
  { etcd }: Pick<ClusterDocument, 'etcd'>,
  bindPort: number = API_SERVER_PORT,
): FailedCheck[] {
  const files = [...staticPodComponents, 'etcd'].map((name) => `${MANIFESTS}/${name}.yaml`);
  const failed = [...portChecks(m, world, [bindPort, 10259, 10257]), ...available(m, files)];
  if (etcd?.external !== undefined) {
    const { caFile, certFile, keyFile } = etcd.external;
    for (const path of [caFile, certFile, keyFile])
      if (!m.files.has(path)) failed.push(['ExternalEtcdClientCertificates', `${path} doesn't exist`]);
    return failed;
  }
  const dataDir = etcd?.local?.dataDir ?? '/var/lib/etcd';
  failed.push(...portChecks(m, world, [2379, 2380]));
  if (m.children(dataDir).length > 0) failed.push([`DirAvailable-${named(dataDir)}`, `${dataDir} is not empty`]);
  return failed;
}

/** Runs kubeadm's preflight checks for a joining machine, and returns the failed ones. */
export function joinChecks(m: SimMachine, world: HandlerWorld, controlPlane: boolean): FailedCheck[] {
  const files = [KUBECONFIG, BOOTSTRAP, ...(controlPlane ? [] : [KUBERNETES_CA])];
  return [...available(m, files), ...commonChecks(m, world)];
}

/** Removes the failed checks that `ignorePreflightErrors` lists. kubeadm compares their names case-insensitively. */
export function withoutIgnored(
  checks: readonly FailedCheck[],
  { ignorePreflightErrors = [] }: Registration,
): FailedCheck[] {
  const ignored = new Set(ignorePreflightErrors.map((name) => name.toLowerCase()));
  return ignored.has('all') ? [] : checks.filter(([name]) => !ignored.has(name.toLowerCase()));
}

/** Formats failed checks exactly as kubeadm prints them. */
export function preflightText(checks: readonly FailedCheck[]): string {
  return [
    '[preflight] Some fatal errors occurred:',
    ...checks.map(([name, why]) => `\t[ERROR ${name}]: ${why}`),
    '[preflight] If you know what you are doing, you can make a check non-fatal with `--ignore-preflight-errors=...`',
    'error: error execution phase preflight: preflight checks failed',
    '',
  ].join('\n');
}

function available(m: SimMachine, paths: readonly string[]): FailedCheck[] {
  return paths
    .filter((path) => m.files.has(path))
    .map((path) => [`FileAvailable-${named(path)}`, `${path} already exists`] as const);
}

function portChecks(m: SimMachine, world: HandlerWorld, ports: readonly number[]): FailedCheck[] {
  const taken = new Set(openPorts(m, world).map(({ port }) => port));
  return ports.filter((port) => taken.has(port)).map((port) => [`Port-${port}`, `Port ${port} is in use`] as const);
}

function named(path: string): string {
  return path.replaceAll('/', '-');
}
