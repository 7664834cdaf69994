import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { defaultKubernetesVersion } from '../../lab/bundle/versions.ts';
import { hostId } from '../../src/model/ids.ts';
import { Secret } from '../../src/model/secret.ts';
import { openContext } from '../../src/operations/open/context.ts';
import { systemClock } from '../../src/operations/open/local.ts';
import { createIssuer } from '../../src/pki/issuer.ts';
import { registrationContract } from '../contract/kubelet-registration.ts';
import { testAccess } from './access-cases.ts';
import { DRAIN, GOES, testLeavingWorker } from './drain-cases.ts';
import type { TestCluster } from './harness.ts';
import { ofAll, processesOf, treeDifferences, treeOf } from './machine-state.ts';
import { createNodes, kubectl } from './nodes.ts';
import { testRecovery } from './recover-cases.ts';
import { expectWorkload } from './workload.ts';

const DAY_S = 86_400;
const issuer = createIssuer({ clock: systemClock });

describe('bare machines', () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await createNodes({
      name: 'e2e-nodes',
      source: 'bundle',
      machines: [{ name: 'cp-0' }, { name: 'worker-0' }, { name: GOES }],
      config: (file) => {
        file.spec.timeouts = { drain: DRAIN };
        file.spec.concurrency = { joins: 1 };
        Object.assign(file.spec.hosts[1], { labels: { pool: 'a' }, zone: 'room-1' });
      },
    });
    await cluster.install();
  }, 1_200_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  const controlPlane = () => cluster.machine('cp-0');

  describe('a worker with pods leaves', () => testLeavingWorker(() => cluster));

  it('become a Kubernetes cluster, as its own API says', async () => {
    const columns = [
      '{.metadata.name}',
      '{.status.conditions[?(@.type=="Ready")].status}',
      '{.status.nodeInfo.kubeletVersion}',
      '{.status.addresses[?(@.type=="InternalIP")].address}',
      '{.spec.taints[*].key}',
      '{.metadata.labels.pool}',
      '{.metadata.labels.topology\\.kubernetes\\.io/zone}',
    ].join('|');
    const told = await kubectl(
      controlPlane(),
      'get',
      'nodes',
      '-o',
      `jsonpath={range .items[*]}${columns}{"\\n"}{end}`,
    );
    const taint = 'node-role.kubernetes.io/control-plane';
    expect(told.trim().split('\n')).toEqual([
      `cp-0|True|${defaultKubernetesVersion}|${controlPlane().address}|${taint}||`,
      `worker-0|True|${defaultKubernetesVersion}|${cluster.machine('worker-0').address}||a|room-1`,
    ]);
  });

  it('have nothing left to do, and a second apply changes nothing on any machine', async () => {
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
    const machines = cluster.machines();
    const before = await ofAll(machines, (m) => treeOf(m));
    const processes = await ofAll(machines, processesOf);
    expect((await cluster.keelsonEnds(0, ['apply', '--yes'])).stdout).toMatch(/[Nn]othing to do/);
    const after = await ofAll(machines, (m) => treeOf(m));
    for (const { name } of machines) {
      const [old, now] = [before[name], after[name]];
      if (old === undefined || now === undefined) throw new Error(`no tree of ${name}`);
      expect(treeDifferences(old, now), name).toEqual([]);
    }
    expect(await ofAll(machines, processesOf)).toEqual(processes);
  });

  describe('whose vault is lost', { timeout: 200_000 }, () => testRecovery(() => cluster));

  it('found no second etcd: kubeadm is told so, and the member lists only itself as existing', async () => {
    const config = await kubectl(controlPlane(), '-n', 'kube-system', 'get', 'cm', 'kubeadm-config', '-o', 'yaml');
    expect(config).toMatch(/name: initial-cluster-state\s+value: existing/);
    const { stdout } = await controlPlane().exec(['cat', '/etc/kubernetes/manifests/etcd.yaml']);
    expect(stdout).toContain('--initial-cluster-state=existing');
    expect(stdout).toContain(`--initial-cluster=cp-0=https://${controlPlane().address}:2380`);
  });

  it('keep keys where they belong', async () => {
    const keys = async (name: string) =>
      (await cluster.machine(name).exec(['sh', '-c', 'find /etc/kubernetes -name "*.key" | sort'])).stdout;
    expect(await keys('worker-0')).toBe('');
    expect(await keys('cp-0')).toContain('/etc/kubernetes/pki/ca.key');
    const { stdout } = await controlPlane().exec(['sh', '-c', 'find /run/keelson /tmp -type f 2>/dev/null; true']);
    expect(stdout).not.toMatch(/kubeadm\//);
    // kubeadm's own token, which nobody knows, lives for a minute; the server looks for expired ones now and then.
    await expect
      .poll(() => kubectl(controlPlane(), '-n', 'kube-system', 'get', 'secrets', '-o', 'name'), { timeout: 120_000 })
      .not.toMatch(/bootstrap-token|kubeadm-certs/);
  });

  it('carry a workload: pods on different machines, a Service with two endpoints, DNS', () =>
    expectWorkload(controlPlane(), 2));

  describe('the kubelets', () => {
    registrationContract(async () => {
      const { configFile: file, vault, identityFile: identity } = cluster;
      const { ports } = await openContext({ file, vault, identity });
      return {
        api: ports.kube,
        controlPlane: hostId('cp-0'),
        worker: hostId('worker-0'),
        restartKubelet: async (on) => void (await cluster.machine(on).exec(['systemctl', 'restart', 'kubelet'])),
        pause: () => new Promise((resolve) => setTimeout(resolve, 1_000)),
      };
    });
  });

  it('get a node back that somebody deleted, and its pods are reached again', { timeout: 400_000 }, async () => {
    await kubectl(controlPlane(), 'delete', 'node', 'worker-0');
    const plan = await cluster.keelsonEnds(2, ['plan', '--detailed-exitcode']);
    expect(plan.stdout).toMatch(/start its pods again: .* and the node was deleted/s);
    await cluster.keelsonEnds(0, ['apply', '--yes']);
    await expectWorkload(controlPlane(), 2);
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
    await cluster.keelsonEnds(0, ['status']);
  });

  it('settings that are changed later reach everybody', async () => {
    const machine = controlPlane();
    cluster.editConfig(({ spec }) => {
      const apiServer = { extraArgs: [{ name: 'profiling', value: 'false' }], certSANs: ['api.keelson.example'] };
      spec.controlPlane = { ...spec.controlPlane, apiServer };
      spec.etcd.extraArgs = [{ name: 'snapshot-count', value: '5000' }];
      spec.kubelet.maxPods = 55;
      spec.kubeProxy.metricsBindAddress = '127.0.0.1:10249';
      Object.assign(spec.hosts[1], { labels: {}, zone: 'room-2' });
    });
    const plan = await cluster.keelsonEnds(2, ['plan', '--detailed-exitcode', '--diff']);
    for (const line of ['- --profiling=false', 'restart kube-apiserver', '+maxPods: 55', 'restart kubelet.service'])
      expect(plan.stdout).toContain(line);
    await cluster.keelsonEnds(0, ['apply', '--yes']);
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
    const argv = await machine.exec(['sh', '-c', 'tr "\\0" "\\n" </proc/$(pidof kube-apiserver)/cmdline']);
    expect(argv.stdout).toContain('--profiling=false');
    const asked = `openssl s_client -connect ${machine.address}:6443 </dev/null 2>/dev/null | openssl x509 -noout -ext subjectAltName`;
    await expect
      .poll(async () => (await machine.exec(['sh', '-c', asked])).stdout, { timeout: 60_000 })
      .toContain('DNS:api.keelson.example');
    for (const node of ['cp-0', 'worker-0']) {
      const config = await kubectl(machine, 'get', '--raw', `/api/v1/nodes/${node}/proxy/configz`);
      expect(JSON.parse(config).kubeletconfig.maxPods, node).toBe(55);
    }
    const kept = await kubectl(
      machine,
      '-n',
      'kube-system',
      'get',
      'cm',
      'kubeadm-config',
      'kubelet-config',
      '-o',
      'yaml',
    );
    for (const text of ['name: profiling', 'name: snapshot-count', 'api.keelson.example', 'maxPods: 55'])
      expect(kept).toContain(text);
    // Its kubelet was started again since, and has told the API server what it is.
    const { labels } = JSON.parse(await kubectl(machine, 'get', 'node', 'worker-0', '-o', 'json')).metadata;
    expect([labels.pool, labels['topology.kubernetes.io/zone']]).toEqual([undefined, 'room-2']);
    const proxy = await cluster.machine('worker-0').exec(['curl', '-sf', 'http://127.0.0.1:10249/proxyMode']);
    expect(proxy.stdout).toBe('iptables');
  });

  describe('people', () => testAccess(() => cluster));

  it('get new certificates before the old ones end', async () => {
    const machine = controlPlane();
    const [certificate = '', key = ''] = await Promise.all(
      ['crt', 'key'].map((half) => machine.readFile(`/etc/kubernetes/pki/ca.${half}`)),
    );
    const leaf = { commonName: 'system:kube-scheduler', ekus: ['clientAuth'], dns: [], ips: [] } as const;
    const near = { algorithm: 'ecdsa-p256', validitySeconds: 30 * DAY_S, backdateSeconds: 300 * DAY_S } as const;
    const made = await issuer.issue({ ...leaf, ...near }, { certificate, key: new Secret(key) });
    const base64 = (text: string): string => Buffer.from(text).toString('base64');
    const conf = '/etc/kubernetes/scheduler.conf';
    const text = (await machine.readFile(conf))
      .replace(/(client-certificate-data: ).*/, `$1${base64(made.certificate)}`)
      .replace(/(client-key-data: ).*/, `$1${base64(Secret.valueOf(made.key))}`);
    await machine.writeFile(conf, text);
    const scheduler = async () => (await machine.exec(['pidof', 'kube-scheduler'])).stdout;
    const before = await scheduler();
    const plan = await cluster.keelsonEnds(2, ['plan', '--detailed-exitcode']);
    expect(plan.stdout).toContain('renew the certificate in scheduler.conf on cp-0');
    await cluster.keelsonEnds(0, ['apply', '--yes']);
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
    expect(await scheduler()).not.toBe(before);
    const { certificates } = await cluster.document(0, ['certificates']);
    expect(certificates.length).toBeGreaterThan(12);
    expect(certificates[0].daysLeft).toBeGreaterThan(300);
  });
});
