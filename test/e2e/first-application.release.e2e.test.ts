import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { parse } from 'yaml';
import { run } from '../../lab/bundle/command.ts';
import { ensureBundle } from '../../lab/bundle/index.ts';
import { ciliumImages, confineCilium, labValues } from '../../lab/ecosystem/cilium.ts';
import { bundleWith, localPathImage, metallbImages, traefikImage } from '../../lab/ecosystem/images.ts';
import { addValues, gatewayApi, packChart, useHelm } from './charts.ts';
import { MODPROBE, runtime } from './gpu-stand-ins.ts';
import { tell } from './ha-cluster.ts';
import type { TestCluster } from './harness.ts';
import { createNodes, kubectl } from './nodes.ts';
import { serveRegistry } from './registry-server.ts';

const EXAMPLE = join(import.meta.dirname, '../../examples/first-application');
const LONG = { timeout: 1_800_000 };
const PATIENT = { timeout: 300_000, interval: 2_000 };
const BUSYBOX = { repository: 'keelson.dev/lab/busybox', tag: '1.35.0' };
const GPU = 'gpu-0.dc1.example.net';
/** Lab machines share a kernel, so the group has a sysctl of the network namespace. */
const GPU_GROUP = {
  labels: { gpu: 'true' },
  taints: ['gpu=true:NoSchedule'],
  kubelet: { maxPods: 60, cpuManagerPolicy: 'static', reservedSystemCPUs: '0' },
  sysctls: { 'net.ipv4.tcp_keepalive_time': '600' },
  modules: ['iscsi_tcp'],
  containerd: './nvidia.toml',
};

