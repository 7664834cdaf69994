import { addressFamily } from '../config/fields/address.ts';
import type { KubeObject } from '../model/kube-object.ts';
import { type KubeRouterConfig, kubeRouterContainer, kubeRouterRules, kubeRouterVolume } from './kube-router.ts';

export interface FlannelConfig {
  /** The image must contain flanneld at /opt/bin/flanneld, and the programs `sh`, `cp` and `sleep`. */
  image: string;
  /** The source of the CNI plug-in `flannel`: either the machine already has it in /opt/cni/bin, or an image contains it at /flannel. */
  cniPlugin: { from: 'machine' } | { from: 'image'; image: string };
  /** The pod subnets in ClusterConfiguration: one for IPv4, one for IPv6, or both. */
  podSubnets: readonly string[];
  /** The address at which every machine reaches the API without kube-proxy. */
  apiServer: { host: string; port: number };
  /** Set if the pods enforce NetworkPolicies too. */
  policies?: KubeRouterConfig | undefined;
}

const NAMESPACE = 'kube-flannel';
export const FLANNEL_DAEMON_SET = {
  apiVersion: 'apps/v1',
  kind: 'DaemonSet',
  namespace: NAMESPACE,
  name: 'kube-flannel-ds',
};
const LABELS = { tier: 'node', app: 'flannel', 'k8s-app': 'flannel' };

/**
 * Returns the objects of flannel with VXLAN (UDP 8472), in the order in which they must be applied.
 *
 * Source: kube-flannel.yml of flannel v0.26, with the differences below. v0.29 needs the same permissions and flags, and its manifest adds only optional settings.
 * - The CNI plug-in may already be installed on the machines.
 * - flannel's pods tolerate every taint, even NoExecute taints of users, because no pod on a machine has a network without flannel.
 * - flannel has no permission for clustercidrs, because current clusters do not have that resource.
 */
export function flannelObjects(config: FlannelConfig): readonly KubeObject[] {
  return [
    {
      apiVersion: 'v1',
      kind: 'Namespace',
      metadata: {
        name: NAMESPACE,
        // flannel uses the host network and mounts host folders. Only the Pod Security level `privileged` allows that.
        labels: { 'k8s-app': 'flannel', 'pod-security.kubernetes.io/enforce': 'privileged' },
      },
    },
    {
      apiVersion: 'v1',
      kind: 'ServiceAccount',
      metadata: { name: 'flannel', namespace: NAMESPACE, labels: { 'k8s-app': 'flannel' } },
    },
    {
      apiVersion: 'rbac.authorization.k8s.io/v1',
      kind: 'ClusterRole',
      metadata: { name: 'flannel', labels: { 'k8s-app': 'flannel' } },
      rules: [
        { apiGroups: [''], resources: ['pods'], verbs: ['get'] },
        { apiGroups: [''], resources: ['nodes'], verbs: ['get', 'list', 'watch'] },
        { apiGroups: [''], resources: ['nodes/status'], verbs: ['patch'] },
        ...(config.policies === undefined ? [] : kubeRouterRules),
      ],
    },
    {
      apiVersion: 'rbac.authorization.k8s.io/v1',
      kind: 'ClusterRoleBinding',
      metadata: { name: 'flannel', labels: { 'k8s-app': 'flannel' } },
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'flannel' },
      subjects: [{ kind: 'ServiceAccount', name: 'flannel', namespace: NAMESPACE }],
    },
    {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name: 'kube-flannel-cfg', namespace: NAMESPACE, labels: LABELS },
      data: { 'cni-conf.json': flannelCniConfig, 'net-conf.json': json(networkConfig(config.podSubnets)) },
    },
    daemonSet(config),
  ];
}

/** Returns flannel's objects for their removal, for which their settings do not matter. */
export function flannelParts(): readonly KubeObject[] {
  const apiServer = { host: '', port: 0 };
  return flannelObjects({ image: '', cniPlugin: { from: 'machine' }, podSubnets: ['10.244.0.0/16'], apiServer });
}

/** flannel's CNI configuration file. */
export const flannelCniConfig = json({
  name: 'cbr0',
  cniVersion: '0.3.1',
  plugins: [
    { type: 'flannel', delegate: { hairpinMode: true, isDefaultGateway: true } },
    { type: 'portmap', capabilities: { portMappings: true } },
  ],
});

function networkConfig(podSubnets: readonly string[]): Record<string, unknown> {
  const version4 = podSubnets.filter((subnet) => addressFamily(subnet) === 'IPv4');
  const version6 = podSubnets.filter((subnet) => addressFamily(subnet) === 'IPv6');
  if (podSubnets.length === 0 || version4.length > 1 || version6.length > 1) {
    throw new Error(`flannel takes one pod subnet of each family; these are "${podSubnets.join(',')}"`);
  }
  return {
    // flannel enables IPv4 by default, and then requires an IPv4 network. So an IPv6-only cluster has to disable it.
    ...(version4.length === 0 ? { EnableIPv4: false } : { Network: version4[0] }),
    ...(version6.length === 0 ? {} : { EnableIPv6: true, IPv6Network: version6[0] }),
    Backend: { Type: 'vxlan' },
  };
}

function json(value: unknown): string {
  return `${JSON.stringify(value, null, 2)}\n`;
}

