import type { Machine } from '../../../lab/index.ts';
import { treeOf } from '../machine-state.ts';
import { kubectl } from '../nodes.ts';
import { CONTENT, digest, type Fields, fieldsOf } from './fields.ts';

/** A file, or an object of the cluster. */
export interface Item {
  /** The file's machine; absent for an object. */
  readonly on?: string;
  /** The file's path, or the object's kind and name: `DaemonSet kube-proxy`. */
  readonly name: string;
  readonly fields: Fields;
}

const KUBELET = ['config.yaml', 'instance-config.yaml', 'kubeadm-flags.env', 'pki'].map(
  (name) => `/var/lib/kubelet/${name}`,
);
const SETTINGS = ['/etc', ...KUBELET];
const BINARIES = ['/opt', '/usr/bin', '/usr/sbin', '/usr/local', '/usr/lib/systemd/system'];

/** Controllers create and delete objects of these kinds all the time. Their owners are compared instead. */
const DERIVED = /^(pods|events|leases|endpoints|endpointslices|replicasets|controllerrevisions)(\.|$)/;

/** Returns the settings and binaries of all machines, all objects in kube-system, and the Nodes. */
export async function snapshot(machines: readonly Machine[], controlPlane: Machine): Promise<readonly Item[]> {
  return (await Promise.all([objectsOf(controlPlane), ...machines.map(filesOf)])).flat();
}

async function filesOf(machine: Machine): Promise<readonly Item[]> {
  const tree = await treeOf(machine, [...SETTINGS, ...BINARIES], SETTINGS);
  // grep prints each line of each text file, after the file's path and a NUL.
  const { stdout } = await machine.exec(['grep', '-rIZs', '', ...SETTINGS], { allowFailure: true });
  const texts = new Map<string, string>();
  for (const [, path = '', line] of stdout.matchAll(/([^\0]*)\0([^\n]*\n)/g))
    texts.set(path, `${texts.get(path) ?? ''}${line}`);
  return [...tree]
    .filter(([, { type }]) => type !== 'd')
    .map(([name, { mode, owner, link, sha256, modified }]) => {
      const text = texts.get(name);
      const content = text === undefined ? [[CONTENT, link || sha256 || modified] as const] : fieldsOf(text);
      return { on: machine.name, name, fields: new Map([...content, ['mode', mode], ['owner', owner]]) };
    });
}

interface Listed {
  kind: string;
  metadata: { name: string; labels?: object; annotations?: object };
  data?: object;
}

async function objectsOf(machine: Machine): Promise<readonly Item[]> {
  const served = await kubectl(machine, 'api-resources', '--namespaced', '--verbs=list', '-o', 'name');
  const kinds = served.split('\n').filter((kind) => kind !== '' && !DERIVED.test(kind));
  const listed = await kubectl(machine, '-n', 'kube-system', 'get', [...kinds, 'nodes'].join(','), '-o', 'json');
  return (JSON.parse(listed) as { items: readonly Listed[] }).items.map((object) => {
    const { name, labels, annotations } = object.metadata;
    const data = object.kind === 'Secret' ? digest(JSON.stringify(object.data ?? {})) : object.data;
    const fields = fieldsOf({ ...object, data, metadata: { labels, annotations }, status: null });
    return { name: `${object.kind} ${name}`, fields };
  });
}
