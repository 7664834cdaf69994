import { rmSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ensureBase } from '../../lab/base-image.ts';
import { baseEntries } from '../../lab/bundle/base-entries.ts';
import { ensureBundle, ownArchitecture } from '../../lab/bundle/index.ts';
import { systemEntries } from '../../lab/bundle/system-entries.ts';
import { olderKubernetesVersion } from '../../lab/bundle/versions.ts';
import { bundleWith, type Image } from '../../lab/ecosystem/images.ts';
import { tell } from './ha-cluster.ts';
import type { TestCluster } from './harness.ts';
import { configureForUse, putToUse } from './in-use/index.ts';
import { expectWorkloads } from './in-use/workloads.ts';
import { createNodes, kubectl } from './nodes.ts';
import { expectNewest, NEWEST, wantNewest } from './upgrade-cases.ts';

/** A worker without workloads. While it is down, the DaemonSet's controller replaces no pod of kube-proxy. */
const SPARE = 'worker-0';
const PROXY = `registry.k8s.io/kube-proxy:${NEWEST}`;
const PATIENT = { timeout: 300_000, interval: 2_000 };

/** Returns the image of a kube-proxy that stays up, and removes the rules of all Services. */
async function brokenProxy(): Promise<Image> {
  const programs = ['/bin/busybox', '/usr/sbin/nft'];
  const base = await baseEntries(await ensureBase(() => undefined), ownArchitecture(), {
    programs,
    plugins: [],
    links: {},
  });
  const script = `#!/bin/busybox sh
trap exit TERM
while :; do /usr/sbin/nft flush chain ip nat KUBE-SERVICES; /bin/busybox sleep 1; done
`;
  const path = 'usr/local/bin/kube-proxy';
  return {
    reference: PROXY,
    entrypoint: [`/${path}`],
    entries: [...systemEntries, ...base, { type: 'file', path, mode: 0o755, content: script }],
  };
}

describe('an upgrade of a cluster in use, while a worker is down', () => {
  let cluster: TestCluster;
  let bundle: string;
  const get = (path: string, ...what: string[]) =>
    kubectl(cluster.machine('cp-0'), '-n', 'kube-system', 'get', ...what, '-o', `jsonpath=${path}`);
  const isSpareReady = () => get('{.status.conditions[?(@.type=="Ready")].status}', 'node', SPARE);
  beforeAll(async () => {
    bundle = await bundleWith(await ensureBundle({ content: 'cluster' }), [await brokenProxy()]);
    cluster = await createNodes({
      name: 'e2e-up-services',
      source: 'bundle',
      kubernetesVersion: olderKubernetesVersion,
      machines: ['cp-0', SPARE, 'worker-1', 'worker-2'].map((name) => ({ name })),
      config: configureForUse,
    });
    await cluster.install();
    await kubectl(cluster.machine('cp-0'), 'drain', SPARE, '--ignore-daemonsets');
    await putToUse(cluster);
  }, 1_800_000);
  afterAll(async () => {
    await cluster?.[Symbol.asyncDispose]();
    if (bundle !== undefined) rmSync(bundle, { recursive: true });
  });

  it('rolls back a kube-proxy that breaks the Services, and drains no worker', async () => {
    await cluster.machine(SPARE).powerOff();
    await expect.poll(isSpareReady, PATIENT).toBe('Unknown');
    await wantNewest(cluster, bundle);
    const { stderr } = await cluster.keelsonEnds(1, ['apply', '--yes'], { timeoutMs: 1_500_000 });
    tell(stderr.slice(stderr.indexOf('error[')));
    expect(stderr.replace(/\s+/g, ' ')).toMatch(/error\[upgrade\.services\].*work again/);
    expect(await get('{.spec.template.spec.containers[0].image}', 'daemonset/kube-proxy')).toContain(
      olderKubernetesVersion,
    );
    const kubelets = await get('{.items[*].status.nodeInfo.kubeletVersion}', 'nodes', 'worker-1', 'worker-2');
    expect(kubelets).toBe(`${olderKubernetesVersion} ${olderKubernetesVersion}`);
  }, 1_900_000);

  it('completes with a good bundle, after the broken image has been removed', async () => {
    await cluster.machine(SPARE).boot();
    await expect.poll(isSpareReady, PATIENT).toBe('True');
    for (const machine of cluster.machines()) await machine.exec(['ctr', '-n', 'k8s.io', 'images', 'rm', PROXY]);
    await wantNewest(cluster);
    await cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 1_500_000 });
    await expectNewest(cluster);
    await expectWorkloads(cluster.machine('cp-0'));
  }, 2_000_000);
});
