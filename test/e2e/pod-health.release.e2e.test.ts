import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { waitFor } from '../../lab/poll.ts';
import type { Finding } from '../../src/model/finding.ts';
import type { TestCluster } from './harness.ts';
import { createNodes, kubectl } from './nodes.ts';

// These faults come after the join. Each case follows the advice of `status` until the cluster is healthy.

const FLAGS = '/var/lib/kubelet/kubeadm-flags.env';
const LONG = { timeout: 900_000 };

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await createNodes({ name: 'e2e-pod-health', machines: [{ name: 'cp-0' }, { name: 'worker-0' }] });
  await cluster.install();
}, 900_000);
afterAll(() => cluster?.[Symbol.asyncDispose]());

const status = async () => JSON.parse((await cluster.keelson(['status', '-o', 'json'])).stdout);
const sh = (host: string, script: string) => cluster.machine(host).exec(['sh', '-euc', script]);
const isHealthy = () => waitFor('a healthy cluster', 300_000, async () => (await status()).healthy || undefined, 1000);

function reported(words: RegExp) {
  const find = async () => (await status()).findings.find(({ message }: Finding) => words.test(message));
  return waitFor(`status to say ${words}`, 300_000, find, 1000);
}

async function applyWith(settings: object): Promise<void> {
  cluster.editConfig(({ spec }) => Object.assign(spec.kubelet, settings));
  await cluster.keelsonEnds(0, ['apply', '--yes']);
}

/** Runs `keelson test`, and expects that it leaves no pod behind. */
async function podTest(exitCode: number, ...hosts: string[]) {
  const report = await cluster.document(exitCode, ['test', ...hosts]);
  expect(await kubectl(cluster.machine('cp-0'), 'get', 'pods', '-A', '-l', 'keelson.dev/test', '-o', 'name')).toBe('');
  return report;
}

it('test pods start on a cordoned node, and under the Pod Security level restricted', LONG, async () => {
  const cp = cluster.machine('cp-0');
  await isHealthy();
  await kubectl(cp, 'cordon', 'worker-0');
  await kubectl(cp, 'label', 'namespace', 'kube-system', 'pod-security.kubernetes.io/enforce=restricted');
  const { nodes } = await podTest(0);
  await kubectl(cp, 'label', 'namespace', 'kube-system', 'pod-security.kubernetes.io/enforce-');
  await kubectl(cp, 'uncordon', 'worker-0');
  expect(nodes).toMatchObject(['cp-0', 'worker-0'].map((host) => ({ host, starts: true, dns: true })));
  expect(nodes).toContainEqual(expect.objectContaining({ otherNodes: true }));
});

it('test pods find what only a pod meets: a broken CNI plug-in, and a firewall for forwarded UDP', LONG, async () => {
  await sh('worker-0', 'mv /opt/cni/bin/bridge /opt/cni/bridge');
  expect((await status()).healthy).toBe(true);
  expect((await podTest(3, 'worker-0')).findings).toMatchObject([
    { code: 'node.no-pod', host: 'worker-0', message: expect.stringContaining('failed to find plugin "bridge"') },
  ]);
  await sh('worker-0', 'mv /opt/cni/bridge /opt/cni/bin/bridge');

  const rule = 'PREROUTING -t mangle -i cni0 -p udp --dport 53 -j DROP';
  await sh('worker-0', `iptables -I ${rule}`);
  expect((await status()).healthy).toBe(true);
  expect((await podTest(3, 'worker-0')).nodes).toMatchObject([{ host: 'worker-0', starts: true, dns: false }]);
  await sh('worker-0', `iptables -D ${rule}`);
  await podTest(0);
});

it('test pods that a quota refuses fail no apply', LONG, async () => {
  const cp = cluster.machine('cp-0');
  await kubectl(cp, '-n', 'kube-system', 'create', 'quota', 'full', '--hard=pods=1');
  const refused = { code: 'node.untested', message: expect.stringContaining('quota') };
  const isCounted = async () =>
    (await kubectl(cp, '-n', 'kube-system', 'get', 'quota')).match(/pods: \d+\/1/) ?? undefined;
  await waitFor('the quota to count', 60_000, isCounted);
  expect((await podTest(3)).findings).toMatchObject([refused, refused]);
  cluster.editConfig(({ spec }) => Object.assign(spec.hosts[1], { labels: { tested: 'no' } }));
  const { stderr } = await cluster.keelsonEnds(0, ['apply', '--yes']);
  await kubectl(cp, '-n', 'kube-system', 'delete', 'quota', 'full');
  expect(stderr).toContain('The pod test has not passed');
});

