import { parseAllDocuments } from 'yaml';

/** The etcd settings in a machine's kubeadmcfg.yaml. A setting is null when the file lacks it or cannot be read. */
export interface KubeadmConfigOn {
  dataDir: string | null;
  initialCluster: string | null;
  initialClusterState: string | null;
}

interface Document {
  etcd?: { local?: { dataDir?: unknown; extraArgs?: unknown } };
}

export function kubeadmConfigOn(text: string): KubeadmConfigOn {
  const local = documentsOf(text).find((d) => d?.etcd?.local !== undefined)?.etcd?.local;
  const args = Array.isArray(local?.extraArgs) ? (local.extraArgs as { name?: unknown; value?: unknown }[]) : [];
  const argument = (flag: string) => stringOr(args.find(({ name }) => name === flag)?.value);
  return {
    dataDir: stringOr(local?.dataDir),
    initialCluster: argument('initial-cluster'),
    initialClusterState: argument('initial-cluster-state'),
  };
}

function documentsOf(text: string): (Document | null)[] {
  try {
    return parseAllDocuments(text).map((document) => document.toJS() as Document | null);
  } catch {
    return [];
  }
}

function stringOr(value: unknown): string | null {
  return typeof value === 'string' ? value : null;
}