// The example's files run as they stand, beside a node in a group. Only addresses and two image names differ, and Cilium gets the lab's values. The cases follow one another.
describe('the example of a first application, on bare machines', () => {
  let cluster: TestCluster;
  let bundle = '';
  let env: Record<string, string>;
  const cp = () => cluster.machine('cp-0');
  const inFolder = (name: string) => join(cluster.folder, name);
  const keelson = (...args: string[]) => cluster.keelsonEnds(0, args, { timeoutMs: LONG.timeout, onLine: tell, env });
  const helm = (...args: string[]) => run(['helm', ...args], { env: { HOME: cluster.home, ...env } });

  async function page(): Promise<string> {
    const address = await kubectl(
      cp(),
      '-n',
      'traefik',
      'get',
      'service',
      'traefik',
      '-o',
      'jsonpath={.status.loadBalancer.ingress[0].ip}',
    );
    if (address === '') return 'the Service has no address';
    return run([
      'curl',
      '-sS',
      '--noproxy',
      '*',
      '--max-time',
      '3',
      '-H',
      'Host: hello.example.com',
      `http://${address}/`,
    ]).catch(String);
  }

  /** Pushes the example's charts to a registry with a login, and returns its address. */
  async function publishCharts(): Promise<string> {
    const { host, ca } = await serveRegistry(cp(), [], { user: 'charts', password: 'charts' });
    writeFileSync(inFolder('registry.pem'), ca);
    env = { SSL_CERT_FILE: inFolder('registry.pem'), NO_PROXY: cp().address, no_proxy: cp().address };
    await vi.waitFor(() => helm('registry', 'login', host, '-u', 'charts', '-p', 'charts'), {
      timeout: 60_000,
      interval: 1_000,
    });
    for (const project of ['cilium', 'metallb', 'local-path'] as const)
      await helm('push', await packChart(project, inFolder('packed')), `oci://${host}/charts`);
    return `oci://${host}/charts/`;
  }

  beforeAll(async () => {
    await useHelm();
    const images = [
      ...(await ciliumImages()),
      ...(await metallbImages()),
      await localPathImage(),
      await traefikImage(),
    ];
    bundle = await bundleWith(await ensureBundle({ content: 'cluster' }), images);
    cluster = await createNodes({
      name: 'e2e-first-app',
      source: 'bundle',
      machines: [{ name: 'cp-0' }, { name: 'worker-0' }, { name: 'gpu-0' }],
    });
    for (const machine of cluster.machines()) await confineCilium(machine);
    const registry = await publishCharts();
    const adapted = (name: string): string =>
      readFileSync(join(EXAMPLE, name), 'utf8')
        .replaceAll('10.0.0.11', cp().address)
        .replaceAll('10.0.0.', cp().address.replace(/\d+$/, ''))
        .replaceAll(/oci:\/\/\S+\//g, registry)
        .replace(/docker\.io\/library\/busybox\S+/, `${BUSYBOX.repository}:${BUSYBOX.tag}`);
    for (const name of readdirSync(EXAMPLE)) if (name !== 'cluster.yaml') writeFileSync(inFolder(name), adapted(name));
    writeFileSync(inFolder('gateway-api.yaml'), await gatewayApi());
    addValues(inFolder('cilium.yaml'), labValues);
    addValues(inFolder('local-path.yaml'), { helperImage: BUSYBOX });
    writeFileSync(inFolder('nvidia.toml'), runtime('nvidia'));
    await cluster.machine('gpu-0').writeFile('/usr/local/sbin/modprobe', MODPROBE, 0o755);
    const { network, addons, hardening } = parse(adapted('cluster.yaml')).spec;
    cluster.editConfig(({ spec }) => {
      Object.assign(spec, { network, addons, hardening, kubeProxy: undefined, timeouts: { nodeReady: '10m' } });
      spec.software.bundle = bundle;
      spec.groups = { gpu: GPU_GROUP };
      Object.assign(spec.hosts[2], { name: GPU, group: 'gpu' });
    });
  }, 2 * LONG.timeout);
  afterAll(async () => {
    await cluster?.[Symbol.asyncDispose]();
    rmSync(bundle, { recursive: true, force: true });
  });

  it('serves its page at a LoadBalancer address after one apply, and the plan is then empty', LONG, async () => {
    await keelson('hosts', 'trust', '--yes');
    await keelson('apply', '--yes');
    await expect.poll(page, PATIENT).toMatch(/^hello, first served by hello-/);
    // Later commands take the charts from the cache.
    await cp().exec(['systemctl', 'stop', 'registry']);
    expect(await cluster.document(0, ['plan'])).toMatchObject({
      steps: [],
      warnings: expect.not.arrayContaining([expect.objectContaining({ code: 'kube.skipped' })]),
    });
    await keelson('status');
    const facts = 'jsonpath={.metadata.labels.gpu} {.status.capacity.pods} {.status.runtimeHandlers[*].name}';
    expect(await kubectl(cp(), 'get', 'node', GPU, '-o', facts)).toMatch(/^true 60 .*nvidia/);
  });

  it('keeps the page on its volume when the pod is replaced', LONG, async () => {
    const before = await page();
    await kubectl(cp(), '-n', 'hello', 'delete', 'pods', '--all');
    await expect.poll(page, PATIENT).toBe(before);
  });

  it('has ordinary Helm releases, and a changed value reaches the pods', LONG, async () => {
    await keelson('kubeconfig', '--out', 'admin.conf');
    const releases = async () =>
      JSON.parse(await helm('list', '-A', '-o', 'json', '--kubeconfig', inFolder('admin.conf')));
    addValues(inFolder('metallb.yaml'), { controller: { logLevel: 'debug' } });
    const { stderr } = await keelson('apply', '--yes', '-v');
    expect(stderr).toContain('new values for controller.logLevel');
    expect(await releases()).toMatchObject([
      { name: 'cilium', revision: '1', status: 'deployed' },
      { name: 'local-path-provisioner', revision: '1', status: 'deployed' },
      { name: 'metallb', revision: '2', status: 'deployed' },
    ]);
    await expect.poll(page, PATIENT).toMatch(/^hello/);
  });
});