it('a node that has lost its routes is named, and a new flannel pod restores them', LONG, async () => {
  await isHealthy();
  await sh('worker-0', 'ip route flush dev flannel.1');
  await reported(/ does not reach the pods on /);
  expect((await status()).healthy).toBe(false);
  const remove = ['-n', 'kube-flannel', 'delete', 'pod', '--field-selector', 'spec.nodeName=worker-0'];
  await kubectl(cluster.machine('cp-0'), ...remove);
  await isHealthy();
});

it('a firewall that drops the overlay’s packets is named with the port to open', LONG, async () => {
  const rule = 'INPUT -p udp --dport 8472 -j DROP';
  await isHealthy();
  await sh('worker-0', `iptables -I ${rule}`);
  expect((await reported(/ does not reach the pods on /)).action).toContain('allows UDP port 8472');
  await sh('worker-0', `iptables -D ${rule}`);
  await isHealthy();
});

it('check names a leased address until it is static', LONG, async () => {
  const lease = (time: string) =>
    sh(
      'cp-0',
      `ip address change ${cluster.machine('cp-0').address}/24 dev host0 valid_lft ${time} preferred_lft ${time}`,
    );
  const said = async () => (await cluster.keelson(['check', '-o', 'json'])).stdout;
  await lease('86400');
  expect(await said()).toContain('cp-0 has only leased its address');
  await lease('forever');
  expect(await said()).not.toContain('has only leased');
});

it('a DNS address that nobody serves is named', LONG, async () => {
  cluster.editConfig(({ spec }) => Object.assign(spec.kubelet, { clusterDNS: ['10.96.0.3'] }));
  const { stderr } = await cluster.keelsonEnds(1, ['apply', '--yes'], { timeoutMs: 600_000 });
  expect(stderr.replace(/\s+/g, ' ')).toContain(
    'all steps are done, but pods on cp-0 and worker-0 cannot resolve names',
  );
  const { action } = await reported(/their DNS address 10\.96\.0\.3 does not answer/);
  await applyWith({ clusterDNS: [/clusterDNS to \[(.*?)\]/.exec(action)?.[1]] });
  await isHealthy();
});

it('a resolver file that is gone is named', LONG, async () => {
  for (const { name } of cluster.machines()) await sh(name, 'cp /etc/resolv.conf /run/resolv.conf');
  await applyWith({ resolvConf: '/run/resolv.conf' });
  await sh('worker-0', 'rm /run/resolv.conf');
  expect(await reported(/resolvConf \/run\/resolv\.conf is missing/)).toMatchObject({ host: 'worker-0' });
  await applyWith({ resolvConf: '/etc/resolv.conf' });
  await isHealthy();
});

it('keelson can sign the serving certificates for which kubelets wait', LONG, async () => {
  await applyWith({ serverTLSBootstrap: true });
  expect((await reported(/kubectl logs and exec fail on worker-0/)).action).toContain('spec.pki.signKubelets to true');
  cluster.editConfig(({ spec }) => Object.assign(spec, { pki: { ...spec.pki, signKubelets: true } }));
  await applyWith({ serverTLSBootstrap: undefined });
  await isHealthy();
  cluster.editConfig(({ spec }) => Object.assign(spec.pki, { signKubelets: undefined }));
  await cluster.keelsonEnds(0, ['apply', '--yes']);
});

it('kubelets that wait for their serving certificates are named', LONG, async () => {
  await applyWith({ serverTLSBootstrap: true });
  const { action } = await reported(/kubectl logs and exec fail on worker-0/);
  expect(action).toContain('kubectl certificate approve');
  const requests = await kubectl(cluster.machine('cp-0'), 'get', 'csr', '-o', 'name');
  await kubectl(cluster.machine('cp-0'), 'certificate', 'approve', ...requests.trim().split('\n'));
  await isHealthy();
  await applyWith({ serverTLSBootstrap: undefined });
});

it('a kubelet that exits with a new setting gets its previous configuration back', LONG, async () => {
  cluster.editConfig(({ spec }) => Object.assign(spec.kubelet, { reservedSystemCPUs: '999' }));
  const { error } = await cluster.document(1, ['apply', '--yes']);
  expect(error.message).toMatch(/online-cpus.*It runs again with its previous configuration/);
  await applyWith({ reservedSystemCPUs: undefined });
  await isHealthy();
});

