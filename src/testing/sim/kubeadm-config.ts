import { parseAllDocuments } from 'yaml';
import { memoize } from '../../model/memoize.ts';
import type { ControlPlaneComponent } from '../../render/kubeadm-cluster.ts';
import type { SimTaint } from './kubelet.ts';

interface NameValue {
  name: string;
  value: string;
}

export interface Registration {
  name?: string;
  taints?: readonly SimTaint[];
  kubeletExtraArgs?: readonly NameValue[];
  ignorePreflightErrors?: readonly string[];
}

export interface Patches {
  directory?: string;
}

export interface LocalEndpoint {
  advertiseAddress?: string;
  bindPort?: number;
}

/** The documents in a `kubeadm --config` file, with only the fields that the simulation uses. */
export type KubeadmDocument =
  | {
      kind: 'InitConfiguration';
      bootstrapTokens?: readonly { token?: string; ttl?: string }[];
      certificateKey?: string;
      skipPhases?: readonly string[];
      localAPIEndpoint?: LocalEndpoint;
      nodeRegistration?: Registration;
      patches?: Patches;
    }
  | ClusterDocument
  | JoinDocument
  | { kind: 'KubeletConfiguration' | 'KubeProxyConfiguration' };

export interface JoinDocument {
  kind: 'JoinConfiguration';
  discovery?: { bootstrapToken?: { apiServerEndpoint?: string; token?: string; caCertHashes?: readonly string[] } };
  nodeRegistration?: Registration;
  controlPlane?: { localAPIEndpoint?: LocalEndpoint; certificateKey?: string };
  patches?: Patches;
  timeouts?: { discovery?: string };
}

export interface ClusterDocument {
  kind: 'ClusterConfiguration';
  kubernetesVersion?: string;
  imageRepository?: string;
  dns?: { disabled?: boolean; imageRepository?: string };
  proxy?: { disabled?: boolean };
  clusterName?: string;
  controlPlaneEndpoint?: string;
  certificateValidityPeriod?: string;
  networking?: { podSubnet?: string; serviceSubnet?: string; dnsDomain?: string };
  apiServer?: Partial<ControlPlaneComponent> & { certSANs?: readonly string[] };
  controllerManager?: Partial<ControlPlaneComponent>;
  scheduler?: Partial<ControlPlaneComponent>;
  etcd?: {
    local?: {
      dataDir?: string;
      imageRepository?: string;
      imageTag?: string;
      extraArgs?: readonly NameValue[];
      serverCertSANs?: readonly string[];
      peerCertSANs?: readonly string[];
    };
    external?: { endpoints: readonly string[]; caFile: string; certFile: string; keyFile: string };
  };
}

export interface KubeadmConfig {
  of: <K extends KubeadmDocument['kind']>(kind: K) => Extract<KubeadmDocument, { kind: K }> | undefined;
  /** Returns the YAML text of one document. kubeadm stores this text in a ConfigMap. */
  text: (kind: KubeadmDocument['kind']) => string;
}

const KINDS: readonly string[] = [
  'InitConfiguration',
  'ClusterConfiguration',
  'JoinConfiguration',
  'KubeletConfiguration',
  'KubeProxyConfiguration',
];

/** Parses a kubeadm configuration. `config` is null when kubeadm would refuse it, because a document is invalid YAML or has an unknown kind. */
export const readKubeadmConfig = memoize((text): { config: KubeadmConfig | null } => {
  const documents = parseAllDocuments(text).map((document) => ({
    text: document.toString({ lineWidth: 0, indentSeq: false }).replace(/^# [^\n]*\n/, ''),
    value: document.errors.length === 0 ? (document.toJS() as KubeadmDocument | null) : null,
  }));
  if (documents.some(({ value }) => value === null || !KINDS.includes(value.kind))) return { config: null };
  const find = (kind: string) => documents.find(({ value }) => value?.kind === kind);
  return {
    config: {
      of: <K extends KubeadmDocument['kind']>(kind: K) =>
        find(kind)?.value as Extract<KubeadmDocument, { kind: K }> | undefined,
      text: (kind) => find(kind)?.text ?? '',
    },
  };
});
