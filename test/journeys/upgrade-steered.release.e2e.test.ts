import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, vi } from 'vitest';
import { olderKubernetesVersion as FROM } from '../../lab/bundle/versions.ts';
import type { TestCluster } from '../e2e/harness.ts';
import { configureForUse, putToUse, survives, survivesOutage } from '../e2e/in-use/index.ts';
import { ended } from '../e2e/keelson-process.ts';
import { bootIdsOf, cordonedIn, createNodes } from '../e2e/nodes.ts';
import { expectNewest, NEWEST as TO, wantNewest } from '../e2e/upgrade-cases.ts';
import { ctl } from './commands.ts';
import { journey } from './journey.ts';
import { bundleWithBrokenProxy, PROXY } from './upgrade-steered/broken-proxy.ts';

// A control plane and three workers are in use. The cases are one upgrade, which first fails, and which the operator then takes piece by piece.

/** This worker has no workloads. While it is down, the DaemonSet's controller replaces no pod of kube-proxy. */
const SPARE = 'worker-0';
const WORKERS = [SPARE, 'worker-1', 'worker-2'];
const PATIENT = { timeout: 300_000, interval: 500 };

const create = () =>
  createNodes({
    name: 'upgrade-steered',
    source: 'bundle',
    kubernetesVersion: FROM,
    machines: ['cp-0', ...WORKERS].map((name) => ({ name })),
    config: (file) => {
      configureForUse(file);
      // In this mode, the new kube-proxy takes over the rules of the old one.
      file.spec.kubeProxy.mode = 'nftables';
      for (const [n, zone] of ['south', 'north', 'south'].entries()) file.spec.hosts[n + 1].zone = zone;
      Object.assign(file.spec.upgrade, {
        pause: '2s',
        beforeBatch: 'echo "$KEELSON_NODES" >>batches',
        onDrainedNode: 'test "$(hostname)" = cp-0 || touch /run/reboot-required',
      });
    },
  });

const get = (cluster: TestCluster, what: string, path: string) =>
  ctl(cluster, '-n', 'kube-system', 'get', what, '-o', `jsonpath={${path}}`);
const kubelets = async (cluster: TestCluster) =>
  (await get(cluster, 'nodes', '.items[*].status.nodeInfo.kubeletVersion')).split(' ');
const proxyImage = (cluster: TestCluster) =>
  get(cluster, 'daemonset/kube-proxy', '.spec.template.spec.containers[0].image');

journey(create, [
  {
    name: 'the older version is installed and put to use',
    needed: true,
    run: async (cluster) => {
      await cluster.install();
      await ctl(cluster, 'drain', SPARE, '--ignore-daemonsets');
      await putToUse(cluster);
      await ctl(cluster, 'uncordon', SPARE);
    },
  },
  {
    name: 'a kube-proxy that breaks the Services is rolled back while a worker is down, and no worker is drained',
    last: true,
    run: async (cluster) => {
      const isSpareReady = () => get(cluster, `node/${SPARE}`, '.status.conditions[?(@.type=="Ready")].status');
      await cluster.machine(SPARE).powerOff();
      const bundle = await bundleWithBrokenProxy();
      onTestFinished(() => rmSync(bundle, { recursive: true }));
      await expect.poll(isSpareReady, PATIENT).toBe('Unknown');
      await wantNewest(cluster, bundle);
      const { stderr } = await cluster.keelsonEnds(1, ['apply', '--yes']);
      expect(stderr.replace(/\s+/g, ' ')).toMatch(/error\[upgrade\.services\].*work again/);
      expect(await proxyImage(cluster)).toContain(FROM);
      expect(await kubelets(cluster)).toEqual([TO, FROM, FROM, FROM]);

      await survivesOutage(cluster, async () => {
        await cluster.machine(SPARE).boot();
        await expect.poll(isSpareReady, PATIENT).toBe('True');
      });
      for (const machine of cluster.machines()) await machine.exec(['ctr', '-n', 'k8s.io', 'images', 'rm', PROXY]);
    },
  },
  {
    name: 'a good bundle with --only upgrades the control plane and kube-proxy, and no worker',
    needed: true,
    last: true,
    run: async (cluster) => {
      await wantNewest(cluster);
      await survives(cluster, () => cluster.keelsonEnds(0, ['apply', '--only', 'control-plane', '--yes']));
      expect(await proxyImage(cluster)).toBe(PROXY);
      expect(await kubelets(cluster)).toEqual([TO, FROM, FROM, FROM]);
    },
  },
  {
    name: 'Ctrl-C finishes the worker in progress with its reboot, and the same command goes on',
    run: async (cluster) => {
      const batches = () => readFileSync(join(cluster.folder, 'batches'), 'utf8').trim().split('\n').sort();
      const before = await bootIdsOf(cluster);
      const running = cluster.start(['apply', '--yes']);
      await vi.waitUntil(() => cordonedIn(cluster), PATIENT);
      running.kill('SIGINT');
      ended(await running.done, 130);
      expect(await cordonedIn(cluster)).toBe('');
      const versions = await kubelets(cluster);
      expect(batches()).toHaveLength(1);
      expect(WORKERS.filter((_, n) => versions[n + 1] === TO)).toEqual(batches());

      await survives(cluster, () => cluster.keelsonEnds(0, ['apply', '--yes']));
      expect(batches()).toEqual(WORKERS);
      expect((await bootIdsOf(cluster)).map((id, n) => id !== before[n])).toEqual([false, true, true, true]);
      await expectNewest(cluster);
    },
  },
]);
