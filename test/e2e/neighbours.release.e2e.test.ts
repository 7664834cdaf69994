import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import type { ClusterYaml, TestCluster } from './harness.ts';
import type { Ran } from './keelson-process.ts';
import { expectUnchanged } from './machine-state.ts';
import { createNodes, kubectl, withVirtualIp } from './nodes.ts';
import { OF_STACKED, sharedFiles } from './placed-keys.ts';
import { expectWorkload } from './workload.ts';

describe('two clusters on one network', () => {
  let cluster: TestCluster;
  /** The directory with the second cluster's files. */
  let other: string;
  let theirs: ClusterYaml;
  const machines = (...names: string[]) => names.map((name) => cluster.machine(name));
  const place = (name: string): string => join(other, name);
  const asOther = (exitCode: number, ...args: string[]): Promise<Ran> => {
    const files = ['-f', place('cluster.yaml'), '--vault', place('vault'), '--identity', place('identity.txt')];
    return cluster.keelsonEnds(exitCode, [...args, ...files]);
  };
  const asWorker = (name: string): ClusterYaml => ({ name, address: cluster.machine(name).address, roles: ['worker'] });

  beforeAll(async () => {
    cluster = await createNodes({
      name: 'e2e-neighbours',
      machines: ['cp-0', 'cp-1', 'cp-2', 'worker-0', 'cp-9'].map((name) => ({ name })),
      config: (file, lab) => {
        theirs = structuredClone(file);
        theirs.metadata.name = 'other';
        theirs.spec.hosts = [file.spec.hosts.pop()];
        withVirtualIp(file, lab);
        file.spec.controlPlane.certificates = 'manual';
      },
    });
    other = mkdtempSync(join(tmpdir(), 'keelson-other-'));
    writeFileSync(place('cluster.yaml'), stringify(theirs));
    await cluster.install();
  }, 400_000);
  afterAll(async () => {
    await cluster?.[Symbol.asyncDispose]();
    if (other !== undefined) rmSync(other, { recursive: true });
  });

  it('the first one’s control planes were given exactly the documented files', async () => {
    expect(await sharedFiles(machines('cp-0', 'cp-1', 'cp-2'))).toEqual(OF_STACKED);
  });

  it('the second one stands beside it, and the first one’s pods reach each other', { timeout: 400_000 }, async () => {
    await asOther(0, 'hosts', 'trust', '--yes');
    await asOther(0, 'apply', '--yes');
    await expectWorkload(cluster.machine('cp-0'), 4);
    expect(await kubectl(cluster.machine('cp-9'), 'get', 'nodes', '-o', 'name')).toBe('node/cp-9\n');
    await asOther(0, 'plan', '--detailed-exitcode');
  });

  it('neither takes a machine of the other one, nor clears it', { timeout: 300_000 }, async () => {
    cluster.editConfig((file) => file.spec.hosts.push(asWorker('cp-9')));
    const theirFile: ClusterYaml = parse(readFileSync(place('cluster.yaml'), 'utf8'));
    theirFile.spec.hosts.push(asWorker('cp-1'));
    writeFileSync(place('cluster.yaml'), stringify(theirFile));
    await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
    await asOther(0, 'hosts', 'trust', '--yes');
    await expectUnchanged(cluster.machines(), async () => {
      const refused = [
        await cluster.keelsonEnds(5, ['apply', '--yes']),
        await cluster.keelsonEnds(5, ['reset', '--confirm', 'lab']),
        await asOther(5, 'apply', '--yes'),
        await asOther(5, 'reset', '--confirm', 'other'),
      ];
      for (const ran of refused) expect(ran.stderr).toContain('safety.foreign-host');
      expect(refused.map(({ stderr }) => /(\S+) belongs to cluster (\S+)/.exec(stderr)?.slice(1))).toEqual([
        ['cp-9', 'other'],
        ['cp-9', 'other'],
        ['cp-1', 'lab'],
        ['cp-1', 'lab'],
      ]);
    });
    cluster.editConfig((file) => file.spec.hosts.pop());
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
  });
});
