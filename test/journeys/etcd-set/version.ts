import { expect } from 'vitest';
import { defaultEtcdVersion } from '../../../lab/bundle/versions.ts';
import { addEtcdImage } from '../../../lab/extra-images.ts';
import { underSetLoad } from '../../e2e/etcd-set-load.ts';
import type { ClusterYaml } from '../../e2e/harness.ts';
import { ctl } from '../commands.ts';
import type { Case } from '../journey.ts';
import { apply, expectEmptyPlan, killedApply, NODES, withSet } from './fixture.ts';

const OLDER = 'v3.6.11';
const NEWER = `v${defaultEtcdVersion}`;

// The first build takes minutes, and must not run beside the cluster.
await addEtcdImage([], OLDER);

function versionOf(version: string): object {
  return { version, image: { repository: 'registry.k8s.io/etcd', tag: `${version.slice(1)}-0` } };
}

export const versionCase: Case = {
  name: 'an upgrade without an image is rolled back, and one with an image loses no write',
  run: async (cluster) => {
    await addEtcdImage(NODES.map(cluster.machine), OLDER);
    await withSet(cluster, 'older', versionOf(OLDER), async (set) => {
      await apply(set);
      set.edit((spec) => Object.assign(spec, { version: NEWER, image: { repository: 'registry.k8s.io/etcd-none' } }));
      const waits = () =>
        ctl(cluster, 'get', 'pod', 'older-2', '-o', 'jsonpath={.status.containerStatuses[0].state.waiting.reason}');
      await killedApply(set, async () => {
        await expect
          .poll(() => waits().catch(String), { timeout: 180_000, interval: 1_000 })
          .toMatch(/ErrImagePull|ImagePullBackOff/);
      });
      await apply(set, versionOf(OLDER));
      await expectEmptyPlan(set);

      await underSetLoad(cluster, set, 'version', () => apply(set, versionOf(NEWER)));
      const { members } = await set.document(0, ['status']);
      expect(members.map(({ etcd }: ClusterYaml) => etcd.version)).toEqual(Array(3).fill(defaultEtcdVersion));
    });
  },
};
