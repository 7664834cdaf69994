/** Names, separated by white space. */
type Names = string;

export const recordedPrograms = ['kubelet', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler'] as const;
export type RecordedProgram = (typeof recordedPrograms)[number];

/** The feature gates, configuration fields and APIs of a Kubernetes minor version. `npm run kubernetes` reads them from its Go module and binaries. */
export interface MinorRecord {
  /** The Kubernetes release from which this record was generated: `v1.37.3`, or a release candidate. */
  readonly release: string;
  /** The version of etcd that kubeadm installs. */
  readonly etcd: string;
  readonly gates: Names;
  /** The feature gates that are locked to true (`lockedOn`) and to false (`lockedOff`). A component does not start with the other value. */
  readonly lockedOn: Names;
  readonly lockedOff: Names;
  readonly alphaGates: Names;
  readonly kubeadmGates: Names;
  readonly flags: Readonly<Record<RecordedProgram, Names>>;
  /** The top-level fields of KubeletConfiguration and KubeProxyConfiguration. */
  readonly kubeletFields: Names;
  readonly proxyFields: Names;
  readonly patchTargets: Names;
  /** The API versions that an API server can serve. */
  readonly servedApis: Names;
  /** The API versions that `--runtime-config` may name. If the flag names any other version, the API server does not start. */
  readonly knownApis: Names;
}

export function namesIn(names: Names): readonly string[] {
  return names.match(/\S+/g) ?? [];
}
