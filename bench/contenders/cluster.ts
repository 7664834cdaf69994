import { randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import type { MeasuredCommand } from '../lib/measured.ts';
import { memberNames, type Site } from '../lib/site.ts';
import { writeProcedureFiles } from './files.ts';
import { type Keelson, keelsonCommand, keelsons, trustHosts, writeClusterFile } from './keelson.ts';
import { cleanEnvironment } from './types.ts';

export type Topology = 'stacked' | 'external';

export const parts = {
  stacked: { controlPlanes: ['cp-0', 'cp-1', 'cp-2'], workers: ['worker-0'], etcd: [] },
  external: { controlPlanes: ['cp-0', 'cp-1'], workers: ['worker-0'], etcd: memberNames },
} as const satisfies Record<Topology, Readonly<Record<'controlPlanes' | 'workers' | 'etcd', readonly string[]>>>;

export function machinesOf(topology: Topology): readonly string[] {
  const { etcd, controlPlanes, workers } = parts[topology];
  return [...etcd, ...controlPlanes, ...workers];
}

/** One way from machines with their software to a highly available Kubernetes cluster. */
export interface ClusterContender {
  readonly name: string;
  readonly description: string;
  readonly prepare: (site: Site, topology: Topology) => MeasuredCommand;
}

export function clusterContenders(version: string, kubernetesVersion: string): readonly ClusterContender[] {
  return [shellCluster(kubernetesVersion), ...keelsons(version).map((one) => keelsonCluster(one, kubernetesVersion))];
}

export function shellCluster(kubernetesVersion: string): ClusterContender {
  return {
    name: 'shell-cluster',
    description:
      'the page “Creating Highly Available Clusters with kubeadm” as shell over kept connections, with haproxy and keepalived on the control planes (bench/contenders/shell-cluster.sh)',
    prepare: (site, topology) => {
      const files = writeFiles(site, topology, kubernetesVersion);
      const { controlPlanes, workers, etcd } = parts[topology];
      const hosts = [controlPlanes.join(), workers.join(), ...etcd];
      const script = join(import.meta.dirname, 'shell-cluster.sh');
      return {
        argv: ['bash', script, site.sshConfig, files, virtualOf(site), ...hosts],
        cwd: site.folder,
        env: cleanEnvironment(site),
      };
    },
  };
}

export function keelsonCluster({ name, version, program }: Keelson, kubernetesVersion: string): ClusterContender {
  return {
    name: `${name}-cluster`,
    description: `keelson ${version}: \`apply --yes\`, with planning, vault, hardening and verification from every node`,
    prepare: (site, topology) => {
      writeClusterFile(site, configOf(site, topology, kubernetesVersion), program);
      trustHosts(site, program);
      return keelsonCommand(site, ['apply', '--yes'], program);
    },
  };
}

/** Writes the configuration of a cluster with one control plane, whose nodes all take pods. */
export function writeNodesConfig(site: Site, kubernetesVersion: string): void {
  const hosts = site.machines.map(({ name, address }) =>
    name === 'cp-0' ? { name, address, roles: ['control-plane'], taints: [] } : { name, address, roles: ['worker'] },
  );
  const config = withSpec(site, kubernetesVersion, { etcd: { topology: 'stacked' }, hosts });
  writeClusterFile(site, config);
}

/** Returns a configuration with what every cluster of lab machines needs. */
function withSpec(site: Site, kubernetesVersion: string, more: object) {
  return {
    apiVersion: 'keelson.dev/v1alpha1',
    kind: 'Cluster',
    metadata: { name: 'bench' },
    spec: {
      kubernetesVersion,
      ssh: { user: 'root', identityFile: site.lab.identityFile },
      software: { source: 'preinstalled' },
      kubelet,
      kubeProxy,
      kubeadm: { ignorePreflightErrors: ['SystemVerification'] },
      ...more,
    },
  };
}

/** `bundle` is the directory from which keelson installs; without it the machines have their software. */
export function configOf(site: Site, topology: Topology, kubernetesVersion: string, bundle?: string) {
  const virtualIP = virtualOf(site);
  const role = (name: string): string =>
    name.startsWith('cp') ? 'control-plane' : name.startsWith('worker') ? 'worker' : 'etcd';
  return withSpec(site, kubernetesVersion, {
    etcd: { topology },
    controlPlane: { endpoint: `${virtualIP}:8443`, loadBalancer: { kind: 'haproxy-keepalived', virtualIP } },
    network: { podSubnet },
    hosts: site.machines.map(({ name, address }) => ({ name, address, roles: [role(name)] })),
    ...(bundle === undefined ? {} : { software: { source: 'bundle', bundle } }),
  });
}

const podSubnet = '10.244.0.0/16';
const kubelet = { failCgroupV1: false, failSwapOn: false };
// kube-proxy cannot write these settings in a network namespace.
const kubeProxy = { conntrack: { maxPerCore: 0, min: 0, tcpEstablishedTimeout: '0s', tcpCloseWaitTimeout: '0s' } };

/** Returns an address of the lab's network that no machine has. */
function virtualOf(site: Site): string {
  return site.lab.gateway.replace(/\d+$/, '250');
}

/** Writes the files that a person who follows the page would have ready, and returns their directory. */
function writeFiles(site: Site, topology: Topology, kubernetesVersion: string): string {
  const { controlPlanes, etcd } = parts[topology];
  const named = (names: readonly string[]) => site.machines.filter(({ name }) => names.includes(name));
  const folder =
    etcd.length === 0
      ? join(site.folder, 'files')
      : writeProcedureFiles({ ...site, machines: named(etcd) }, kubernetesVersion, 'ecdsa');
  mkdirSync(folder, { recursive: true });
  const token = `${randomBytes(3).toString('hex')}.${randomBytes(8).toString('hex')}`;
  const certificateKey = randomBytes(32).toString('hex');
  writeFileSync(join(folder, 'token'), token);
  writeFileSync(join(folder, 'certificate-key'), certificateKey);
  writeFileSync(
    join(folder, 'flannel.yaml'),
    readFileSync(join(import.meta.dirname, '../../lab/testing/flannel.yaml'), 'utf8'),
  );
  const virtual = virtualOf(site);
  const machines = named(controlPlanes);
  const external = {
    endpoints: named(etcd).map(({ address }) => `https://${address}:2379`),
    caFile: '/etc/kubernetes/pki/etcd/ca.crt',
    certFile: '/etc/kubernetes/pki/apiserver-etcd-client.crt',
    keyFile: '/etc/kubernetes/pki/apiserver-etcd-client.key',
  };
  const apiVersion = 'kubeadm.k8s.io/v1beta4';
  const documents = [
    {
      apiVersion,
      kind: 'InitConfiguration',
      bootstrapTokens: [{ token }],
      certificateKey,
      localAPIEndpoint: { advertiseAddress: machines[0]?.address },
    },
    {
      apiVersion,
      kind: 'ClusterConfiguration',
      kubernetesVersion,
      controlPlaneEndpoint: `${virtual}:8443`,
      encryptionAlgorithm: 'ECDSA-P256',
      networking: { podSubnet },
      ...(etcd.length === 0 ? {} : { etcd: { external } }),
    },
    { apiVersion: 'kubelet.config.k8s.io/v1beta1', kind: 'KubeletConfiguration', ...kubelet },
    { apiVersion: 'kubeproxy.config.k8s.io/v1alpha1', kind: 'KubeProxyConfiguration', ...kubeProxy },
  ];
  writeFileSync(join(folder, 'kubeadm.yaml'), documents.map((one) => stringify(one)).join('---\n'));
  machines.forEach(({ name }, index) => {
    const own = join(folder, name);
    mkdirSync(own, { recursive: true });
    writeFileSync(join(own, 'haproxy.cfg'), haproxy(machines));
    writeFileSync(join(own, 'keepalived.conf'), keepalived(virtual, 102 - index));
  });
  return folder;
}

function haproxy(machines: readonly { readonly name: string; readonly address: string }[]): string {
  return `defaults
  mode tcp
  timeout connect 5s
  timeout client 35s
  timeout server 35s
  timeout check 2s
frontend apiserver
  bind *:8443
  default_backend apiservers
backend apiservers
  option httpchk
  http-check connect ssl
  http-check send meth GET uri /healthz
  http-check expect status 200
  default-server check inter 1s fall 2 rise 2 verify none on-marked-down shutdown-sessions
${machines.map(({ name, address }) => `  server ${name} ${address}:6443\n`).join('')}`;
}

function keepalived(virtual: string, priority: number): string {
  return `vrrp_instance apiserver {
  state BACKUP
  interface host0
  virtual_router_id 51
  priority ${priority}
  advert_int 1
  virtual_ipaddress {
    ${virtual}/24
  }
}
`;
}
