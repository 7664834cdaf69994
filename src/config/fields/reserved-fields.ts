const runtime = 'use spec.runtime';
const guarded = 'remove it; a kubelet for etcd serves only its own machine, and kubeadm protects the kubelets of nodes';

/** Fields of KubeletConfiguration that cluster.yaml cannot set, with advice. */
export const reservedKubeletFields: ReadonlyMap<string, string> = new Map([
  ['apiVersion', 'remove it; keelson adds it to the other fields'],
  ['kind', 'remove it; keelson adds it to the other fields'],
  ['address', guarded],
  ['authentication', guarded],
  ['authorization', guarded],
  ['staticPodPath', 'remove it; manifests are where kubeadm puts them'],
  ['containerRuntimeEndpoint', `${runtime}.criSocket`],
  ['cgroupDriver', `${runtime}.cgroupDriver`],
  ['clusterDomain', 'use spec.network.dnsDomain'],
  ['podCIDR', 'use spec.network.podSubnet'],
  ['cloudProvider', 'use spec.cloudProvider'],
  ['registerNode', 'remove it; the role of the host decides whether the kubelet registers a node'],
  ['registerWithTaints', 'use taints in the entry of the host'],
]);

/** Fields of KubeProxyConfiguration that cluster.yaml cannot set, with advice. */
export const reservedKubeProxyFields: ReadonlyMap<string, string> = new Map([
  ['apiVersion', 'remove it; keelson adds it to the other fields'],
  ['kind', 'remove it; keelson adds it to the other fields'],
  ['clusterCIDR', 'use spec.network.podSubnet'],
  ['clientConnection', 'remove it; kubeadm gives kube-proxy its kubeconfig'],
  ['hostnameOverride', 'remove it; it differs on each machine'],
]);

/** Fields of KubeletConfiguration that decide how keelson and the API servers reach all kubelets. A group or a host cannot set them. */
export const clusterWideKubeletFields = ['port', 'serverTLSBootstrap', 'tlsCertFile', 'tlsPrivateKeyFile'];

const withAdvice = (names: string, advice: string) => names.split(' ').map((name) => [name, advice] as const);

/** Flags of the kubelet that cluster.yaml cannot set, with advice. */
export const reservedKubeletFlags: ReadonlyMap<string, string> = new Map([
  ['cloud-provider', 'use spec.cloudProvider'],
  ['hostname-override', 'use name in the entry of the host'],
  ['node-ip', 'use address and secondaryAddress in the entry of the host'],
  ['node-labels', 'use labels'],
  ['register-with-taints', 'use taints'],
  ['cluster-domain', 'use spec.network.dnsDomain'],
  ...withAdvice('container-runtime-endpoint cgroup-driver pod-infra-container-image', runtime),
  ...withAdvice(
    'config kubeconfig bootstrap-kubeconfig root-dir cert-dir pod-manifest-path register-node',
    'remove it; keelson relies on what kubeadm sets',
  ),
  ...withAdvice('address anonymous-auth authentication-token-webhook authorization-mode client-ca-file', guarded),
  ...withAdvice(
    'cpu-manager-policy cpu-manager-policy-options memory-manager-policy reserved-cpus reserved-memory port cgroup-root',
    'set its field of KubeletConfiguration under kubelet',
  ),
]);

/** Sysctls that pods need for their network, and those that the kubelet sets at each start (`setupKernelTunables` in its source). */
export const requiredSysctls: ReadonlyMap<string, string> = new Map([
  ['net.ipv4.ip_forward', '1'],
  ['net.ipv6.conf.all.forwarding', '1'],
  ['net.bridge.bridge-nf-call-iptables', '1'],
  ['net.bridge.bridge-nf-call-ip6tables', '1'],
  ['vm.overcommit_memory', '1'],
  ['vm.panic_on_oom', '0'],
  ['kernel.panic', '10'],
  ['kernel.panic_on_oops', '1'],
  ['kernel.keys.root_maxkeys', '1000000'],
  ['kernel.keys.root_maxbytes', '25000000'],
]);