it('new policies of the CPU and memory managers reach each node after its drain', LONG, async () => {
  const settings = {
    cpuManagerPolicy: 'static',
    memoryManagerPolicy: 'Static',
    kubeReserved: { cpu: '100m', memory: '100Mi' },
    reservedMemory: [{ numaNode: 0, limits: { memory: '100Mi' } }],
  };
  cluster.editConfig(({ spec }) => Object.assign(spec.kubelet, settings));
  const { stdout } = await cluster.keelsonEnds(0, ['plan']);
  expect(stdout).toContain('drain the node');
  expect(stdout).toContain('remove /var/lib/kubelet/cpu_manager_state');
  await applyWith({});
  await isHealthy();
  for (const machine of cluster.machines()) {
    expect(await machine.readFile('/var/lib/kubelet/cpu_manager_state')).toContain('"policyName":"static"');
    expect(await machine.readFile('/var/lib/kubelet/memory_manager_state')).toContain('"policyName":"Static"');
  }
  expect(await kubectl(cluster.machine('cp-0'), 'get', 'nodes')).not.toContain('SchedulingDisabled');
  await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
});

it('a kubelet that has got a proxy since the join is named', LONG, async () => {
  const restartWith = (lines: string) =>
    sh('worker-0', `printf '${lines}' >/etc/default/kubelet; systemctl daemon-reload; systemctl restart kubelet`);
  const proxy = 'HTTPS_PROXY=http://user:hidden@127.0.0.1:9\\n';
  const { address } = cluster.machine('cp-0');
  await restartWith(`${proxy}NO_PROXY=localhost\\n`);
  expect((await reported(/kubelet on worker-0 runs with HTTPS_PROXY/)).message).toContain(`lacks ${address}:`);
  expect(JSON.stringify(await status())).not.toContain('hidden');
  await restartWith(`${proxy}NO_PROXY=localhost,${address}/24\\n`);
  await isHealthy();
  expect(JSON.stringify(await status())).not.toContain('check.proxy');
  await restartWith('');
});

it('nodes whose kubelets have taken a new host name come back, and keep their names from then on', LONG, async () => {
  for (const { name } of cluster.machines()) {
    expect(await cluster.machine(name).readFile(FLAGS)).toContain(`--hostname-override=${name}`);
    // kubeadm alone writes no name if it equals the host name.
    await sh(name, `sed -i -E 's/ ?--hostname-override=${name}//' ${FLAGS}; echo ${name}.example.net >/etc/hostname`);
  }
  await Promise.all(cluster.machines().map((machine) => machine.reboot()));
  for (const { name } of cluster.machines()) await reported(new RegExp(`host name of ${name} has changed`));
  await cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 600_000 });
  await isHealthy();
  await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
  await sh('worker-0', 'echo other >/etc/hostname');
  await cluster.keelsonEnds(0, ['reboot', 'worker-0', '--yes'], { timeoutMs: 600_000 });
  await isHealthy();
  expect(await kubectl(cluster.machine('cp-0'), 'get', 'nodes', '-o', 'name')).toBe('node/cp-0\nnode/worker-0\n');
});

it('two machines with each other’s address are named, and not offered for replacement', LONG, async () => {
  const file = join(cluster.vault, 'known_hosts');
  const recorded = readFileSync(file, 'utf8');
  const [one, other] = cluster.machines().map(({ address }) => address);
  onTestFinished(() => writeFileSync(file, recorded));
  // To keelson, swapped records look the same as swapped machines.
  writeFileSync(
    file,
    recorded.replace(/^\S+/gm, (address) => (address === one ? other : one) ?? ''),
  );
  for (const command of [
    ['check'],
    ['status'],
    ['plan'],
    ['hosts', 'trust', '--yes'],
    ['hosts', 'trust', '--replace', 'worker-0', '--yes'],
  ]) {
    const { stdout, stderr } = await cluster.keelson(command);
    const said = `${stdout}${stderr}`.replace(/\s+/g, ' ');
    expect(said).toMatch(/address of (?:cp-0 shows the host key of worker-0|worker-0 shows the host key of cp-0)/);
    expect(said).not.toContain('--replace');
  }
  writeFileSync(file, recorded);
  await isHealthy();
});

it('a worker gets another address', LONG, async () => {
  const { address } = cluster.machine('worker-0');
  const other = address.replace(/\d+$/, '98');
  const move = `ip address del ${address}/24 dev host0; ip address add ${other}/24 dev host0`;
  await sh('worker-0', `${move}; ip route replace default via ${cluster.lab.gateway}`);
  cluster.editConfig(({ spec }) => Object.assign(spec.hosts[1], { address: other }));
  await cluster.keelsonEnds(0, ['hosts', 'trust', 'worker-0', '--yes']);
  await cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 600_000 });
  expect(await kubectl(cluster.machine('cp-0'), 'get', 'node', 'worker-0', '-o', 'wide')).toContain(other);
  expect(readFileSync(join(cluster.vault, 'known_hosts'), 'utf8')).not.toContain(`${address} `);
  await isHealthy();
  await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
});
