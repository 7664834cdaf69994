import type { Fields } from '../model/fields.ts';
import { CALICO, calicoFor, calicoValues } from './calico.ts';
import { CILIUM, ciliumValues } from './cilium.ts';
import type { ClusterConfig } from './schema.ts';

/** A pod network that `keelson init` writes as a chart, with a file of values. */
interface ChartNetwork {
  title: string;
  /** The chart and the file of values, as `spec.network.cni` names them. */
  entry: { chart: string; values: string };
  /** Returns `spec.network.cni` for a version of Kubernetes. */
  cni: (kubernetesVersion: string) => Fields;
  /** Returns the text of the values. `endpoint` is the control plane's `HOST:PORT`, and `imported` has what `init --from` has found. */
  values: (config: ClusterConfig, endpoint: string, imported?: Fields) => string;
  /** Whether a new cluster with this network has no kube-proxy. An import leaves that to the other tool's file. */
  replacesProxy: boolean;
  /** Whether an operator chooses images that the chart does not name, so that a bundle cannot know them. */
  hidesImages: boolean;
}

export const CHART_NETWORKS = {
  cilium: {
    title: 'Cilium',
    entry: CILIUM,
    cni: () => CILIUM,
    values: ciliumValues,
    replacesProxy: true,
    hidesImages: false,
  },
  calico: {
    title: 'Calico',
    entry: CALICO,
    cni: calicoFor,
    values: calicoValues,
    replacesProxy: false,
    hidesImages: true,
  },
} as const satisfies Record<string, ChartNetwork>;

/** A value of `--pod-network`. */
export type PodNetworkName = 'flannel' | keyof typeof CHART_NETWORKS;

/** Returns the chart network of this name; undefined for flannel, and for a network that keelson does not know. */
export function chartNetwork(name: string | undefined): ChartNetwork | undefined {
  return Object.entries(CHART_NETWORKS).find(([key]) => key === name)?.[1];
}
