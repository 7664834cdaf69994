import { parse, stringify } from 'yaml';
import { componentManifests, staticPodComponents } from '../../../src/desired/components.ts';
import { paths } from '../../../src/desired/paths.ts';
import { manifestPaths, type StaticPod } from '../../../src/facts/survey/cluster.ts';
import { KeelsonError } from '../../../src/model/errors.ts';
import { hostId } from '../../../src/model/ids.ts';
import type { Reach } from '../../../src/operations/unmanaged/survey.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { simEtcdAdmin } from '../../../src/testing/sim/etcd-admin.ts';
import { simKubeApi } from '../../../src/testing/sim/kube-api.ts';
import type { ClusterDocument } from '../../../src/testing/sim/kubeadm-config.ts';
import { kubeletConfigOf } from '../../../src/testing/sim/kubeadm-kubelet.ts';
import { componentManifest, etcdManifest } from '../../../src/testing/sim/kubeadm-phases.ts';
import { KUBECONFIG } from '../../../src/testing/sim/kubelet.ts';
import type { SimMachine } from '../../../src/testing/sim/machine.ts';
import type { SimProcess } from '../../../src/testing/sim/process.ts';
import { control } from '../../../src/testing/sim/systemd.ts';
import { writtenFlags } from '../../../src/testing/sim/versions.ts';
import { founded } from '../sim/founded.ts';
import { storeOf } from '../sim/tuned.ts';
import type { Shape } from '../sim/world.ts';
import { issueAsKubeadm, plainClusterConfiguration, plainKubeletConfiguration } from './plain-kubeadm.ts';
import { removeTraces } from './traces.ts';

/** The shapes that most clusters have, for `shapeOf(text, 'preinstalled')`. */
export const usualShapes = ['stacked-1+1', 'stacked-3+1', 'external-3+2+1'] as const;

/** The time in which changed static pods have restarted, and etcd has elected a leader. */
const RESTARTS_MS = 30_000;

/**
 * Returns a running cluster as plain kubeadm makes it, without any trace of keelson. Its vault is empty. `sim.options.config` still lists the machines, and
 * `sim.reconfigure` replaces it by the adopted cluster.yaml. A single control plane has no endpoint.
 */
export async function madeByHand(shape: Shape, seed = 1): Promise<SimCluster> {
  const sim = await founded(shape, seed);
  const { config } = sim.options;
  const cluster = plainClusterConfiguration(config);
  const kubelet = stringify(plainKubeletConfiguration);
  const withRole = (role: string): SimMachine[] =>
    config.spec.hosts.filter(({ roles }) => roles[0] === role).map(({ name }) => machineIn(sim, name));
  const [controlPlanes, members] = [withRole('control-plane'), withRole('etcd')];
  if (members.length > 0)
    sim.reconfigure({ ...config, spec: { ...config.spec, pki: { ...config.spec.pki, caKeyPlacement: 'first-host' } } });
  sim.kube.wholeManifests = true;

  for (const member of members) makeMember(sim, member, members, cluster);
  for (const machine of controlPlanes) await makeControlPlane(sim, machine, cluster);
  await restarted(sim);
  removeTraces(sim, { 'kubeadm-config': { ClusterConfiguration: stringify(cluster) }, 'kubelet-config': { kubelet } });
  for (const machine of [...controlPlanes, ...withRole('worker')]) {
    const version = machine.program('kubeadm')?.version ?? '';
    putByHand(sim, machine.id, paths.nodeKubeletConfig, kubeletConfigOf(machine, version, kubelet, undefined), '644');
    const flags = `KUBELET_KUBEADM_ARGS="${writtenFlags(version).join(' ')}"\n`;
    putByHand(sim, machine.id, paths.kubeletFlags, flags, '644');
  }
  if (cluster.controlPlaneEndpoint === undefined) nameServer(sim, `https://${controlPlanes[0]?.address}:6443`);
  for (const machine of sim.machines.values()) restartKubelet(sim, machine);
  await restarted(sim);
  return sim;
}

