import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { apiClient, operatorAccess } from './api-client.ts';
import { startApiLoad } from './api-load.ts';
import { privateKeysOn, publicKeyOf, shellHere } from './certificate-reader.ts';
import { type EventLine, eventsOf } from './events.ts';
import type { ClusterYaml, TestCluster } from './harness.ts';
import { KILLED } from './keelson-process.ts';
import { expectUnchanged, ofAll, processesOf } from './machine-state.ts';
import { createNodes, holderOf, kubectl, withVirtualIp } from './nodes.ts';
import { keyFiles, OF_EXTERNAL, placedFiles } from './placed-keys.ts';
import { type Bare, expectBare, killedReset, lookAtBare, stillThere } from './reset-aftermath.ts';
import { expectWorkload } from './workload.ts';

/** The files that kubeadm makes on each control plane. */
const LEAVES = ['apiserver', 'apiserver-kubelet-client', 'front-proxy-client'].flatMap((name) => [
  `${name}.crt`,
  `${name}.key`,
]);

/** A pod with a directory of the machine and a memory file system below the kubelet's directory, and a port that the CNI plug-ins open. */
const GUEST = `
apiVersion: v1
kind: Pod
metadata: { name: guest }
spec:
  nodeName: worker-0
  containers:
    - name: guest
      image: keelson.dev/lab/busybox:1.35.0
      command: ["sleep", "100000"]
      ports: [{ containerPort: 8099, hostPort: 8099 }]
      volumeMounts:
        - { name: theirs, mountPath: /theirs, subPath: inner }
        - { name: memory, mountPath: /memory }
  volumes:
    - { name: theirs, hostPath: { path: /srv/theirs } }
    - { name: memory, emptyDir: { medium: Memory } }
`;

