/**
 * The versions of the components that are released independently of Kubernetes. The binaries reach a machine only with a new bundle. flannel's images are
 * a default of new clusters, so raising them needs a new edition in config/defaults.ts. Each version exists for amd64 and arm64.
 */
export const componentVersions = {
  containerd: 'v2.4.4',
  // The newest patch of the minor version with which this containerd is tested.
  runc: 'v1.6.1',
  'cni-plugins': 'v1.10.0',
  // Before you raise it, compare its kube-flannel.yml with render/flannel.ts. The image needs a shell.
  flannel: 'v0.29.0',
  // The image in that kube-flannel.yml.
  'flannel-plugin-image': 'v1.10.0-flannel1',
  // The release file that a bundle takes instead.
  'flannel-plugin': 'v1.9.1-flannel1',
} as const;

/** The images of flannel that a new cluster gets, by their fields in `spec.network.cni`. */
export const newFlannel = {
  image: `ghcr.io/flannel-io/flannel:${componentVersions.flannel}`,
  pluginImage: `ghcr.io/flannel-io/flannel-cni-plugin:${componentVersions['flannel-plugin-image']}`,
} as const;

/** The images of a cluster whose cluster.yaml names none. Raising one changes the plan of every such cluster, and those without internet lack the new image. */
export const defaultImages = {
  flannel: 'ghcr.io/flannel-io/flannel:v0.26.7',
  'flannel-plugin': 'ghcr.io/flannel-io/flannel-cni-plugin:v1.6.2-flannel1',
  haproxy: 'docker.io/library/haproxy:2.8',
  keepalived: 'docker.io/osixia/keepalived:2.0.20',
  'kube-router': 'docker.io/cloudnativelabs/kube-router:v2.12.1',
  'kube-vip': 'ghcr.io/kube-vip/kube-vip:v1.0.1',
  // 0.9 needs Kubernetes 1.34.
  'metrics-server': 'registry.k8s.io/metrics-server/metrics-server:v0.8.1',
  'node-local-dns': 'registry.k8s.io/dns/k8s-dns-node-cache:1.26.7',
  'node-problem-detector': 'registry.k8s.io/node-problem-detector/node-problem-detector:v1.34.0',
} as const;
