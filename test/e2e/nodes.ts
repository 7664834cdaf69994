import type { Lab, Machine } from '../../lab/index.ts';
import { type ClusterYaml, createTestCluster, type TestCluster, type TestClusterOptions } from './harness.ts';

const ROLES: Readonly<Record<string, string>> = { cp: 'control-plane', etcd: 'etcd' };

/** kube-proxy cannot write these kernel settings on a lab machine. */
export const LAB_KUBE_PROXY = {
  conntrack: { maxPerCore: 0, min: 0, tcpEstablishedTimeout: '0s', tcpCloseWaitTimeout: '0s' },
};

export const LAB_KUBELET = {
  failCgroupV1: false,
  failSwapOn: false,
  // Lab machines share this computer's disk. Below 15 % of free space, their kubelets would remove images that no registry brings back.
  imageGCHighThresholdPercent: 100,
  evictionHard: { 'nodefs.available': '100Mi', 'imagefs.available': '100Mi' },
  mergeDefaultEvictionSettings: false,
};

/**
 * Makes a cluster of control planes and workers on lab machines. The beginning of a machine's name gives its role: `cp` is a control plane, `etcd` a member of
 * an external etcd, and all others are workers. Their software is preinstalled by default: to bring it to six machines on one computer takes minutes, and only
 * some tests are about that.
 */
export function createNodes(options: TestClusterOptions): Promise<TestCluster> {
  return createTestCluster({
    source: 'preinstalled',
    content: 'cluster',
    ...options,
    config: async (file, lab) => {
      const { spec } = file;
      spec.kubeProxy = structuredClone(LAB_KUBE_PROXY);
      spec.kubelet = structuredClone(LAB_KUBELET);
      spec.kubeadm = { ignorePreflightErrors: ['SystemVerification'] };
      for (const host of spec.hosts) host.roles = [ROLES[/^[a-z]+/.exec(host.name)?.[0] ?? ''] ?? 'worker'];
      spec.etcd = {
        topology: spec.hosts.some(({ roles }: ClusterYaml) => roles[0] === 'etcd') ? 'external' : 'stacked',
      };
      await options.config?.(file, lab);
    },
  });
}

/** Runs kubectl on a control plane, with its administrator's kubeconfig. */
export async function kubectl(machine: Machine, ...args: readonly string[]): Promise<string> {
  const kubeconfig = '/etc/kubernetes/admin.conf';
  const { stdout } = await machine.exec(['kubectl', `--kubeconfig=${kubeconfig}`, ...args]);
  return stdout;
}

export function virtualIpOf(lab: Lab): string {
  return lab.gateway.replace(/\.\d+$/, '.200');
}

/** Puts haproxy and keepalived on the control planes, with a virtual IP of the lab's network that no machine has. Returns that address. */
export function withVirtualIp(file: ClusterYaml, lab: Lab): string {
  const virtualIP = virtualIpOf(lab);
  file.spec.controlPlane = {
    endpoint: `${virtualIP}:8443`,
    loadBalancer: { kind: 'haproxy-keepalived', hosts: 'control-plane', virtualIP },
  };
  return virtualIP;
}

/** Returns the names of the running machines that have the address on a network interface. */
export async function holderOf(cluster: Pick<TestCluster, 'machines'>, address: string): Promise<string[]> {
  const running = cluster.machines().filter((machine) => machine.condition() === 'running');
  const held = await Promise.all(
    running.map(async (machine) => (await machine.exec(['ip', '-o', 'addr', 'show', 'to', address])).stdout !== ''),
  );
  return running.filter((_, n) => held[n] === true).map(({ name }) => name);
}

/** Returns the present boot id of each machine. */
export function bootIdsOf(cluster: TestCluster): Promise<string[]> {
  return Promise.all(cluster.machines().map((machine) => machine.readFile('/proc/sys/kernel/random/boot_id')));
}

/** Returns a `true` for each cordoned node, so the text is empty if there is none. */
export function cordonedIn(cluster: TestCluster): Promise<string> {
  return kubectl(cluster.machine('cp-0'), 'get', 'nodes', '-o', 'jsonpath={.items[*].spec.unschedulable}');
}