describe('six bare machines, three of them for etcd', () => {
  let cluster: TestCluster;
  let events: readonly EventLine[];
  let virtualIp: string;
  let bare: Bare;
  const machines = (...names: string[]) => names.map((name) => cluster.machine(name));
  const controlPlanes = () => machines('cp-0', 'cp-1');
  const firstControlPlane = () => cluster.machine('cp-0');

  beforeAll(async () => {
    cluster = await createNodes({
      name: 'e2e-external',
      source: 'bundle',
      machines: ['etcd-0', 'etcd-1', 'etcd-2', 'cp-0', 'cp-1', 'worker-0'].map((name) => ({ name })),
      config: (file, lab) => {
        virtualIp = withVirtualIp(file, lab);
        file.spec.controlPlane.certificates = 'manual';
      },
    });
    // Rules and files of somebody else, which a reset must leave.
    for (const machine of cluster.machines()) {
      await machine.exec(['sh', '-c', 'iptables -t nat -N KEPT && iptables -t nat -A POSTROUTING -j KEPT']);
      await machine.writeFile('/srv/theirs/inner/file', 'kept\n');
    }
    bare = await lookAtBare(cluster);
    await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
    const ran = await cluster.keelsonEnds(0, ['apply', '--yes', '-o', 'json'], { timeoutMs: 500_000 });
    process.stdout.write(`3 etcd, 2 control planes, 1 worker: ${(ran.ms / 1_000).toFixed(0)} s\n`);
    events = eventsOf(ran);
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it('become a Kubernetes cluster, and etcd is on its own machines alone', async () => {
    const columns = '{.metadata.name}|{.status.conditions[?(@.type=="Ready")].status}|{.spec.taints[*].key}';
    const told = await kubectl(
      firstControlPlane(),
      'get',
      'nodes',
      '-o',
      `jsonpath={range .items[*]}${columns}{"\\n"}{end}`,
    );
    const taint = 'node-role.kubernetes.io/control-plane';
    expect(told.trim().split('\n')).toEqual([`cp-0|True|${taint}`, `cp-1|True|${taint}`, 'worker-0|True|']);
    const etcd = await ofAll(cluster.machines(), async (machine) => (await processesOf(machine)).etcd.length);
    expect(etcd).toEqual({ 'cp-0': 0, 'cp-1': 0, 'etcd-0': 1, 'etcd-1': 1, 'etcd-2': 1, 'worker-0': 0 });
    for (const machine of controlPlanes()) {
      const { stdout } = await machine.exec(['ls', '/etc/kubernetes/manifests']);
      expect(stdout.trim().split('\n')).toEqual([
        'kube-apiserver.yaml',
        'kube-controller-manager.yaml',
        'kube-scheduler.yaml',
      ]);
      const manifest = await machine.readFile('/etc/kubernetes/manifests/kube-apiserver.yaml');
      const endpoints = machines('etcd-0', 'etcd-1', 'etcd-2').map(({ address }) => `https://${address}:2379`);
      expect(manifest).toContain(`--etcd-servers=${endpoints.join(',')}\n`);
    }
    expect(await cluster.document(0, ['status'])).toMatchObject({ healthy: true, etcd: { quorum: { healthy: 3 } } });
  });

  it('exactly the documented files were placed on each control plane, and kubeadm made the rest', async () => {
    for (const machine of controlPlanes()) {
      expect([machine.name, await placedFiles(machine, events)]).toEqual([machine.name, OF_EXTERNAL]);
      expect([machine.name, await keyFiles(machine)]).toEqual([machine.name, [...OF_EXTERNAL, ...LEAVES].sort()]);
    }
  });

  it('etcd’s CA has its key on no machine, and each control plane a client key of its own', async () => {
    const ca = await publicKeyOf(shellHere, join(cluster.vault, 'etcd-ca.crt'));
    const states = ['/var/lib/etcd', '/var/lib/keelson', '/var/lib/kubelet'];
    const keys = await ofAll(cluster.machines(), (machine) => privateKeysOn(machine, ...states));
    for (const { name } of cluster.machines()) {
      expect([name, at(keys, name).length]).not.toEqual([name, 0]);
      expect([name, at(keys, name).filter(({ publicKey }) => publicKey === ca)]).toEqual([name, []]);
    }
    const clients = controlPlanes().map(
      ({ name }) => at(keys, name).find(({ path }) => path.endsWith('/apiserver-etcd-client.key'))?.publicKey,
    );
    expect(new Set(clients).size).toBe(2);
    expect(clients).not.toContain(undefined);
  });

  it('have nothing left to do, and a second apply changes nothing on any of them', async () => {
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
    await expectUnchanged(cluster.machines(), async () => {
      expect((await cluster.keelsonEnds(0, ['apply', '--yes'])).stdout).toMatch(/[Nn]othing to do/);
    });
  });

  it('carry a workload, which every node reaches by its Service’s name', () => expectWorkload(firstControlPlane(), 3));

  it('an operator reads and writes through the virtual IP, which one machine holds', async () => {
    const access = await operatorAccess(cluster);
    expect(access.server).toBe(`https://${virtualIp}:8443`);
    expect(await holderOf(cluster, virtualIp)).toHaveLength(1);
    const client = apiClient(access, { label: 'external', timeoutMs: 10_000 });
    await client.create('written-by-the-operator', 'yes');
    expect(await client.read('written-by-the-operator')).toMatchObject({ value: 'yes' });
    client.close();
  });

  it('a control plane and a worker leave while a client reads and writes, and come back as new ones', {
    timeout: 500_000,
  }, async () => {
    const access = await operatorAccess(cluster);
    const load = await startApiLoad(access, { name: 'leaving' });
    const listed = parse(readFileSync(cluster.configFile, 'utf8')).spec.hosts;
    const changed = async (what: string, names: readonly string[], ...flags: readonly string[]): Promise<void> => {
      cluster.editConfig((file) => {
        file.spec.hosts = listed.filter(({ name }: ClusterYaml) => names.includes(name));
      });
      await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
      load.begin();
      const { ms } = await cluster.keelsonEnds(0, ['apply', '--yes', ...flags]);
      const { reads, writes } = load.longest();
      const seconds = [ms, reads, writes].map((one) => `${(one / 1_000).toFixed(1)} s`);
      process.stdout.write(`${what}: ${seconds[0]}; longest gap of reads ${seconds[1]}, of writes ${seconds[2]}\n`);
      await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
      const status = await cluster.document(0, ['status']);
      expect(status).toMatchObject({ healthy: true, etcd: { quorum: { voters: 3, healthy: 3 } } });
      const nodes = names.filter((name) => !name.startsWith('etcd'));
      expect(status.kubernetes.nodes.map(({ name }: ClusterYaml) => name).sort()).toEqual(nodes);
    };
    const etcd = ['etcd-0', 'etcd-1', 'etcd-2'];
    await changed('a control plane and a worker leave', [...etcd, 'cp-1'], '--remove', 'cp-0', '--remove', 'worker-0');
    for (const machine of machines('cp-0', 'worker-0')) {
      const keys = await machine.exec(['find', '/etc/kubernetes', '-name', '*.key'], { allowFailure: true });
      expect([machine.name, keys.stdout]).toEqual([machine.name, '']);
      expect([machine.name, await stillThere(machine)]).toEqual([machine.name, []]);
    }
    await changed('they come back', [...etcd, 'cp-0', 'cp-1', 'worker-0']);
    await load.stop();
    expect(load.wrong).toEqual([]);
    expect(load.acknowledged.size).toBeGreaterThan(100);
    const server = apiClient(access, { label: 'leaving' });
    expect(await load.lost(server)).toEqual([]);
    server.close();
  });

  it('killed while it is at it, a reset leaves the machines as they were', async () => {
    await firstControlPlane().writeFile('/root/guest.yaml', GUEST);
    await kubectl(firstControlPlane(), 'apply', '-f', '/root/guest.yaml');
    await kubectl(firstControlPlane(), 'wait', '--for=condition=Ready', 'pod/guest', '--timeout=60s');
    for (const lines of [2, 4]) expect((await killedReset(cluster, lines)).exitCode).toBe(KILLED);
    const last = await cluster.keelsonEnds(0, ['reset', '--confirm', 'lab']);
    process.stdout.write(`the rest of the reset: ${(last.ms / 1_000).toFixed(0)} s\n`);
    expect(last.stderr).toMatch(/retired-/);
    await expectBare(cluster, bare);
    expect(await cluster.machine('worker-0').readFile('/srv/theirs/inner/file')).toBe('kept\n');
  });
});

/** Returns the part of one machine in what was asked of all machines. */
function at<T>(found: Readonly<Record<string, T>>, name: string): T {
  const one = found[name];
  if (one === undefined) throw new Error(`${name} was not looked at`);
  return one;
}
