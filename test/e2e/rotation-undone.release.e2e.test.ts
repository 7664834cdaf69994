import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ClusterYaml, TestCluster } from './harness.ts';
import { configureForUse, putToUse, survives } from './in-use/index.ts';
import { createNodes, kubectl, withVirtualIp } from './nodes.ts';
import { answerTo, expectRotationOver, halvesIn, KEYS } from './rotation-cases.ts';

const ADDED = ['cp-1', 'worker-1'];

describe('a control plane with an etcd of its own, and a worker, in use', () => {
  let cluster: TestCluster;
  let hosts: ClusterYaml[];
  beforeAll(async () => {
    cluster = await createNodes({
      name: 'rotation-undone',
      machines: ['etcd-0', 'cp-0', 'worker-0', ...ADDED].map((name) => ({ name })),
      config: (file, lab) => {
        withVirtualIp(file, lab);
        configureForUse(file);
        hosts = file.spec.hosts;
        file.spec.hosts = hosts.filter(({ name }) => !ADDED.includes(name));
      },
    });
    await cluster.install();
    await putToUse(cluster);
  }, 600_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  const rotate = (...more: string[]) =>
    survives(cluster, () => cluster.keelsonEnds(0, ['rotate', ...KEYS, '--yes', ...more], { timeoutMs: 900_000 }));
  const progress = async () => (await cluster.document(0, ['rotate', '--status'])).keyRotation;
  const nodes = () => cluster.machines().filter(({ name }) => name !== 'etcd-0');

  it('lets machines join after the second pass, and gets its old keys back', async () => {
    const former = halvesIn(cluster);
    await rotate();
    cluster.editConfig(({ spec }) => {
      spec.hosts = hosts;
    });
    await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
    await cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 600_000 });
    expect(await progress()).toMatchObject({ pass: 'issue', missing: [] });
    await rotate('--undo');
    expect(halvesIn(cluster)).toEqual(former);
    await expectRotationOver(cluster, nodes());
  }, 1_800_000);

  it('refuses a stolen token after one command, which waits for nobody', async () => {
    const token = (await kubectl(cluster.machine('cp-0'), 'create', 'token', 'default')).trim();
    expect(await answerTo(cluster, token)).toBe('200');
    const { stderr } = await rotate('--stolen');
    expect(stderr).toContain('the passes run without a pause');
    expect(await answerTo(cluster, token)).toBe('401');
    await expectRotationOver(cluster, nodes());
  }, 1_000_000);
});
