import { join } from 'node:path';
import { expect, vi } from 'vitest';
import { olderKubernetesVersion } from '../../lab/bundle/versions.ts';
import { adopt, configureAdopted, expectOnlyReads, expectQuietFinish, keepsAll } from '../e2e/adopt-cases.ts';
import { createByHand, edits, expectEdits } from '../e2e/by-hand.ts';
import { clientCredentials, etcdGateway } from '../e2e/etcd-gateway.ts';
import type { TestCluster } from '../e2e/harness.ts';
import { putToUse } from '../e2e/in-use/index.ts';
import { expectWorkloads } from '../e2e/in-use/workloads.ts';
import { kubectl } from '../e2e/nodes.ts';
import { upgradeWithKubeadm } from '../e2e/plain-kubeadm.ts';
import { expectRotationOver, halvesIn } from '../e2e/rotation-cases.ts';
import { NEWEST } from '../e2e/upgrade-cases.ts';
import { expectBackupsWithoutEtcdutl } from '../e2e/without-etcdutl.ts';
import { journey } from './journey.ts';

// Somebody has made a control plane and a worker with plain kubeadm, and has edited them by hand.

const create = () => createByHand('adoption', 'single', { inUse: false });

const ask = (cluster: TestCluster, line: string) => kubectl(cluster.machine('cp-0'), ...line.split(' '));

async function expectAllKept(cluster: TestCluster): Promise<void> {
  await expectWorkloads(cluster.machine('cp-0'), edits.maxPods);
  await expectEdits(cluster.lab);
}

async function expectRoutesToAll(cluster: TestCluster): Promise<void> {
  const machines = cluster.machines();
  for (const machine of machines) {
    const { stdout } = await machine.exec(['ip', '-4', 'route', 'show', 'dev', 'flannel.1']);
    expect(stdout.match(/ via /g), machine.name).toHaveLength(machines.length - 1);
  }
}

journey(create, [
  {
    name: 'the adoption restarts nothing, and the first apply keeps the edits',
    needed: true,
    run: async (cluster) => {
      await expectOnlyReads(cluster, async () => {
        expect(await adopt(cluster)).toMatchObject({ kubernetesVersion: olderKubernetesVersion });
        expect((await cluster.keelsonEnds(5, ['apply', '--yes'])).stderr).toContain('adopt.unfinished');
      });
      await expectQuietFinish(cluster);
      configureAdopted(cluster);
      await cluster.keelsonEnds(0, ['apply', '--yes']);
      await expectEdits(cluster.lab);
      expect((await cluster.document(0, ['status'])).holds ?? []).toEqual([]);
    },
  },
  {
    name: 'a rotation replaces etcd’s CA, and the old certificates are refused',
    run: async (cluster) => {
      const machine = cluster.machine('cp-0');
      const former = await clientCredentials(machine);
      await cluster.keelsonEnds(0, ['rotate', 'etcd-ca', '--yes']);
      expect((await cluster.document(0, ['rotate', '--status'])).rotation).toBeUndefined();
      const { ca } = await clientCredentials(machine);
      expect(ca).not.toContain(former.ca);
      const late = etcdGateway(machine.name, machine.address, { ...former, ca });
      await expect(late.status().finally(late.close)).rejects.toThrow(/alert|certificate|socket|ECONNRESET|EPIPE/i);
      await expectEdits(cluster.lab);
    },
  },
  {
    name: 'backups and a restore work with an image of etcd that has no etcdutl',
    further: true,
    run: expectBackupsWithoutEtcdutl,
  },
  { name: 'the cluster is put to use', needed: true, further: true, run: putToUse },
  {
    name: 'a rotation replaces all keys, and pods go on',
    further: true,
    run: async (cluster) => {
      const former = halvesIn(cluster);
      expect(await keepsAll(cluster, ['rotate', 'all'])).toContain('is paused before its last pass');
      await keepsAll(cluster, ['rotate', 'all']);
      expect(halvesIn(cluster).filter((half) => former.includes(half))).toEqual([]);
      await expectRotationOver(cluster);
    },
  },
  {
    name: 'a backup is restored',
    further: true,
    run: async (cluster) => {
      const backup = join(cluster.folder, 'lab.backup');
      await cluster.keelsonEnds(0, ['backup', 'create', '--out', backup]);
      await ask(cluster, 'delete secret kept');
      await ask(cluster, 'create configmap since');
      await keepsAll(cluster, ['restore', backup, '--confirm', 'lab']);
      expect(await ask(cluster, 'get configmap since --ignore-not-found')).toBe('');
    },
  },
  {
    name: 'a worker joins, with the kubelet settings that all nodes share',
    further: true,
    run: async (cluster) => {
      await cluster.lab.addMachines([{ name: 'worker-1' }]);
      const { name, address } = cluster.machine('worker-1');
      cluster.editConfig(({ spec }) => spec.hosts.push({ name, address, roles: ['worker'] }));
      await cluster.install();
      await ask(cluster, 'wait node/worker-1 --for=condition=Ready');
      // The restore has ended flannel's watches, and they return after a back-off of up to two minutes.
      await vi.waitFor(() => expectRoutesToAll(cluster), { timeout: 180_000, interval: 2_000 });
      await expectAllKept(cluster);
    },
  },
  {
    name: 'the cluster is released, and plain kubeadm upgrades it with all edits',
    further: true,
    last: true,
    run: async (cluster) => {
      const { differences, upgrade } = (await cluster.document(0, ['release', '--yes'])).handover;
      expect(differences).toEqual([]);
      await expectAllKept(cluster);
      await upgradeWithKubeadm(cluster.lab, upgrade.first.replace('VERSION', NEWEST), upgrade.others);
      const kubelets = async () => {
        const versions = await ask(cluster, 'get nodes -o jsonpath={.items[*].status.nodeInfo.kubeletVersion}');
        expect(versions.split(' ')).toEqual(cluster.machines().map(() => NEWEST));
      };
      await vi.waitFor(kubelets, { timeout: 180_000, interval: 2_000 });
      // The new kubelet restarts the static pods after it has reported its version.
      await vi.waitFor(() => expectAllKept(cluster), { timeout: 600_000, interval: 2_000 });
      expect(JSON.parse(await ask(cluster, 'get --raw /version')).gitVersion).toBe(NEWEST);
    },
  },
]);
