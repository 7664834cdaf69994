import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import type { TestCluster } from './harness.ts';
import { applyKilledAt } from './killed-apply.ts';
import { createNodes, kubectl } from './nodes.ts';
import { cutAfter, disk, emptyFiles, unpackedPrograms } from './power-cut.ts';

const LONG = { timeout: 600_000 };

// containerd, kubeadm and the kubelet do not sync what they write. The cases follow one another in one installation.
describe('machines that lose in a power cut what was not synced', () => {
  let cluster: TestCluster;
  const cp = () => cluster.machine('cp-0');
  const sizeOf = (path: string): number => statSync(join(cp().rootDir, path)).size;

  beforeAll(async () => {
    const machines = [{ name: 'cp-0', disk }];
    cluster = await createNodes({ name: 'e2e-power-cut', source: 'bundle', machines });
    await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it('keep the programs of the images that were just imported', LONG, async () => {
    await cutAfter(cluster, 'bundle-images', cp());
    const programs = await unpackedPrograms(cp());
    expect(programs).toMatch(/^kube-apiserver \d+$/m);
    expect(programs).not.toMatch(/ 0$/m);
    await cp().boot();
  });

  it('have empty keys after a cut in the middle of kubeadm init', LONG, async () => {
    const running = applyKilledAt(cluster, () => false);
    const isConfigured = () => existsSync(join(cp().rootDir, '/var/lib/kubelet/config.yaml'));
    await vi.waitUntil(isConfigured, { timeout: 500_000, interval: 20 });
    running.kill('SIGKILL');
    await cp().powerOff();
    await running.done;
    expect(sizeOf('/etc/kubernetes/pki/apiserver.key')).toBe(0);
    await cp().boot();
  });

  it('repeat that init, and keep its files through the next cut', LONG, async () => {
    await cutAfter(cluster, 'kubeadm-init', cp());
    expect(await emptyFiles(cp())).toBe('');
    await cp().boot();
  });

  it('become a cluster with the same command', LONG, async () => {
    await cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 500_000 });
    await kubectl(cp(), '-n', 'kube-system', 'rollout', 'status', 'deployment/coredns', '--timeout=180s');
    expect((await cluster.document(0, ['plan'])).steps).toEqual([]);
  });

  it('keep the files of a join, and the worker becomes Ready without a second one', LONG, async () => {
    await cluster.lab.addMachines([{ name: 'worker-0', disk }]);
    const worker = cluster.machine('worker-0');
    cluster.editConfig(({ spec }) =>
      spec.hosts.push({ name: worker.name, address: worker.address, roles: ['worker'] }),
    );
    await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
    await cutAfter(cluster, 'worker-join', worker);
    expect(await emptyFiles(worker)).toBe('');
    await worker.boot();
    const { steps } = await cluster.document(0, ['plan']);
    expect(steps).not.toContainEqual(expect.objectContaining({ kind: 'worker-join' }));
    await cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 500_000 });
    await kubectl(cp(), 'wait', '--for=condition=Ready', 'node/worker-0', '--timeout=180s');
  });
});
