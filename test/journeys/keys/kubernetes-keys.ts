import { expect } from 'vitest';
import { hostsOf, type TestCluster } from '../../e2e/harness.ts';
import { survives } from '../../e2e/in-use/index.ts';
import { kubectl } from '../../e2e/nodes.ts';
import { answerTo, expectRotationOver, halvesIn, KEYS } from '../../e2e/rotation-cases.ts';
import type { Case } from '../journey.ts';
import { JOINING } from './machines.ts';

export const undoCase: Case = {
  name: 'machines join after the second pass of a rotation, and --undo brings the old keys back',
  run: async (cluster) => {
    const former = halvesIn(cluster);
    // The rotation pauses before its last pass, because the workloads have not restarted.
    await rotate(cluster);
    cluster.editConfig(({ spec }) => {
      spec.hosts.push(...JOINING.map((host) => ({ ...host, address: cluster.machine(host.name).address })));
    });
    await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
    await cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 600_000 });
    const { keyRotation } = await cluster.document(0, ['rotate', '--status']);
    expect(keyRotation).toMatchObject({ pass: 'issue', missing: [] });

    await rotate(cluster, '--undo');
    expect(halvesIn(cluster)).toEqual(former);
    await expectRotationOver(cluster, hostsOf(cluster, 'control-plane', 'worker'));
  },
};

export const stolenCase: Case = {
  name: 'a stolen token is refused after one command, which waits for nobody',
  run: async (cluster) => {
    const token = (await kubectl(cluster.machine('cp-0'), 'create', 'token', 'default')).trim();
    expect(await answerTo(cluster, token)).toBe('200');
    const { stderr } = await rotate(cluster, '--stolen');
    expect(stderr).toContain('the passes run without a pause');
    expect(await answerTo(cluster, token)).toBe('401');
    await expectRotationOver(cluster, hostsOf(cluster, 'control-plane', 'worker'));
  },
};

function rotate(cluster: TestCluster, ...more: readonly string[]) {
  return survives(cluster, () => cluster.keelsonEnds(0, ['rotate', ...KEYS, '--yes', ...more], { timeoutMs: 900_000 }));
}
