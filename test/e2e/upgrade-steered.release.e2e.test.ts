import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { olderKubernetesVersion as FROM } from '../../lab/bundle/versions.ts';
import type { TestCluster } from './harness.ts';
import { configureForUse, putToUse, survives } from './in-use/index.ts';
import { ended } from './keelson-process.ts';
import { bootIdsOf, createNodes, kubectl } from './nodes.ts';
import { expectNewest, NEWEST as TO, wantNewest } from './upgrade-cases.ts';

const WORKERS = ['worker-0', 'worker-1'];

// The cases are one upgrade, which the operator takes piece by piece.
describe('a control plane and two workers of an older version, in use', () => {
  let cluster: TestCluster;
  const get = (path: string) => kubectl(cluster.machine('cp-0'), 'get', 'nodes', '-o', `jsonpath={.items[*].${path}}`);
  const versions = async () => (await get('status.nodeInfo.kubeletVersion')).split(' ');
  const cordoned = () => get('spec.unschedulable');
  const batches = () => readFileSync(join(cluster.folder, 'batches'), 'utf8');

  beforeAll(async () => {
    cluster = await createNodes({
      name: 'upgrade-steered',
      source: 'bundle',
      kubernetesVersion: FROM,
      machines: ['cp-0', ...WORKERS].map((name) => ({ name })),
      config: (file) => {
        configureForUse(file);
        // In this mode, the new kube-proxy takes over the rules of the old one.
        file.spec.kubeProxy.mode = 'nftables';
        file.spec.hosts[1].zone = 'south';
        file.spec.hosts[2].zone = 'north';
        Object.assign(file.spec.upgrade, {
          pause: '2s',
          beforeBatch: 'echo "$KEELSON_NODES" >>batches',
          onDrainedNode: 'test "$(hostname)" = cp-0 || touch /run/reboot-required',
        });
      },
    });
    await cluster.install();
    await putToUse(cluster);
    await wantNewest(cluster);
  }, 1_200_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it('upgrade the control plane alone with --only', async () => {
    await survives(cluster, () =>
      cluster.keelsonEnds(0, ['apply', '--only', 'control-plane', '--yes'], { timeoutMs: 900_000 }),
    );
    expect(await versions()).toEqual([TO, FROM, FROM]);
  }, 1_000_000);

  it('finish the worker in progress after Ctrl-C, with its reboot, and go on by the same command', async () => {
    const before = await bootIdsOf(cluster);
    const running = cluster.start(['apply', '--yes'], { timeoutMs: 900_000 });
    await vi.waitUntil(cordoned, { timeout: 300_000, interval: 500 });
    running.kill('SIGINT');
    ended(await running.done, 130);
    expect(await cordoned()).toBe('');
    const upgraded = await versions();
    const [first, ...others] = WORKERS.filter((_, n) => upgraded[n + 1] === TO);
    expect([batches(), others]).toEqual([`${first}\n`, []]);

    await survives(cluster, () => cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 900_000 }));
    expect(batches().trim().split('\n').sort()).toEqual(WORKERS);
    expect((await bootIdsOf(cluster)).map((id, n) => id !== before[n])).toEqual([false, true, true]);
    await expectNewest(cluster);
  }, 1_900_000);
});
