import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ensureBundle } from '../../lab/bundle/index.ts';
import { shellOn } from './certificate-reader.ts';
import type { TestCluster } from './harness.ts';
import { createNodes, kubectl } from './nodes.ts';
import { imagesOf, serveProxy, serveRegistry, type TestProxy, type TestRegistry } from './registry-server.ts';

const atRegistry = { user: 'robot$keelson', password: "re'g 1" };
const atProxy = { user: 'keelson', password: 'pr0xy' };
const CONFIG = '/etc/containerd/config.toml';

describe('a bare Debian that gets packages through a proxy, and images from a registry with a login', () => {
  let cluster: TestCluster;
  let registry: TestRegistry;
  let proxy: TestProxy;
  const machine = () => cluster.machine('cp-0');
  const on = (command: string) => shellOn(machine())(command);
  beforeAll(async () => {
    const bundle = await ensureBundle({ content: 'cluster' });
    cluster = await createNodes({
      name: 'e2e-registry',
      source: 'packages',
      containerd: 'debian',
      machines: [{ name: 'cp-0' }, { name: 'site' }],
      config: async (file, lab) => {
        const site = lab.machine('site');
        registry = await serveRegistry(site, imagesOf(bundle), atRegistry);
        proxy = await serveProxy(site, atProxy);
        file.spec.hosts.pop();
        file.spec.registries = [
          { name: '*', mirrors: [`https://${registry.host}`] },
          { name: registry.host, ca: './company ca.pem', user: atRegistry.user },
        ];
        file.spec.proxy = { url: proxy.url, user: atProxy.user };
      },
    });
    writeFileSync(join(cluster.folder, 'company ca.pem'), registry.ca.replaceAll('\n', '\r\n'));
    // The machine begins without images, and reaches registry and packages through the proxy alone.
    await machine().exec(['rm', '-rf', '/var/lib/containerd']);
    const drop = [
      'add table inet way',
      'add chain inet way out { type filter hook output priority 0; }',
      `add rule inet way out ip daddr ${cluster.machine('site').address} tcp dport 5000 drop`,
      `add rule inet way out ip daddr ${cluster.lab.gateway} tcp flags syn / syn,ack drop`,
    ];
    await machine().exec(['nft', '-f', '-'], { stdin: drop.map((line) => `${line}\n`).join('') });
    await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it('nothing is begun before the vault has the passwords, and the message says how it gets them', async () => {
    const refused = await cluster.keelson(['apply', '--yes']);
    expect(refused.exitCode).toBe(5);
    expect(refused.stderr).toContain('the vault has no password');
    expect(refused.stderr).toContain('keelson login');
    const login = (host: string, password: string) =>
      cluster.keelsonEnds(0, ['login', host, '--password-stdin'], { stdin: `${password}\n` });
    await login(registry.host, atRegistry.password);
    await login(proxy.url.replace('http://', ''), atProxy.password);
    expect((await cluster.document(0, ['login'])).stored).toEqual([]);
  });

  it('a containerd of the user’s own is refused where no pod would get a network, and told what to write', async () => {
    const cri = 'plugins."io.containerd.grpc.v1.cri"';
    const mirror = `[${cri}.registry.mirrors."docker.io"]\nendpoint = ["https://mirror.example"]\n`;
    const own = `version = 2\n[${cri}]\nrestrict_oom_score_adj = true\n[${cri}.cni]\nbin_dir = "/usr/lib/cni"\n${mirror}`;
    await machine().writeFile(CONFIG, own);
    const plan = await cluster.keelson(['plan']);
    expect(plan.exitCode).not.toBe(0);
    expect(plan.stdout + plan.stderr).toMatch(/containerd on cp-0 looks for CNI plug-ins in \/usr\/lib\/cni/);
    expect(plan.stdout + plan.stderr).toContain(`Set bin_dir = "/opt/cni/bin" in [${cri}.cni] of ${CONFIG}`);
    expect(await machine().readFile(CONFIG)).toBe(own);
    await on(`rm ${CONFIG}`);
  });

  it('it becomes a cluster with a pod network, and every image has come from there', {
    timeout: 400_000,
  }, async () => {
    await cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 380_000 });
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
    await cluster.keelsonEnds(0, ['status']);
    expect(await proxy.asked()).toContain(`CONNECT ${registry.host}`);
    // The containerd is Debian's own package, and no look-alike: it brings a configuration file.
    expect(await on("dpkg-query -W -f '${Maintainer} ${Conffiles}' containerd")).toMatch(/debian\.org.*config\.toml/is);
    const throughProxy = proxy.url.replace('//', `//${atProxy.user}:${atProxy.password}@`);
    await on(`http_proxy=${throughProxy} apt-get -q -y install kubectl`);
    const addresses = 'jsonpath={.items[*].status.podIP}';
    const dns = ['get', 'pods', '--namespace=kube-system', '--selector=k8s-app=kube-dns', '-o', addresses];
    expect(await kubectl(machine(), ...dns)).toMatch(/^10\.244\./);
  });
});