/** Without an endpoint, all of kubeadm's kubeconfigs name the only control plane. */
function nameServer(sim: SimCluster, url: string): void {
  const named = (text: string): string => text.replace(/(?<=server: )https:[^\s\\"]*/, url);
  for (const { id, files } of sim.machines.values())
    for (const path of [KUBECONFIG, '/etc/kubernetes/admin.conf'].filter((one) => files.has(one)))
      putByHand(sim, id, path, named(files.get(path)?.content ?? ''));
  for (const map of storeOf(sim).all('ConfigMap'))
    if (['cluster-info', 'kube-proxy'].includes(map.metadata.name))
      storeOf(sim).put(JSON.parse(named(JSON.stringify(map))), 'kubeadm');
}

/** Follows "Set up a High Availability etcd Cluster with kubeadm", which leaves the CA's key on the first machine. */
function makeMember(sim: SimCluster, m: SimMachine, members: readonly SimMachine[], cluster: ClusterDocument): void {
  const folder = paths.kubeletDropInDirectory;
  const start = `/usr/bin/kubelet --config=${folder}/kubelet.conf`;
  const dropIn = `[Service]\nExecStart=\nExecStart=${start}\nRestart=always\n`;
  putByHand(sim, m.id, `${folder}/kubelet.conf`, m.files.get(paths.kubeletConfig)?.content ?? '', '644');
  putByHand(sim, m.id, `${folder}/20-etcd-service-manager.conf`, dropIn, '644');
  const extraArgs = [
    { name: 'initial-cluster', value: members.map(({ id, address }) => `${id}=https://${address}:2380`).join(',') },
    { name: 'initial-cluster-state', value: 'new' },
    { name: 'listen-client-urls', value: `https://${m.address}:2379` },
  ];
  const own = { ...cluster, etcd: { local: { extraArgs } } };
  putByHand(sim, m.id, paths.manifest, etcdManifest({ m, world: sim }, own, m.id, m.address, []));
  const key = sim.pairs.get(sim.vault.ca?.certificate ?? '');
  if (m === members[0] && key !== undefined) putByHand(sim, m.id, `${paths.etcdPkiDirectory}/ca.key`, key);
}

/** Writes the manifests that `kubeadm upgrade` leaves: each stacked member lists only itself, and has no `initial-cluster-state`. */
async function makeControlPlane(sim: SimCluster, m: SimMachine, cluster: ClusterDocument): Promise<void> {
  const at = { m, world: sim };
  await sim.clock.drive(issueAsKubeadm(sim, m, cluster.controlPlaneEndpoint));
  for (const name of staticPodComponents)
    putByHand(sim, m.id, componentManifests[name], componentManifest(at, name, cluster));
  if (cluster.etcd?.local !== undefined)
    putByHand(sim, m.id, paths.manifest, etcdManifest(at, cluster, m.id, m.address, []));
}

export function machineIn(sim: SimCluster, name: string): SimMachine {
  const machine = sim.machines.get(hostId(name));
  if (machine === undefined) throw new Error(`there is no machine ${name}`);
  return machine;
}

export function putByHand(sim: SimCluster, name: string, path: string, content: string, mode = '600'): void {
  machineIn(sim, name).putFile(path, content, mode, sim.clock.wallMs() / 1000);
}

// biome-ignore lint/suspicious/noExplicitAny: a person may write anything into these files
type Edited = any;

function edit(sim: SimCluster, name: string, path: string, change: (fields: Edited) => void): void {
  const file = machineIn(sim, name).files.get(path);
  if (file === undefined) throw new Error(`${name} has no ${path}`);
  const fields: unknown = parse(file.content);
  change(fields);
  putByHand(sim, name, path, stringify(fields, { lineWidth: 0 }), file.mode);
}

/** Edits a static pod's manifest, and waits until the pod has restarted. `change` gets the pod's first container, and the whole pod. */
export async function editManifest(
  sim: SimCluster,
  name: string,
  pod: StaticPod,
  change: (container: Edited, pod: Edited) => void,
): Promise<void> {
  edit(sim, name, manifestPaths[pod], (fields) => change(fields.spec.containers[0], fields));
  await restarted(sim);
}

/** Sets fields in one node's /var/lib/kubelet/config.yaml, and restarts its kubelet. */
export async function editKubelet(sim: SimCluster, name: string, fields: object): Promise<void> {
  edit(sim, name, paths.nodeKubeletConfig, (old) => Object.assign(old, fields));
  restartKubelet(sim, machineIn(sim, name));
  await restarted(sim);
}

/** The edits that `editAsUsual` makes. */
export const usualEdits = {
  encryptionFile: '/etc/kubernetes/enc/enc.yaml',
  san: 'api.example.com',
  schedulerCpu: '150m',
  maxPods: 42,
} as const;

/** Gives each control plane an encryption flag with its volume, a SAN and another CPU request of the scheduler, and worker-0 its own `maxPods`. */
export async function editAsUsual(sim: SimCluster): Promise<void> {
  const { encryptionFile, san, schedulerCpu, maxPods } = usualEdits;
  const folder = encryptionFile.replace(/\/[^/]+$/, '');
  const providers = [{ secretbox: { keys: [{ name: 'key1', secret: btoa('k'.repeat(32)) }] } }, { identity: {} }];
  const resources = [{ resources: ['secrets'], providers }];
  const text = stringify({ apiVersion: 'apiserver.config.k8s.io/v1', kind: 'EncryptionConfiguration', resources });
  const { controlPlaneEndpoint } = plainClusterConfiguration(sim.options.config);
  for (const machine of [...sim.machines.values()].filter(({ files }) => files.has(paths.apiServerManifest))) {
    putByHand(sim, machine.id, encryptionFile, text);
    await sim.clock.drive(issueAsKubeadm(sim, machine, controlPlaneEndpoint, [san]));
    await editManifest(sim, machine.id, 'kube-apiserver', (container, pod) => {
      container.command.push(`--encryption-provider-config=${encryptionFile}`);
      container.volumeMounts.push({ name: 'enc', mountPath: folder, readOnly: true });
      pod.spec.volumes.push({ name: 'enc', hostPath: { path: folder, type: 'DirectoryOrCreate' } });
    });
    await editManifest(sim, machine.id, 'kube-scheduler', (container) => {
      container.resources.requests.cpu = schedulerCpu;
    });
  }
  await editKubelet(sim, 'worker-0', { maxPods });
}

function restartKubelet(sim: SimCluster, machine: SimMachine): void {
  control(machine, 'daemon-reload', '', sim.clock.wallMs());
  control(machine, 'restart', 'kubelet.service', sim.clock.wallMs());
}

export async function restarted(sim: SimCluster): Promise<void> {
  // The simulation notices a change only when somebody asks.
  for (let waited = 0; waited <= RESTARTS_MS; waited += 3_000) {
    await sim.clock.advance(3_000);
    sim.kube.settle();
  }
}

/** Returns the access of `keelson inspect` to the simulation, as a user who names these machines and allows every login. Drive its calls by `sim.clock.drive`. */
export function reachOf(
  sim: SimCluster,
  named: readonly string[] = ['cp-0'],
  process: SimProcess = sim.process(),
): Reach {
  const { ports, gate } = process;
  const own = { sim, gate, clock: ports.clock, sawServing: new Map(), run: null };
  const hostAt = (address: string) => {
    const { id = hostId(address) } = [...sim.machines.values()].find((machine) => machine.address === address) ?? {};
    const runAll = () => Promise.reject(new KeelsonError('host.unreachable', `${id} does not answer`, { host: id }));
    return ports.machines.get(id)?.read ?? { id, runAll };
  };
  return {
    clock: ports.clock,
    given: named.map((name) => machineIn(sim, name).address),
    logIn: async (machines) => new Map(machines.map(({ address }) => [address, hostAt(address)])),
    kube: ({ credentials }) => simKubeApi(own, credentials),
    etcd: ({ credentials }) => simEtcdAdmin(own, credentials),
  };
}
