/** Names, separated by white space. */
type Names = string;

export const recordedPrograms = ['kubelet', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler'] as const;
export type RecordedProgram = (typeof recordedPrograms)[number];

/** A record lists what one minor version of Kubernetes has. `npm run kubernetes` reads it from a release's Go module and programs. */
export interface MinorRecord {
  /** The release that was read: `v1.37.3`, or a release candidate. */
  readonly release: string;
  /** The version of etcd that kubeadm installs. */
  readonly etcd: string;
  readonly gates: Names;
  /** The feature gates that are locked to true, and to false. A program does not start with the other value. */
  readonly lockedOn: Names;
  readonly lockedOff: Names;
  readonly kubeadmGates: Names;
  readonly flags: Readonly<Record<RecordedProgram, Names>>;
  /** The top-level fields of KubeletConfiguration and KubeProxyConfiguration. */
  readonly kubeletFields: Names;
  readonly proxyFields: Names;
  readonly patchTargets: Names;
  /** The API versions that an API server can serve. */
  readonly servedApis: Names;
  /** The API versions that `--runtime-config` may name. An API server does not start with another one. */
  readonly knownApis: Names;
}

export function namesIn(names: Names): readonly string[] {
  return names.match(/\S+/g) ?? [];
}
