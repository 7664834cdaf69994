import { expect } from 'vitest';
import type { ClusterYaml, TestCluster } from '../e2e/harness.ts';
import { cordonedIn, createNodes, kubectl, withVirtualIp } from '../e2e/nodes.ts';
import { endsWith, hasMark, mark } from './dead-ends/advice.ts';
import { sh } from './incident.ts';
import { type Case, journey } from './journey.ts';

const create = () =>
  createNodes({
    name: 'sick-nodes',
    source: 'bundle',
    machines: [{ name: 'cp-0' }, { name: 'worker-0' }],
    config: (file, lab) => void withVirtualIp(file, lab),
  });

const rebuild = (name: string) => ['apply', '--yes', '--rebuild', name];
const ONLY_YES = { onlyYes: true } as const;
const BUSYBOX = 'keelson.dev/lab/busybox:1.35.0';

const DAMAGE_DATABASE = `systemctl stop containerd
dd if=/dev/urandom of=/var/lib/containerd/io.containerd.metadata.v1.bolt/meta.db bs=4096 count=8 conv=notrunc
systemctl start containerd || true`;

/** Returns a pod that no controller moves. It counts its starts in each of its volumes. */
const podOn = (node: string, name: string, image: string) => `kubectl create -f - <<END
apiVersion: v1
kind: Pod
metadata: { name: ${name} }
spec:
  nodeName: ${node}
  terminationGracePeriodSeconds: 1
  volumes: [{ name: disk, hostPath: { path: /srv/${name}, type: DirectoryOrCreate } }, { name: scratch, emptyDir: {} }]
  containers:
    - name: main
      image: ${image}
      imagePullPolicy: Never
      command: [busybox, sh, -c, 'echo start | busybox tee -a /disk/starts /scratch/starts; exec busybox sleep 9999']
      volumeMounts: [{ name: disk, mountPath: /disk }, { name: scratch, mountPath: /scratch }]
END
kubectl wait --for=condition=Ready pod/${name} --timeout=120s`;

const memberIds = async (cluster: TestCluster): Promise<string[]> => {
  const { etcd } = await cluster.document(0, ['status']);
  return etcd.members.map(({ id }: ClusterYaml) => id);
};

const cases: readonly Case[] = [
  { name: 'the cluster is installed', needed: true, run: (cluster) => cluster.install() },
  {
    name: 'a rebuild is refused while an image could not be had again',
    run: async (cluster) => {
      await sh(cluster, 'worker-0', `ctr -n k8s.io images tag ${BUSYBOX} localhost/by-hand:1`);
      await sh(cluster, 'cp-0', podOn('worker-0', 'by-hand', 'localhost/by-hand:1'));
      await endsWith(cluster, rebuild('worker-0'), 'rebuild.images', 'localhost/by-hand:1');
      expect(await cordonedIn(cluster)).toBe('');
      await sh(cluster, 'cp-0', 'kubectl delete pod by-hand');
    },
  },
  {
    name: 'a killed rebuild of a worker goes on, and keeps volumes, labels and the files of others',
    run: async (cluster) => {
      const worker = cluster.machine('worker-0');
      await sh(cluster, 'cp-0', `${podOn('worker-0', 'keeper', BUSYBOX)}\nkubectl label node worker-0 rack=7`);
      await sh(cluster, 'worker-0', `echo '{}' >/var/lib/kubelet/config.json\n${DAMAGE_DATABASE}`);
      const first = cluster.start(rebuild('worker-0'));
      const hasBegun = async () => (await worker.exec(['ls', '/var/lib/keelson'])).stdout;
      await expect.poll(hasBegun, { timeout: 300_000, interval: 500 }).toContain('rebuild');
      first.kill('SIGKILL');
      await first.done;
      await cluster.keelsonEnds(0, ['apply', '--yes'], ONLY_YES);
      const starts = ['exec', 'keeper', '--', 'busybox', 'cat', '/disk/starts', '/scratch/starts'];
      await expect
        .poll(() => kubectl(cluster.machine('cp-0'), ...starts), { timeout: 120_000, interval: 2_000 })
        .toBe('start\n'.repeat(4));
      expect(await worker.readFile('/var/lib/kubelet/config.json')).toBe('{}\n');
      expect(await kubectl(cluster.machine('cp-0'), 'get', 'nodes', '-l', 'rack=7', '-o', 'name')).toContain(
        'worker-0',
      );
      expect(await cordonedIn(cluster)).toBe('');
      await sh(cluster, 'cp-0', 'kubectl delete pod keeper');
    },
  },
  {
    name: 'the only control plane keeps its etcd',
    run: async (cluster) => {
      await mark(cluster, 'before-the-rebuild');
      const before = await memberIds(cluster);
      await sh(cluster, 'cp-0', DAMAGE_DATABASE);
      await cluster.keelsonEnds(0, rebuild('cp-0'), ONLY_YES);
      expect([await memberIds(cluster), await hasMark(cluster, 'before-the-rebuild')]).toEqual([before, true]);
      expect(await cordonedIn(cluster)).toBe('');
    },
  },
  {
    name: 'a recreated worker needs only the flag and its host key',
    run: async (cluster) => {
      const machine = await cluster.lab.exchange('worker-0');
      await endsWith(cluster, rebuild('worker-0'), 'host.key-changed', machine.hostKeyFingerprint());
      cluster.editConfig(({ spec }) => {
        spec.hosts[1].ssh = { hostKey: machine.hostKeyFingerprint() };
      });
      await cluster.keelsonEnds(0, rebuild('worker-0'), ONLY_YES);
      const id = ['get', 'node', 'worker-0', '-o', 'jsonpath={.status.nodeInfo.machineID}'];
      expect(await kubectl(cluster.machine('cp-0'), ...id)).toBe((await machine.readFile('/etc/machine-id')).trim());
    },
  },
  {
    name: 'two control planes join',
    needed: true,
    run: async (cluster) => {
      const added = await cluster.lab.addMachines([{ name: 'cp-1' }, { name: 'cp-2' }]);
      cluster.editConfig(({ spec }) => {
        spec.hosts.push(...added.map(({ name, address }) => ({ name, address, roles: ['control-plane'] })));
      });
      await cluster.install();
    },
  },
  {
    name: 'two sick control planes get new members in turn, and their data is set aside',
    run: async (cluster) => {
      const before = await memberIds(cluster);
      for (const name of ['cp-0', 'cp-2']) await sh(cluster, name, DAMAGE_DATABASE);
      await cluster.keelsonEnds(0, [...rebuild('cp-0'), '--rebuild', 'cp-2'], ONLY_YES);
      expect((await memberIds(cluster)).map((id) => before.includes(id))).toEqual([false, true, false]);
      await sh(cluster, 'cp-2', 'test -s /var/lib/etcd/.etcd-before-removed/member/snap/db');
    },
  },
];

journey(create, cases);
