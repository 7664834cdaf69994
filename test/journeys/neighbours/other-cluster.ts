import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { parse, stringify } from 'yaml';
import type { TestCluster } from '../../e2e/harness.ts';
import { expectUnchanged } from '../../e2e/machine-state.ts';
import { kubectl } from '../../e2e/nodes.ts';
import { expectWorkload } from '../../e2e/workload.ts';
import type { Case } from '../journey.ts';

const FILES = ['-f', 'other/cluster.yaml', '--vault', 'other/vault', '--identity', 'other/identity.txt'];

/** Writes the cluster.yaml of the other cluster, which has these hosts. */
function describeOther(cluster: TestCluster, ...hosts: readonly object[]): void {
  const file = parse(readFileSync(cluster.configFile, 'utf8'));
  file.metadata.name = 'other';
  Object.assign(file.spec, { hosts, etcd: { topology: 'stacked' }, controlPlane: undefined });
  mkdirSync(join(cluster.folder, 'other'), { recursive: true });
  writeFileSync(join(cluster.folder, 'other/cluster.yaml'), stringify(file));
}

export const otherClusterCase: Case = {
  name: 'a second cluster runs on the same network, and neither takes or resets a machine of the other',
  run: async (cluster) => {
    const asOther = (exitCode: number, ...args: string[]) => cluster.keelsonEnds(exitCode, [...args, ...FILES]);
    const host = (name: string, role: string) => ({ name, address: cluster.machine(name).address, roles: [role] });
    await cluster.lab.addMachines([{ name: 'cp-9' }]);
    describeOther(cluster, host('cp-9', 'control-plane'));
    await asOther(0, 'hosts', 'trust', '--yes');
    await asOther(0, 'apply', '--yes');
    await expectWorkload(cluster.machine('cp-0'), 2);
    expect(await kubectl(cluster.machine('cp-9'), 'get', 'nodes', '-o', 'name')).toBe('node/cp-9\n');
    await asOther(0, 'plan', '--detailed-exitcode');

    describeOther(cluster, host('cp-9', 'control-plane'), host('cp-0', 'worker'));
    cluster.editConfig(({ spec }) => spec.hosts.push(host('cp-9', 'worker')));
    await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
    await asOther(0, 'hosts', 'trust', '--yes');
    const expectRefused = async (ending: Promise<{ stderr: string }>, machine: string, owner: string) => {
      const { stderr } = await ending;
      expect(stderr).toContain('safety.foreign-host');
      expect(stderr).toContain(`${machine} belongs to cluster ${owner}`);
    };
    await expectUnchanged(cluster.machines(), async () => {
      await expectRefused(cluster.keelsonEnds(5, ['reset', '--confirm', 'lab']), 'cp-9', 'other');
      await expectRefused(asOther(5, 'reset', '--confirm', 'other'), 'cp-0', 'lab');
    });
    // `apply` leaves a foreign worker out, and works on its own machines.
    await expectUnchanged([cluster.machine('cp-9')], () =>
      expectRefused(cluster.keelsonEnds(5, ['apply', '--yes']), 'cp-9', 'other'),
    );
    await expectUnchanged([cluster.machine('cp-0')], () => expectRefused(asOther(5, 'apply', '--yes'), 'cp-0', 'lab'));
    cluster.editConfig((file) => file.spec.hosts.pop());
    await cluster.keelsonEnds(0, ['apply', '--yes']);
    await cluster.machine('cp-9').powerOff();
  },
};
