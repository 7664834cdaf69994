import { join } from 'node:path';
import { expect } from 'vitest';
import { kubectl } from '../../e2e/nodes.ts';
import type { Case } from '../journey.ts';

export const lostDataCase: Case = {
  name: 'a wiped etcd starts no empty cluster, apply refuses to make one, and a backup restores it',
  run: async (cluster) => {
    const [controlPlane, backup] = [cluster.machine('cp-0'), join(cluster.folder, 'lab.backup')];
    await kubectl(controlPlane, 'create', 'configmap', 'before-wipe', '--from-literal=is=there');
    await cluster.keelsonEnds(0, ['backup', 'create', '--out', backup]);
    await controlPlane.exec(['rm', '-rf', '/var/lib/etcd/member']);
    await controlPlane.reboot();
    const { stdout, stderr } = await cluster.keelsonEnds(5, ['apply', '--yes']);
    expect(stderr + stdout).toMatch(/safety\.(all-)?data-gone/);
    // No API server answers from an empty etcd.
    await expect(kubectl(controlPlane, '--request-timeout=5s', 'get', 'nodes')).rejects.toThrow();

    await cluster.keelsonEnds(0, ['restore', backup, '--yes', '--confirm', 'lab']);
    expect(await kubectl(controlPlane, 'get', 'configmap/before-wipe', '-o', 'jsonpath={.data.is}')).toBe('there');
  },
};
