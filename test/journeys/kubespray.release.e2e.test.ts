import { readdirSync } from 'node:fs';
import { expect } from 'vitest';
import { ensureBundle } from '../../lab/bundle/index.ts';
import { olderKubernetesVersion } from '../../lab/bundle/versions.ts';
import type { Machine } from '../../lab/index.ts';
import { paths } from '../../src/desired/paths.ts';
import { addBareWorker, adopt, configureAdopted, expectContainersKept, expectQuietFinish } from '../e2e/adopt-cases.ts';
import { etcdGateway } from '../e2e/etcd-gateway.ts';
import type { ClusterYaml, TestCluster } from '../e2e/harness.ts';
import { createAsKubespray, ETCD_SSL } from '../e2e/kubespray.ts';
import { startLoad, violations } from '../e2e/load.ts';
import { kubectl } from '../e2e/nodes.ts';
import { named, sh } from '../e2e/plain-kubeadm.ts';
import { watchQuorum } from '../e2e/quorum-watch.ts';
import { applyObjects, expectNewest, wantNewest } from '../e2e/upgrade-cases.ts';
import { expectWorkload } from '../e2e/workload.ts';
import { journey } from './journey.ts';
import { becomesHealthy } from './settled.ts';

// Kubespray has made three control planes and a worker. They have haproxy's package, and the owner types no command on them.

const PATIENT = { timeout: 240_000, interval: 2_000 };

const onMembers = (cluster: TestCluster, script: string) =>
  Promise.all(named(cluster, 'cp').map((machine) => sh(machine, script)));
const units = (cluster: TestCluster) =>
  onMembers(cluster, 'systemctl is-enabled etcd || :; systemctl is-active etcd || :');
const holds = async (cluster: TestCluster): Promise<string[]> =>
  (await cluster.document(0, ['status'])).holds.map(({ name }: ClusterYaml) => name);
const apply = (cluster: TestCluster) => cluster.keelsonEnds(0, ['apply', '--yes']);

/** Runs an operation under a writer. Expects that etcd keeps its members, its quorum and each acknowledged write. */
async function expectEtcdKept(cluster: TestCluster, name: string, operation: () => Promise<void>): Promise<void> {
  const read = (file: string) => cluster.machine('cp-0').readFile(`${ETCD_SSL}/${file}.pem`);
  const admin = { ca: await read('ca'), cert: await read('admin-cp-0'), key: await read('admin-cp-0-key') };
  const members = named(cluster, 'cp').map((one) => etcdGateway(one.name, one.address, admin));
  const ids = () => Promise.all(members.map(async (member) => (await member.status()).memberId));
  const before = await ids();
  const [load, watch] = [startLoad(members, { name, writers: 1, pauseMs: 200 }), watchQuorum(members, 500)];
  try {
    await operation();
    const [written, quorum] = await Promise.all([load.stop(), watch.stop()]);
    expect(quorum.overlaps).toEqual([]);
    expect(written.acknowledged.size).toBeGreaterThan(100);
    for (const member of members) expect(violations(written, await member.list(`${name}/`))).toEqual([]);
    expect(await ids()).toEqual(before);
  } finally {
    await Promise.all([load.stop(), watch.stop()]);
    for (const member of members) member.close();
  }
}

/** Expects that each node's kubelet runs with Kubespray's settings. */
async function expectKubeletSettings(cluster: TestCluster): Promise<void> {
  for (const { name } of cluster.machines()) {
    const configz = await kubectl(cluster.machine('cp-0'), 'get', '--raw', `/api/v1/nodes/${name}/proxy/configz`);
    expect(JSON.parse(configz).kubeletconfig, name).toMatchObject({
      protectKernelDefaults: true,
      clusterDNS: ['10.233.0.3'],
      systemReserved: { cpu: '500m' },
    });
  }
}

/** Looks for the API where Kubespray's Calico and Cilium do, and logs whether it answers. */
const AGENT = `
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: agent }
spec:
  selector: { matchLabels: { app: agent } }
  template:
    metadata: { labels: { app: agent } }
    spec:
      hostNetwork: true
      terminationGracePeriodSeconds: 0
      containers:
        - name: agent
          image: keelson.dev/lab/busybox:1.35.0
          env:
            - { name: KUBERNETES_SERVICE_HOST, value: localhost }
            - { name: KUBERNETES_SERVICE_PORT, value: "6443" }
          command: [sh, -c, "while sleep 0.5; do curl -sk -m 5 -o /dev/null https://localhost:6443/livez; echo $(date +%s) $?; done"]
`;