const cniMount = { name: 'cni', mountPath: '/etc/cni/net.d' };
const pluginMount = { name: 'cni-plugin', mountPath: '/opt/cni/bin' };
const configMount = { name: 'flannel-cfg', mountPath: '/etc/kube-flannel/' };

function daemonSet(config: FlannelConfig): KubeObject {
  const { cniPlugin, policies } = config;
  const fromImage = cniPlugin.from === 'image';
  return {
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata: { name: FLANNEL_DAEMON_SET.name, namespace: NAMESPACE, labels: LABELS },
    spec: {
      selector: { matchLabels: { app: 'flannel' } },
      template: {
        metadata: { labels: LABELS },
        spec: {
          affinity: onLinux,
          hostNetwork: true,
          priorityClassName: 'system-node-critical',
          tolerations: [{ operator: 'Exists' }],
          serviceAccountName: 'flannel',
          ...(fromImage ? { initContainers: [installPlugin(cniPlugin.image)] } : {}),
          containers: [
            flanneld(config),
            ...(policies ? [kubeRouterContainer(policies, config.podSubnets, apiVariables(config))] : []),
          ],
          volumes: [
            { name: 'run', hostPath: { path: '/run/flannel' } },
            ...(fromImage ? [{ name: 'cni-plugin', hostPath: { path: '/opt/cni/bin' } }] : []),
            { name: 'cni', hostPath: { path: '/etc/cni/net.d' } },
            { name: 'flannel-cfg', configMap: { name: 'kube-flannel-cfg' } },
            { name: 'xtables-lock', hostPath: { path: '/run/xtables.lock', type: 'FileOrCreate' } },
            ...(policies ? [kubeRouterVolume] : []),
          ],
        },
      },
    },
  };
}

const onLinux = {
  nodeAffinity: {
    requiredDuringSchedulingIgnoredDuringExecution: {
      nodeSelectorTerms: [{ matchExpressions: [{ key: 'kubernetes.io/os', operator: 'In', values: ['linux'] }] }],
    },
  },
};

function installPlugin(image: string): unknown {
  const args = ['-f', '/flannel', '/opt/cni/bin/flannel'];
  return { name: 'install-cni-plugin', image, command: ['cp'], args, volumeMounts: [pluginMount] };
}

/**
 * The script that starts flanneld. It installs 10-flannel.conflist only after flanneld has written subnet.env, which the CNI plug-in needs. The order matters
 * because the kubelet reports the network as ready as soon as the conflist exists. flannel's own manifest installs the conflist first, so early pods fail, and
 * are retried only after 10 s or more.
 */
const START = `(until [ -s /run/flannel/subnet.env ]; do sleep 0.2; done
cp -f /etc/kube-flannel/cni-conf.json /etc/cni/net.d/10-flannel.conflist) &
exec /opt/bin/flanneld "$@"
`;

/**
 * Selects the interface with the machine's own address, because the machines reach each other over it. flannel's default is the interface of the default route,
 * which may lead only to the outside, or be missing.
 */
const INTERFACE = '--iface=$(HOST_IP)';

/** Passes both addresses of a dual-stack node to flannel. When `--iface` is given an address, flannel needs the IPv6 address in a separate flag. */
const BOTH_ADDRESSES = `IFS=,
for ip in $HOST_IPS; do
  case $ip in *:*) set -- "$@" "--public-ipv6=$ip" ;; *) set -- "$@" "--iface=$ip" ;; esac
done
`;

function flanneld(config: FlannelConfig): unknown {
  const isDual = config.podSubnets.length > 1;
  const address = isDual
    ? { name: 'HOST_IPS', fieldPath: 'status.hostIPs' }
    : { name: 'HOST_IP', fieldPath: 'status.hostIP' };
  return {
    name: 'kube-flannel',
    image: config.image,
    command: ['sh', '-c', isDual ? BOTH_ADDRESSES + START : START, 'flanneld'],
    args: ['--ip-masq', '--kube-subnet-mgr', ...(isDual ? [] : [INTERFACE])],
    resources: { requests: { cpu: '100m', memory: '50Mi' } },
    securityContext: { privileged: false, capabilities: { add: ['NET_ADMIN', 'NET_RAW'] } },
    env: [
      // flanneld needs these two variables to find its own pod, and from the pod its node.
      { name: 'POD_NAME', valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } },
      { name: 'POD_NAMESPACE', valueFrom: { fieldRef: { fieldPath: 'metadata.namespace' } } },
      { name: address.name, valueFrom: { fieldRef: { fieldPath: address.fieldPath } } },
      { name: 'EVENT_QUEUE_DEPTH', value: '5000' },
      ...apiVariables(config),
    ],
    volumeMounts: [
      { name: 'run', mountPath: '/run/flannel' },
      cniMount,
      configMount,
      { name: 'xtables-lock', mountPath: '/run/xtables.lock' },
    ],
  };
}

/**
 * The pods connect to the API endpoint directly, because the `kubernetes` Service works only after kube-proxy has set its rules. A connection attempt before
 * that would hang for 30 s.
 */
function apiVariables({ apiServer }: FlannelConfig): readonly unknown[] {
  return [
    { name: 'KUBERNETES_SERVICE_HOST', value: apiServer.host },
    { name: 'KUBERNETES_SERVICE_PORT', value: String(apiServer.port) },
  ];
}
