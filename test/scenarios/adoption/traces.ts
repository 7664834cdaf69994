import { paths } from '../../../src/desired/paths.ts';
import { isMap } from '../../../src/model/fields.ts';
import type { KubeObject } from '../../../src/model/kube-object.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { KUBECTL } from '../../../src/testing/sim/kube-store.ts';
import type { SimMachine } from '../../../src/testing/sim/machine.ts';
import type { RecordedObject } from '../../../src/testing/sim/recorded.ts';
import { emptyVault } from '../../../src/testing/sim/vault.ts';

const OURS = /keelson/i;

/** The files that "Container Runtimes" on kubernetes.io lets a person write. */
const RENAMED = { [paths.nodeModules]: '/etc/modules-load.d/k8s.conf', [paths.nodeSysctls]: '/etc/sysctl.d/k8s.conf' };

/** Removes everything that keelson has left in a simulated cluster. `maps` replaces the data of ConfigMaps, by their names. */
export function removeTraces(sim: SimCluster, maps: Readonly<Record<string, object>>): void {
  sim.vault = emptyVault();
  sim.backups.length = 0;
  sim.journals.clear();
  for (const machine of sim.machines.values()) {
    clean(machine);
    sim.watch.gone(machine.id);
    sim.madeByHand.add(machine.id);
  }
  const [member] = sim.etcd.serving();
  if (member === undefined) throw new Error('no etcd member serves');
  for (const key of ownKeys(sim)) sim.etcd.clientPut(member, key, '');
  const plain = ({ object, setBy, ...rest }: RecordedObject): RecordedObject => {
    const { name } = object.metadata;
    const address = [...sim.machines.values()].find(({ id }) => id === name)?.address;
    const managers = Map.groupBy(Object.entries(setBy), ([by]) => (OURS.test(by) ? KUBECTL : by));
    const fields = [...managers].map(([by, all]) => [by, all.flatMap(([, set]) => set).filter((f) => !OURS.test(f))]);
    const changed = {
      ...(withoutMarks(object) as KubeObject),
      ...(object.kind === 'ConfigMap' && name in maps && { data: maps[name] }),
      // The simulated kubelets report no address, and a survey needs one.
      ...(object.kind === 'Node' && {
        status: { ...Object(object.status), addresses: [{ type: 'InternalIP', address }] },
      }),
    };
    return { ...rest, object: changed, setBy: Object.fromEntries(fields) };
  };
  sim.kube.restore(
    sim.kube.recorded().map(({ etcdClusterId, objects }) => ({
      etcdClusterId,
      objects: objects.filter(({ object }) => !OURS.test(object.metadata.name)).map(plain),
    })),
  );
}

function clean(machine: SimMachine): void {
  for (const [from, to] of Object.entries(RENAMED)) machine.move(from, to);
  machine.remove(paths.kubeletDropIn);
  for (const [path, { content }] of machine.files) {
    if (OURS.test(path)) machine.remove(path);
    else if (OURS.test(content)) machine.alter(path, { content: content.replace(/^#.*\n/gm, '') });
  }
  Object.assign(machine, { fence: 0, holder: null, last: null, stamps: new Map(), transients: [] });
}

function withoutMarks(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutMarks);
  if (!isMap(value)) return value;
  const fields = Object.entries(value).filter(([name]) => !OURS.test(name));
  return Object.fromEntries(fields.map(([name, inner]) => [name, withoutMarks(inner)]));
}

function ownKeys({ etcd }: SimCluster): string[] {
  const keys = etcd.recorded().flatMap((data) => Object.entries(data.keys));
  return keys.flatMap(([key, value]) => (OURS.test(key) && value !== '' ? [key] : []));
}

/** Returns the files, units, objects and etcd keys that name keelson. */
export function tracesIn(sim: SimCluster): string[] {
  const onMachines = [...sim.machines.values()].flatMap(({ id, files, units }) =>
    [...files, ...units]
      .filter(([name, one]) => OURS.test(`${name} ${JSON.stringify(one)}`))
      .map(([name]) => `${name} on ${id}`),
  );
  const objects = sim.kube
    .recorded()
    .flatMap((store) => store.objects.filter((one) => OURS.test(JSON.stringify(one))))
    .map(({ object }) => `${object.kind} ${object.metadata.name}`);
  return [...onMachines, ...objects, ...ownKeys(sim)];
}
