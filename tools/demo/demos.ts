import type { BundleContent } from '../../lab/bundle/index.ts';

/** A cluster that `make demo` makes; TOPOLOGY chooses it. Each has machines, vault and places of its own, so that several can be up. */
export interface Demo {
  /** The name of the lab, and of the directory below ~/.cache/keelson that the configuration names. */
  name: string;
  configFile: string;
  content: BundleContent;
  machines: readonly { name: string; address: string }[];
  /** The cluster that the machines become, in words. */
  becomes: string;
  /** The file of an etcd that is made on the cluster, if there is one. */
  etcdFile?: string;
}

const etcd: Demo = {
  name: 'demo',
  configFile: 'examples/lab-etcd.yaml',
  content: 'etcd',
  machines: numbered('etcd', '10.77.0.10', 3),
  becomes: 'etcd',
};

const stacked: Demo = {
  name: 'demo-stacked',
  configFile: 'examples/lab-stacked.yaml',
  content: 'cluster',
  machines: [...numbered('cp', '10.77.1.20', 3), ...numbered('worker', '10.77.1.30', 1)],
  becomes: 'a highly available Kubernetes cluster',
};

const external: Demo = {
  name: 'demo-external-full',
  configFile: 'examples/lab-external.yaml',
  content: 'cluster',
  machines: [
    ...numbered('etcd', '10.77.2.10', 3),
    ...numbered('cp', '10.77.2.20', 2),
    ...numbered('worker', '10.77.2.30', 1),
  ],
  becomes: 'a highly available Kubernetes cluster with etcd on machines of its own',
};

const statefulSet: Demo = {
  name: 'demo-statefulset',
  configFile: 'examples/lab-statefulset.yaml',
  content: 'cluster',
  machines: [...numbered('cp', '10.77.3.20', 1), ...numbered('worker', '10.77.3.30', 2)],
  becomes: 'a Kubernetes cluster for an etcd of pods',
  etcdFile: 'examples/etcd-on-kubernetes.yaml',
};

/** Returns machines NAME-0, NAME-1 and so on, with consecutive addresses. */
function numbered(name: string, first: string, count: number): Demo['machines'] {
  const at = first.lastIndexOf('.') + 1;
  return Array.from({ length: count }, (_, index) => ({
    name: `${name}-${index}`,
    address: `${first.slice(0, at)}${Number(first.slice(at)) + index}`,
  }));
}

export const demos: readonly Demo[] = [etcd, stacked, external, statefulSet];

export type Chosen = { is: 'demo'; demo: Demo } | { is: 'refused'; why: string };

const BY_TOPOLOGY: ReadonlyMap<string, Demo> = new Map([
  ['', stacked],
  ['etcd', etcd],
  ['stacked', stacked],
  ['external-full', external],
  ['statefulset', statefulSet],
]);

/** Returns the demo for a value of TOPOLOGY. The empty value means the stacked cluster. */
export function chooseDemo(topology: string): Chosen {
  const demo = BY_TOPOLOGY.get(topology);
  if (demo !== undefined) return { is: 'demo', demo };
  const why = `TOPOLOGY=${topology} is no demo; there are TOPOLOGY=stacked, TOPOLOGY=external-full and TOPOLOGY=statefulset, and TOPOLOGY=etcd for an etcd alone.`;
  return { is: 'refused', why };
}
