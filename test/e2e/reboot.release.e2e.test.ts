import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CONTROL_PLANES, createHaCluster, type HaCluster, tell } from './ha-cluster.ts';
import type { ClusterYaml, TestCluster } from './harness.ts';
import { configureForUse, putToUse, survives } from './in-use/index.ts';
import { bootIdsOf, createNodes, kubectl } from './nodes.ts';

describe('a control plane and a worker, in use', () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await createNodes({
      name: 'reboot',
      machines: ['cp-0', 'worker-0'].map((name) => ({ name })),
      config: configureForUse,
    });
    await cluster.install();
    await putToUse(cluster);
  }, 900_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  const cordoned = (): Promise<string> =>
    kubectl(cluster.machine('cp-0'), 'get', 'nodes', '-o', 'jsonpath={.items[*].spec.unschedulable}');

  it('only the machine reboots that asks for it, and status says which', async () => {
    const before = await bootIdsOf(cluster);
    await cluster.machine('worker-0').writeFile('/run/reboot-required', '*** System restart required ***\n');
    await cluster.machine('worker-0').writeFile('/run/reboot-required.pkgs', 'linux-image-amd64\nlibc6\nlibc6\n');
    const { findings } = await cluster.document(0, ['status']);
    expect(findings).toContainEqual(
      expect.objectContaining({
        code: 'status.reboot-asked',
        host: 'worker-0',
        message: 'worker-0 asks for a reboot for libc6 and linux-image-amd64',
      }),
    );
    await survives(cluster, () => cluster.keelsonEnds(0, ['reboot', '--yes'], { timeoutMs: 600_000 }));
    const after = await bootIdsOf(cluster);
    expect([after[0] === before[0], after[1] === before[1], await cordoned()]).toEqual([true, false, '']);
    expect((await cluster.keelsonEnds(0, ['reboot', '--yes'])).stdout).toMatch(/nothing/i);
  });

  it('a new kernel is noticed without unattended-upgrades', async () => {
    const asking = async (): Promise<string[]> =>
      (await cluster.document(0, ['status'])).findings
        .filter(({ code }: ClusterYaml) => code.startsWith('status.reboot-'))
        .map(({ message }: ClusterYaml) => message);
    expect(await asking()).toEqual([]);
    await cluster.machine('worker-0').writeFile('/boot/vmlinuz-99.1.0-1-amd64', '');
    expect(await asking()).toEqual(['worker-0 asks for a reboot for linux-image-99.1.0-1-amd64']);
  });

  it('all machines reboot one after the other, and the cluster is as before', async () => {
    const before = await bootIdsOf(cluster);
    const { stderr } = await survives(cluster, () =>
      cluster.keelsonEnds(0, ['reboot', '--all', '--yes'], { timeoutMs: 900_000 }),
    );
    process.stderr.write(stderr);
    const after = await bootIdsOf(cluster);
    expect(after.filter((id, n) => id === before[n])).toEqual([]);
    expect(await cordoned()).toBe('');
    expect((await cluster.keelsonEnds(0, ['status'])).stdout).not.toContain('asks for a reboot');
    expect((await cluster.document(0, ['plan'])).steps).toEqual([]);
  });
});

describe('three control planes and two workers, in use', () => {
  let ha: HaCluster;
  beforeAll(async () => {
    ha = await createHaCluster('reboot-ha', {
      machines: [...CONTROL_PLANES, 'worker-0', 'worker-1'].map((name) => ({ name })),
      config: configureForUse,
      pauseMs: 400,
    });
    await putToUse(ha.cluster);
  }, 1_200_000);
  afterAll(() => ha?.[Symbol.asyncDispose]());

  it('reboot the holder of the virtual IP and both workers, and pods go on', async () => {
    const named = [(await ha.holder()).name, 'worker-0', 'worker-1'];
    const before = await bootIdsOf(ha.cluster);
    const { stdout } = await survives(ha.cluster, () =>
      ha.cluster.keelsonEnds(0, ['reboot', ...named, '--yes'], { timeoutMs: 900_000 }),
    );
    tell(stdout);
    const after = await bootIdsOf(ha.cluster);
    expect(ha.cluster.machines().flatMap(({ name }, n) => (after[n] === before[n] ? [] : [name]))).toEqual(named);
  }, 1_200_000);
});
