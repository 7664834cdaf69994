import { addressFamily } from '../config/fields/address.ts';

// kube-router's firewall enforces NetworkPolicies. It is a container of flannel's pods, so it restarts with them when a key or an address changes.
// Source: daemonset/generic-kuberouter.yaml of kube-router v2.12, without the router and the service proxy. The firewall alone needs neither a privileged
// container nor the host's processes.

export interface KubeRouterConfig {
  /** The image's entry point must be kube-router. */
  image: string;
  serviceSubnets: readonly string[];
  /** The API server's `--service-node-port-range`, if it is not the default. */
  nodePorts?: string | undefined;
}

export const KUBE_ROUTER = 'kube-router';

/**
 * The kubelet makes this directory before kube-router starts, and it stays until a reboot, as kube-router's iptables rules do. So it tells keelson which nodes
 * have such rules.
 */
const RULES_MARK = '/run/flannel/kube-router';

export const kubeRouterVolume = { name: KUBE_ROUTER, hostPath: { path: RULES_MARK, type: 'DirectoryOrCreate' } };

const READ = ['get', 'list', 'watch'];

export const kubeRouterRules = [
  { apiGroups: [''], resources: ['namespaces', 'pods', 'services'], verbs: READ },
  { apiGroups: ['networking.k8s.io'], resources: ['networkpolicies'], verbs: READ },
  { apiGroups: ['discovery.k8s.io'], resources: ['endpointslices'], verbs: READ },
];

const HEALTH = { host: '127.0.0.1', path: '/healthz', port: 20244 };

/** `apiServer` holds the variables that name the API server. */
export function kubeRouterContainer(
  { image, serviceSubnets, nodePorts = '' }: KubeRouterConfig,
  podSubnets: readonly string[],
  apiServer: readonly unknown[],
): unknown {
  const families = [...podSubnets, ...serviceSubnets].map(addressFamily);
  return {
    name: KUBE_ROUTER,
    image,
    args: [
      '--run-firewall=true',
      '--run-router=false',
      '--run-service-proxy=false',
      '--enable-cni=false',
      `--enable-ipv4=${families.includes('IPv4')}`,
      `--enable-ipv6=${families.includes('IPv6')}`,
      `--service-cluster-ip-range=${serviceSubnets.join(',')}`,
      // The API server accepts more forms of a range than kube-router.
      ...(/^\d+-\d+$/.test(nodePorts) ? [`--service-node-port-range=${nodePorts}`] : []),
      `--health-addr=${HEALTH.host}`,
    ],
    env: [{ name: 'NODE_NAME', valueFrom: { fieldRef: { fieldPath: 'spec.nodeName' } } }, ...apiServer],
    startupProbe: { httpGet: HEALTH, periodSeconds: 2, failureThreshold: 75 },
    livenessProbe: { httpGet: HEALTH, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6 },
    resources: { requests: { cpu: '50m', memory: '50Mi' } },
    securityContext: { privileged: false, capabilities: { add: ['NET_ADMIN', 'NET_RAW'] } },
    volumeMounts: [
      { name: KUBE_ROUTER, mountPath: RULES_MARK, readOnly: true },
      { name: 'xtables-lock', mountPath: '/run/xtables.lock' },
    ],
  };
}
