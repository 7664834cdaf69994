import type { Machine } from '../../lab/index.ts';
import type { EventLine } from './events.ts';
import { type TreeEntry, treeOf } from './machine-state.ts';

const PKI = '/etc/kubernetes/pki';
/** The files that the page "Creating Highly Available Clusters with kubeadm" copies to each control plane, in the order of their names. */
const SHARED = ['ca.crt', 'ca.key', 'front-proxy-ca.crt', 'front-proxy-ca.key', 'sa.key', 'sa.pub'];
export const OF_EXTERNAL = [...SHARED, 'apiserver-etcd-client.crt', 'apiserver-etcd-client.key', 'etcd/ca.crt'].sort();
export const OF_STACKED = [...SHARED, 'etcd/ca.crt', 'etcd/ca.key'].sort();
/** The kinds of steps that make a control plane's own certificates. */
const MAKING = ['kubeadm-init', 'control-plane-join'];

/** Returns the files below kubeadm's directory of keys, by their paths within it. */
export async function keyFiles(machine: Machine): Promise<readonly string[]> {
  return (await entries(machine)).map(({ path }) => path);
}

/** Returns those of the files that keelson placed on a control plane. They were last written before a certificate of its own was made there. */
export async function placedFiles(machine: Machine, events: readonly EventLine[]): Promise<readonly string[]> {
  const steps = events.find((event) => event.type === 'run.started')?.plan?.steps ?? [];
  const making = new Set(
    steps.filter(({ kind, on }) => on === machine.name && MAKING.includes(kind)).map(({ id }) => id),
  );
  const begun = events.find((event) => event.type === 'step.started' && making.has(event.step ?? ''));
  if (begun === undefined) throw new Error(`no certificate of ${machine.name}’s own was made in this run`);
  // All machines share this computer's clock.
  const before = Date.parse(begun.at) / 1_000;
  return (await entries(machine)).filter(({ modified }) => modified < before).map(({ path }) => path);
}

/** Returns the files that are the same on all of these machines. A file that differs is a machine's own. */
export async function sharedFiles(machines: readonly Machine[]): Promise<readonly string[]> {
  const [first = new Map<string, TreeEntry>(), ...others] = await Promise.all(
    machines.map((machine) => treeOf(machine, [PKI], [PKI])),
  );
  const same = [...first].filter(
    ([path, { type, sha256 }]) => type === 'f' && others.every((tree) => tree.get(path)?.sha256 === sha256),
  );
  return same.map(([path]) => path.slice(PKI.length + 1)).sort();
}

async function entries(machine: Machine): Promise<readonly { path: string; modified: number }[]> {
  const tree = await treeOf(machine, [PKI], [PKI]);
  return [...tree]
    .filter(([, { type }]) => type === 'f')
    .map(([path, { modified }]) => ({ path: path.slice(PKI.length + 1), modified: Number(modified) }))
    .sort((a, b) => (a.path < b.path ? -1 : 1));
}
