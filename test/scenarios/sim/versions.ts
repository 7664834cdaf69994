import { componentManifests, staticPodComponents } from '../../../src/desired/components.ts';
import { nodesOf } from '../../../src/desired/nodes.ts';
import { hostId } from '../../../src/model/ids.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import type { KubeStore } from '../../../src/testing/sim/kube-store.ts';
import { unitOf } from '../../../src/testing/sim/systemd.ts';
import { gitVersion, versionOfPod } from '../../../src/testing/sim/versions.ts';

/** Returns what the API servers show. After a restore there is also what the cluster held before. */
export function present(sim: SimCluster): KubeStore | undefined {
  const servers = [...sim.machines.keys()].map((id) => sim.kube.server(id));
  return servers.flatMap((server) => (server.is === 'ready' ? [server.store] : []))[0];
}

/** Returns what in the cluster has not the version that cluster.yaml names. */
export function otherVersions(sim: SimCluster): string[] {
  const { config } = sim.options;
  const { kubernetesVersion } = config.spec;
  const store = present(sim);
  const found: string[] = [];
  const look = (what: string, version: string | undefined, wanted = kubernetesVersion): void => {
    if (version !== wanted) found.push(`${what} has ${version ?? 'no version'}`);
  };
  for (const { host, name, role } of nodesOf(config)) {
    const machine = sim.machines.get(hostId(host));
    const node = store?.find({ apiVersion: 'v1', kind: 'Node', name });
    look(`the Node ${name}`, (node?.status as { nodeInfo?: { kubeletVersion?: string } })?.nodeInfo?.kubeletVersion);
    for (const program of ['kubeadm', 'kubelet', ...(sim.options.software.source === 'bundle' ? ['kubectl'] : [])])
      look(`${program} on ${host}`, gitVersion(machine?.program(program)?.version ?? ''));
    for (const component of role === 'control-plane' ? staticPodComponents : [])
      look(
        `${component} on ${host}`,
        versionOfPod(machine?.files.get(componentManifests[component])?.content ?? ''),
        config.spec.upgrade?.trial,
      );
  }
  const nodes = new Set<string>(nodesOf(config).map(({ host }) => host));
  for (const { name } of config.spec.hosts.filter(({ name }) => !nodes.has(name))) {
    const machine = sim.machines.get(hostId(name));
    if (machine === undefined || sim.etcd.data(machine.id) === undefined) continue;
    look(`kubeadm on ${name}`, gitVersion(machine.program('kubeadm')?.version ?? ''));
    look(`the kubelet that runs on ${name}`, gitVersion(unitOf(machine, 'kubelet.service').version ?? ''));
  }
  look('the inventory', sim.vault.inventory?.kubernetesVersion);
  if (nodes.size === 0) return found;
  const map = store?.find({ apiVersion: 'v1', kind: 'ConfigMap', namespace: 'kube-system', name: 'kubeadm-config' });
  const { ClusterConfiguration = '' } = (map?.data ?? {}) as Readonly<Record<string, string>>;
  look('kubeadm’s ConfigMap', /^kubernetesVersion: (\S+)$/m.exec(ClusterConfiguration)?.[1]);
  return found;
}
