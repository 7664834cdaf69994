import { addressFamily } from '../config/fields/address.ts';
import { MARK } from '../model/mark.ts';
import { yamlText } from './yaml.ts';

export interface KubeVipPod {
  image: string;
  interface: string;
  virtualIp: string;
  /** The addresses that the holder serves too, while the virtual IP changes. */
  furtherIps?: readonly string[];
  /** The port of the API servers and of the endpoint. Both have the same port, because kube-vip moves only an address. */
  port: number;
  /**
   * The kubeconfig that kube-vip uses. During `kubeadm init` the first machine needs `super-admin.conf`, because admin.conf gets its permissions only after the
   * API server has started. In all other cases it is `admin.conf`.
   */
  kubeconfig: 'admin.conf' | 'super-admin.conf';
}

/**
 * Returns kube-vip's static pod. It only moves the control plane's virtual IP, with ARP and one lease.
 *
 * Source: the output of `kube-vip manifest pod --interface --address --controlplane --arp --leaderElection` of 0.9 and newer. Older versions want a slash in
 * `vip_subnet`, so their images are refused.
 *
 * Unlike in that output, the kubeconfig's volume has a type. Otherwise the container runtime would create a directory in place of a missing file, and kubeadm
 * could not write the file.
 */
export function kubeVipPod(pod: KubeVipPod): string {
  const manifest = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'kube-vip', namespace: 'kube-system' },
    spec: {
      containers: [
        {
          name: 'kube-vip',
          image: pod.image,
          imagePullPolicy: 'IfNotPresent',
          args: ['manager'],
          env: environment(pod),
          securityContext: { capabilities: { add: ['NET_ADMIN', 'NET_RAW'], drop: ['ALL'] } },
          // kube-vip looks for its kubeconfig at this path. So super-admin.conf is mounted under the name admin.conf too.
          volumeMounts: [{ name: 'kubeconfig', mountPath: '/etc/kubernetes/admin.conf' }],
        },
      ],
      // The name `kubernetes` resolves to the machine's own API server. kube-vip cannot use the server in the kubeconfig, because that is the virtual IP, which
      // kube-vip must first set up.
      hostAliases: [{ ip: '127.0.0.1', hostnames: ['kubernetes'] }],
      hostNetwork: true,
      volumes: [{ name: 'kubeconfig', hostPath: { path: `/etc/kubernetes/${pod.kubeconfig}`, type: 'File' } }],
    },
  };
  return `${MARK}\n${yamlText(manifest)}`;
}

/** Returns the virtual IPs in a manifest that keelson has written. */
export function kubeVipAddresses(manifest: string): readonly string[] {
  return /name: address\s+value: ["']?([^\s"']+)/.exec(manifest)?.[1]?.split(',') ?? [];
}

function environment(pod: KubeVipPod): readonly unknown[] {
  const values: readonly (readonly [string, string])[] = [
    // This variable makes kube-vip 1.2.2 reach the API server by the name `kubernetes`, as other versions do by default. Without it, 1.2.2 would connect to the
    // virtual IP in the kubeconfig, before kube-vip itself has brought that IP up.
    ['kubernetes_addr', `kubernetes:${pod.port}`],
    ['vip_interface', pod.interface],
    ['vip_subnet', addressFamily(pod.virtualIp) === 'IPv6' ? '128' : '32'],
    ['dns_mode', 'first'],
    ['cp_enable', 'true'],
    ['cp_namespace', 'kube-system'],
    ['vip_leaderelection', 'true'],
    ['vip_leasename', 'plndr-cp-lock'],
    ['vip_leaseduration', '5'],
    ['vip_renewdeadline', '3'],
    ['vip_retryperiod', '1'],
    ['address', [pod.virtualIp, ...(pod.furtherIps ?? [])].join(',')],
    ['prometheus_server', ':2112'],
  ];
  return [
    { name: 'vip_arp', value: 'true' },
    { name: 'port', value: String(pod.port) },
    // The name under which the machine holds the lease.
    { name: 'vip_nodename', valueFrom: { fieldRef: { fieldPath: 'spec.nodeName' } } },
    ...values.map(([name, value]) => ({ name, value })),
  ];
}
