import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, vi } from 'vitest';
import { applyKilledAt } from '../../e2e/killed-apply.ts';
import { kubectl } from '../../e2e/nodes.ts';
import { cutAfter, disk, emptyFiles, unpackedPrograms } from '../../e2e/power-cut.ts';
import type { Case } from '../journey.ts';
import { becomesHealthy } from '../settled.ts';

// containerd, kubeadm and the kubelet do not sync what they write, and these machines lose in a power cut what was not synced.

export const cutAfterImportCase: Case = {
  name: 'a power cut keeps the binaries of the images that were just imported',
  needed: true,
  beforeCluster: true,
  run: async (cluster) => {
    const machine = cluster.machine('cp-0');
    await cutAfter(cluster, 'bundle-images', machine);
    const binaries = await unpackedPrograms(machine);
    expect(binaries).toMatch(/^kube-apiserver \d+$/m);
    expect(binaries).not.toMatch(/ 0$/m);
    await machine.boot();
  },
};

export const cutInInitCase: Case = {
  name: 'a power cut in the middle of kubeadm init leaves empty keys',
  needed: true,
  beforeCluster: true,
  run: async (cluster) => {
    const machine = cluster.machine('cp-0');
    const running = applyKilledAt(cluster, () => false);
    const isConfigured = () => existsSync(join(machine.rootDir, '/var/lib/kubelet/config.yaml'));
    await vi.waitUntil(isConfigured, { timeout: 500_000, interval: 20 });
    running.kill('SIGKILL');
    await machine.powerOff();
    await running.done;
    expect.soft(statSync(join(machine.rootDir, '/etc/kubernetes/pki/apiserver.key')).size).toBe(0);
    await machine.boot();
  },
};

export const cutAfterInitCase: Case = {
  name: 'kubeadm init is repeated, and keeps its files through the next power cut',
  needed: true,
  beforeCluster: true,
  run: async (cluster) => {
    const machine = cluster.machine('cp-0');
    // The failed init has left these files on the disk. kubeadm must write them anew, or the cut would prove little.
    const written = 'apiserver.* apiserver-kubelet-client.* front-proxy-client.*';
    await machine.exec(['sh', '-ec', `cd /etc/kubernetes/pki; rm ${written}; sync`]);
    await cutAfter(cluster, 'kubeadm-init', machine);
    expect.soft(await emptyFiles(machine)).toBe('');
    await machine.boot();
  },
};

export const cutAfterJoinCase: Case = {
  name: 'a power cut keeps the files of a join, and the worker becomes Ready without a second one',
  run: async (cluster) => {
    await cluster.lab.addMachines([{ name: 'worker-1', disk }]);
    const worker = cluster.machine('worker-1');
    cluster.editConfig(({ spec }) =>
      spec.hosts.push({ name: worker.name, address: worker.address, roles: ['worker'] }),
    );
    await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
    await cutAfter(cluster, 'worker-join', worker);
    expect.soft(await emptyFiles(worker)).toBe('');
    await worker.boot();
    const { steps } = await cluster.document(0, ['plan']);
    expect.soft(steps).not.toContainEqual(expect.objectContaining({ kind: 'worker-join' }));
    await cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 500_000 });
    await kubectl(cluster.machine('cp-0'), 'wait', '--for=condition=Ready', 'node/worker-1', '--timeout=180s');
    await becomesHealthy(cluster);
  },
};
