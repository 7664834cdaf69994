import type { KubeManifest } from '../config/fields/kube-manifests.ts';
import type { PatchFile } from '../config/fields/kubeadm-patches.ts';
import type { Path } from '../config/yaml/path.ts';
import type { Finding } from '../model/finding.ts';
import type { Secret } from '../model/secret.ts';
import type { ClusterKeyName } from '../ports/vault.ts';
import type { Chart } from './charts.ts';

/** A file that a component of the control plane reads. */
export interface ComponentFile {
  name: string;
  content: Secret;
  sha256: string;
  /** The names of the other files in `controlPlane.files` that occur in the content. */
  mentions: readonly string[];
}

/** A part of what cluster.yaml names. Each part is read by itself, so that a broken one stops only the steps that need it. */
export type Input =
  | 'addon-files'
  | 'addon-charts'
  | 'network-files'
  | 'network-chart'
  | 'patches'
  | 'component-files'
  | 'registry-cas'
  | 'containerd'
  | 'etcd-ca'
  | 'repository'
  | 'bundle'
  | 'settings';

export interface Unusable {
  input: Input;
  finding: Finding;
  /** Set if the input was read, but has a mistake that `apply` refuses. Otherwise an empty placeholder stands for the input. */
  isMistake?: true;
}

/** A company's CA for Kubernetes, as read from the files that cluster.yaml names. */
export interface NamedCa {
  /** The certificates from the CA up to the root (PEM); empty if there is a `problem`. */
  chain: string;
  problem?: string;
  /** Why the key file is unusable. It is needed only until the vault has the key. */
  keyProblem?: string;
}

/** The content of the local files that cluster.yaml refers to. */
export interface OperatorFiles {
  /** The objects in the files of `network.cni.manifests`, in the order of the files. */
  manifests: readonly KubeManifest[];
  /** The patches for kubeadm. The key is the machine's name. Each machine has only its own patches, sorted by name. */
  patches: Readonly<Record<string, readonly PatchFile[]>>;
  /** The CA certificates of registries and of the OIDC issuer (PEM). Each is listed under its file's path, as written in cluster.yaml. */
  certificates?: Readonly<Record<string, string>>;
  cas?: Partial<Record<ClusterKeyName, NamedCa>>;
  /** The files of `controlPlane.files` and `audit.policy`. */
  forComponents?: readonly ComponentFile[];
  /** The objects in the files of `spec.addons`. The keys are their paths in cluster.yaml. */
  addons?: Readonly<Record<string, readonly KubeManifest[]>>;
  /** The charts of the pod network and of add-ons, by the id of their release. */
  charts?: Readonly<Record<string, Chart>>;
  /** The texts of the containerd drop-ins. The keys are their paths in cluster.yaml. */
  containerd?: Readonly<Record<string, string>>;
  /** The text of cluster.yaml, for backups. */
  configuration?: string;
  /** Returns `FILE:LINE:COLUMN` of a field. Used for mistakes that show only on a machine, such as a sysctl that its kernel does not have. */
  placeOf?: (path: Path) => string;
  named?: NamedFiles;
  /** The inputs that no step may use: see plan/needs.ts. */
  unusable?: readonly Unusable[];
  /** Set during `keelson release`. The control plane components' files and the kubelet's configuration then move from /etc/keelson to kubeadm's paths. */
  released?: boolean;
}

/** Whether an empty placeholder stands for the bundle. It then says nothing about what the bundle holds. */
export function lacksBundle({ unusable = [] }: OperatorFiles): boolean {
  return unusable.some(({ input }) => input === 'bundle');
}

export const noFiles: OperatorFiles = { manifests: [], patches: {} };

/** The files that cluster.yaml refers to, for backups. Each is listed under its path in cluster.yaml. */
export interface NamedFiles {
  /** The texts that machines may read, such as patches and CA certificates. */
  plain: Readonly<Record<string, string>>;
  /** The files that may hold passwords, as a JSON object with their bytes in base64. Absent if there are none. */
  secret?: Secret;
  /** The paths that could not be read. */
  unread: readonly string[];
}

/** The key in a backup's files.json whose value is `NamedFiles.secret`, encrypted for the vault's recipients. No path in cluster.yaml has this form. */
export const SEALED_FILES = '<sealed>';
