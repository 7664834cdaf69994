import { expect, vi } from 'vitest';
import type { Machine } from '../../lab/index.ts';
import { hostsOf, type TestCluster } from '../e2e/harness.ts';
import { kubectl } from '../e2e/nodes.ts';

/** Expects that the cluster is healthy, that the pod test passes, that the plan is empty, and that no container restarts meanwhile. Nothing is asked twice: keelson itself must have waited. */
export async function settled(cluster: TestCluster): Promise<void> {
  const [before] = await Promise.all([restartsOnceDnsRuns(cluster), cluster.keelsonEnds(0, ['status'])]);
  await cluster.keelsonEnds(0, ['test']);
  await expectAtRest(cluster, before);
}

/** The same for an etcd without Kubernetes, which has no pod test. */
export async function etcdSettled(cluster: TestCluster): Promise<void> {
  const [before] = await Promise.all([restartsIn(cluster), cluster.keelsonEnds(0, ['status'])]);
  await expectAtRest(cluster, before);
}

async function expectAtRest(cluster: TestCluster, before: readonly string[]): Promise<void> {
  await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
  const restarts = (await restartsIn(cluster)).filter((one) => !before.includes(one));
  expect(restarts, 'containers that have restarted').toEqual([]);
}

/** Waits until the cluster has recovered by itself from a fault that the test has made. */
export async function becomesHealthy(cluster: TestCluster): Promise<void> {
  // The kubelet waits up to five minutes before it restarts a container that has crashed several times.
  await vi.waitFor(() => cluster.keelsonEnds(0, ['status']), { timeout: 420_000, interval: 5_000 });
}

/**
 * Waits until each node forwards DNS lookups to the present pods of CoreDNS. When the virtual IP moves, kube-proxy needs up to 45 s to notice that its watches
 * are dead. Only some lookups fail meanwhile, so one healthy `status` does not prove the end of that.
 */
export async function proxiesCatchUp(cluster: TestCluster): Promise<void> {
  const pods = ['pods', '--selector=k8s-app=kube-dns', '--field-selector=status.phase=Running'];
  const addresses = ['-n', 'kube-system', 'get', ...pods, '-o', 'jsonpath={.items[*].status.podIP}'];
  const compare = async (): Promise<void> => {
    const wanted = new Set((await kubectl(controlPlaneOf(cluster), ...addresses)).split(' '));
    for (const machine of hostsOf(cluster, 'control-plane', 'worker')) {
      const { stdout } = await machine.exec(['iptables-save', '-t', 'nat']);
      expect(new Set(stdout.match(/(?<=--to-destination )[\d.]+(?=:53\b)/g)), machine.name).toEqual(wanted);
    }
  };
  await vi.waitFor(compare, { timeout: 180_000, interval: 2_000 });
}

/** A cluster is healthy with one of CoreDNS's pods. The other one may still start after its machine's reboot, which is no new restart. */
async function restartsOnceDnsRuns(cluster: TestCluster): Promise<string[]> {
  const pods = ['pods', '--selector=k8s-app=kube-dns', '--field-selector=status.phase=Running'];
  const ready = ['-n', 'kube-system', 'wait', '--for=condition=Ready', '--timeout=0', ...pods];
  await vi.waitFor(() => kubectl(controlPlaneOf(cluster), ...ready), { timeout: 180_000, interval: 1_000 });
  return restartsIn(cluster);
}

/** The kubelet numbers a container's logs by its restarts. The API learns of a restart later, and never of one in an external etcd. */
async function restartsIn(cluster: TestCluster): Promise<string[]> {
  const running = hostsOf(cluster, 'etcd', 'control-plane', 'worker').filter(isOn);
  const ofMachines = running.map(async (machine) => {
    // A pod's directory may disappear during the search.
    const { stdout } = await machine.exec(['find', '/var/log/pods', '-name', '*.log'], { allowFailure: true });
    expect(stdout, `logs of pods on ${machine.name}`).not.toBe('');
    return stdout.split('\n').filter((path) => /\/[1-9]\d*\.log$/.test(path));
  });
  return (await Promise.all(ofMachines)).flat();
}

function controlPlaneOf(cluster: TestCluster): Machine {
  return hostsOf(cluster, 'control-plane').find(isOn) ?? expect.fail('no control plane runs');
}

function isOn(machine: Machine): boolean {
  return machine.condition() !== 'off';
}
