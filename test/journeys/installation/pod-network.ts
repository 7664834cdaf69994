import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { failedApply } from '../../e2e/failed-apply.ts';
import type { ClusterYaml, TestCluster } from '../../e2e/harness.ts';
import type { Case } from '../journey.ts';

export function configureNetwork({ spec }: ClusterYaml): void {
  spec.network = { cni: { kind: 'manifest', manifests: ['./flannel.yaml'] } };
}

/** Gives the pod network another subnet than the cluster's. `otherSubnetCase` corrects it. */
export function writeWrongNetwork(cluster: TestCluster): void {
  writeNetwork(cluster, '10.99.0.0/16');
}

export const networkImageCase: Case = {
  name: 'a worker does not become Ready, because its pod network has no image',
  needed: true,
  beforeCluster: true,
  run: async (cluster) => {
    const worker = cluster.machine('worker-0');
    const remove =
      'for i in $(ctr -n k8s.io images ls -q | grep flannel); do ctr -n k8s.io images rm --sync "$i"; done';
    const told = await failedApply(cluster, 'join the worker worker-0', () => worker.exec(['sh', '-c', remove]));
    expect
      .soft(told)
      .toMatchObject({ code: 'node.not-ready', host: 'worker-0', step: 'wait until every node is Ready' });
    expect.soft(told.message).toContain('worker-0 is not Ready');
    expect
      .soft(told.message)
      .toMatch(/The pod kube-flannel\/flannel-\w+: worker-0 cannot get the image ghcr\.io\/flannel-io\/\S+/);
    expect.soft(told.action).toContain('import the image on');
  },
};

export const otherSubnetCase: Case = {
  name: 'the pod network fails, because it has another subnet than the cluster',
  needed: true,
  beforeCluster: true,
  run: async (cluster) => {
    const told = await failedApply(cluster);
    writeNetwork(cluster, '10.244.0.0/16');
    // A node may be called Ready without a pod network, so either of two steps may fail.
    expect
      .soft(`${told.code} on ${told.host} at ${told.step}`)
      .toMatch(
        /^node\.(?:not-ready on worker-0 at wait until every node is Ready|network on (\S+) at check that \1 reaches Services and DNS)$/,
      );
    // flannel’s own words.
    expect
      .soft(told.message)
      .toMatch(
        /The pod kube-flannel\/flannel-\w+: its container flanneld exits .* subnet "10\.99\.0\.0\/16" specified in the flannel net config doesn't contain "10\.244\.\d\.0\/24"/,
      );
    expect.soft(told.action).toContain('spec.network.podSubnet the same');
  },
};

/** Writes flannel's manifest as a user brings it. Its subnet is in a place where keelson does not find it beforehand. */
function writeNetwork(cluster: TestCluster, subnet: string): void {
  const text = readFileSync(join(import.meta.dirname, '../../../lab/testing/flannel.yaml'), 'utf8')
    .replace('net-conf.json: |', 'ours.json: |')
    .replace('"Network": "10.244.0.0/16"', `"Network": "${subnet}"`)
    .replace('--kube-subnet-mgr', '--kube-subnet-mgr, --net-config-path=/etc/kube-flannel/ours.json');
  writeFileSync(join(cluster.folder, 'flannel.yaml'), text);
}