/** Expects that keelson's haproxy has port 6443 of the worker, and that the agent reaches the API there. Returns the agent's longest outage in seconds. */
async function expectAgentServed(worker: Machine): Promise<number> {
  const owners = `for pid in $(ss -Hltnp src 127.0.0.1:6443 | grep -oP 'pid=\\K\\d+'); do cat /proc/$pid/cgroup; done`;
  expect(await sh(worker, owners)).toContain('haproxy-local.service');
  const log = () => sh(worker, 'cat /var/log/pods/default_agent-*/agent/0.log 2>/dev/null | cut -d" " -f4-');
  await expect.poll(log, PATIENT).toMatch(/ 0$/);
  const times = ((await log()).match(/^\d+(?= 0$)/gm) ?? []).map(Number);
  return Math.max(0, ...times.slice(1).map((time, n) => time - (times[n] ?? time)));
}

async function useBundle(cluster: TestCluster): Promise<void> {
  const { dir } = await ensureBundle({ content: 'cluster', kubernetesVersion: olderKubernetesVersion });
  cluster.editConfig(({ spec }) => Object.assign(spec.software, { source: 'bundle', bundle: dir }));
}

const create = () => createAsKubespray('kubespray');

journey(create, [
  {
    name: 'the fixture works, and its worker reaches the API through its own proxy',
    last: true,
    run: async (cluster) => {
      await expectWorkload(cluster.machine('cp-0'), 4);
      await expectKubeletSettings(cluster);
      const clients = await sh(cluster.machine('worker-0'), 'ss -Htnp state established dst 127.0.0.1:6443');
      for (const client of ['kubelet', 'kube-proxy']) expect(clients).toContain(`"${client}"`);
    },
  },
  {
    name: 'the adoption restarts nothing, and status works',
    needed: true,
    last: true,
    run: async (cluster) => {
      expect(await adopt(cluster)).toMatchObject({ installer: 'Kubespray', topology: 'stacked' });
      await expectQuietFinish(cluster);
      expect(await holds(cluster)).toEqual(expect.arrayContaining(['etcd-service', 'installer-directories']));
      configureAdopted(cluster);
    },
  },
  {
    name: 'an etcd pod that does not start is taken away, and the service runs again',
    last: true,
    run: (cluster) =>
      expectEtcdKept(cluster, 'rollback', async () => {
        cluster.editConfig(({ spec }) => spec.etcd.extraArgs.push({ name: 'log-outputs', value: '/missing/etcd.log' }));
        const { stderr } = await cluster.keelson(['apply', '--yes']);
        cluster.editConfig(({ spec }) => spec.etcd.extraArgs.pop());
        expect(stderr.replaceAll(/\s+/g, ' ')).toContain('etcd.service is healthy again');
        expect(await units(cluster)).toEqual(Array(3).fill('enabled\nactive'));
        expect(await onMembers(cluster, 'ls /etc/kubernetes/manifests | grep -c etcd || :')).toEqual(['0', '0', '0']);
      }),
  },
  {
    name: 'apply converts one member at a time, although a command is killed, and a writer loses nothing',
    last: true,
    run: async (cluster) => {
      // keelson's command on this machine is killed while it stops the service, so its recovery script has to finish the work.
      const killer = '[Service]\nExecStop=systemctl kill --signal=KILL keelson-*.service\n';
      await cluster.machine('cp-1').writeFile('/etc/systemd/system/etcd.service.d/kill.conf', killer);
      await sh(cluster.machine('cp-1'), 'systemctl daemon-reload');
      await expectContainersKept(cluster, () =>
        expectEtcdKept(cluster, 'killed', async () => {
          expect.soft((await apply(cluster)).stderr).toContain('trying again');
        }),
      );
    },
  },
  {
    // This case makes the whole conversion if the two faults before it have not run.
    name: 'the conversion is complete, and the worker keeps its proxy',
    needed: true,
    run: async (cluster) => {
      await expectContainersKept(cluster, () => apply(cluster));
      expect(await units(cluster)).toEqual(Array(3).fill('masked\ninactive'));
      expect(readdirSync(cluster.folder).join()).toContain('lab-before-conversion-');
      for (const machine of named(cluster, 'cp'))
        expect(await kubectl(machine, 'get', 'secret/kept', '-o', 'jsonpath={.data.is}')).toBe(btoa('there'));
      const maps = ['configmap/kubeadm-config', 'configmap/kubelet-config'];
      const stored = await kubectl(cluster.machine('cp-0'), '-n', 'kube-system', 'get', ...maps, '-o', 'yaml');
      const manifests = await onMembers(cluster, 'cat /etc/kubernetes/manifests/*');
      expect([stored, ...manifests].join()).not.toMatch(/kubernetes\/ssl|ssl\/etcd/);
      await expectKubeletSettings(cluster);
      expect(await cluster.machine('worker-0').readFile('/etc/kubernetes/kubelet.conf')).toContain('//localhost:6443');
      expect((await holds(cluster)).toSorted()).toEqual(['host-files', 'node-load-balancer']);
    },
  },
  {
    name: 'local load balancers replace the proxy, and its client keeps localhost:6443',
    needed: true,
    run: async (cluster) => {
      const worker = cluster.machine('worker-0');
      await applyObjects(cluster.machine('cp-0'), AGENT);
      await kubectl(cluster.machine('cp-0'), 'rollout', 'status', 'daemonset/agent', '--timeout=120s');
      cluster.editConfig(({ spec }) => {
        delete spec.controlPlane.endpoint;
        spec.controlPlane.loadBalancer = { kind: 'local' };
      });
      await expectContainersKept(cluster, () => apply(cluster));
      expect(await sh(worker, 'ls /etc/kubernetes/manifests')).toBe('');
      const outage = await expectAgentServed(worker);
      console.log(`the longest time between two answers at localhost:6443: ${outage} s`);
      expect.soft(outage).toBeLessThan(15);
      expect(await holds(cluster)).toEqual(['host-files']);
    },
  },
  {
    name: 'a bare worker joins, and gets that port too',
    run: async (cluster) => {
      const worker = await addBareWorker(cluster, 'worker-1');
      await useBundle(cluster);
      await expectContainersKept(cluster, () => cluster.install());
      await kubectl(cluster.machine('cp-0'), 'wait', 'node/worker-1', '--for=condition=Ready', '--timeout=0');
      await expectKubeletSettings(cluster);
      await expectAgentServed(worker);
    },
  },
  {
    name: 'one edit upgrades to the next minor version',
    run: async (cluster) => {
      await useBundle(cluster);
      await wantNewest(cluster);
      await apply(cluster);
      await expectNewest(cluster);
      await expectKubeletSettings(cluster);
      await expectWorkload(cluster.machine('cp-0'), cluster.machines().length);
    },
  },
  {
    name: 'the workers keep the API while the first control plane is off',
    run: async (cluster) => {
      const [first, second] = [cluster.machine('cp-0'), cluster.machine('cp-1')];
      const ask = (line: string) => kubectl(second, ...line.split(' '));
      await first.powerOff();
      const created = () => ask('create service clusterip later --tcp=80').catch(String);
      await expect.poll(created, PATIENT).toMatch(/created|exists/);
      const address = await ask('get service later -o jsonpath={.spec.clusterIP}');
      for (const worker of named(cluster, 'worker')) {
        const renewed = () => ask(`-n kube-node-lease get lease ${worker.name} -o jsonpath={.spec.renewTime}`);
        const before = await renewed();
        await expect.poll(renewed, { ...PATIENT, message: `the kubelet of ${worker.name}` }).not.toBe(before);
        await expect
          .poll(() => sh(worker, 'nft list ruleset 2>/dev/null'), {
            ...PATIENT,
            message: `kube-proxy of ${worker.name}`,
          })
          .toContain(`daddr ${address} `);
      }
      await first.boot();
      await becomesHealthy(cluster);
    },
  },
  {
    name: 'the control plane whose address was the endpoint leaves',
    run: async (cluster) => {
      cluster.editConfig(({ spec }) => {
        spec.hosts = spec.hosts.filter(({ name }: ClusterYaml) => name !== 'cp-0');
        spec.etcd.allowEvenMembers = 'its successor comes later';
      });
      await apply(cluster);
      expect(await kubectl(cluster.machine('cp-1'), 'get', 'nodes', '-o', 'name')).not.toContain('cp-0');
      const worker = cluster.machine('worker-0');
      expect(await worker.readFile(paths.localHaproxyConfig)).not.toContain('cp-0');
      await expectAgentServed(worker);
    },
  },
]);
