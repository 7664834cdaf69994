import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { olderKubernetesVersion } from '../../lab/bundle/versions.ts';
import { parseEvent } from '../e2e/events.ts';
import { KILLED } from '../e2e/keelson-process.ts';
import { createNodes, kubectl, withVirtualIp } from '../e2e/nodes.ts';
import { expectNewest, wantNewest } from '../e2e/upgrade-cases.ts';
import { applyStored } from '../released/apply-stored.ts';
import { readMachines } from '../released/machines-file.ts';
import { openStoredCluster } from '../released/stored-cluster.ts';
import { journey } from './journey.ts';

// Released versions of keelson begin two clusters. Today's version finishes, changes and upgrades them.

const root = join(import.meta.dirname, '../..');

/** Returns the program of a released commit, which is unpacked before the tests. Every later version keeps whatever it has made. */
function released(commit: string): string {
  const folder = join(tmpdir(), `keelson-released-${commit}-${process.pid}`);
  beforeAll(() => {
    mkdirSync(folder);
    const sources = execFileSync('git', ['archive', commit, 'bin', 'src', 'schema', 'package.json'], {
      cwd: root,
      maxBuffer: 2 ** 28,
    });
    execFileSync('tar', ['-x', '-C', folder], { input: sources });
    symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'));
  });
  afterAll(() => rmSync(folder, { recursive: true }));
  return join(folder, 'bin/keelson');
}

const programs = { c6ae39d: released('c6ae39d'), e65270f9: released('e65270f9'), ae86eed2: released('ae86eed2') };

it('each released version refuses a vault that has a history of rotations', { timeout: 300_000 }, async () => {
  const folder = mkdtempSync(join(tmpdir(), 'keelson-newer-vault-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  cpSync(join(root, 'test/released/ae86eed2/paused-etcd-ca'), folder, { recursive: true });
  const stored = await openStoredCluster(folder, readMachines(folder));
  await stored.sim.clock.advance(15_000);
  while (stored.sim.vault.rotation)
    expect(await applyStored(stored, 'cluster.yaml', { intent: { kind: 'rotate' } })).toMatchObject({ is: 'done' });
  for (const [commit, older] of Object.entries(programs)) {
    // The recorded addresses belong to no machine, so the program gets no network.
    const apply = ['--net', older, 'apply', '--yes', '--vault', 'vault', '--identity', 'identity.txt'];
    const { status, stderr } = spawnSync('unshare', apply, { cwd: folder, encoding: 'utf8' });
    expect({ commit, status, stderr }).toEqual({
      commit,
      status: 1,
      stderr: expect.stringContaining('error[vault.version]'),
    });
  }
});

describe.each([
  { commit: 'c6ae39d', etcd: 'stacked', machines: ['cp-0', 'cp-1', 'cp-2', 'worker-0'] },
  { commit: 'e65270f9', etcd: 'external', machines: ['etcd-0', 'etcd-1', 'etcd-2', 'cp-0', 'worker-0'] },
] as const)('a cluster of $commit whose etcd is $etcd', ({ commit, etcd, machines }) => {
  const program = programs[commit];
  const create = () =>
    createNodes({
      name: `older-${etcd}`,
      source: 'bundle',
      kubernetesVersion: olderKubernetesVersion,
      machines: machines.map((name) => ({ name })),
      config: (file, lab) => {
        withVirtualIp(file, lab);
        // The released versions do not know this field.
        delete file.spec.disable;
      },
    });

  journey(create, [
    {
      name: 'an installation that was killed while machines joined is finished',
      needed: true,
      run: async (cluster) => {
        await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes'], { program });
        const joins = new Set<string>();
        const running = cluster.start(['apply', '--yes', '-o', 'json'], {
          program,
          onLine: (line) => {
            const event = parseEvent(line);
            for (const { id, kind } of event?.plan?.steps ?? []) if (kind.endsWith('-join')) joins.add(id);
            if (event?.type === 'step.started' && joins.has(event.step ?? '')) running.kill('SIGKILL');
          },
        });
        expect((await running.done).exitCode).toBe(KILLED);
        await cluster.keelsonEnds(0, ['apply', '--yes']);
        await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode'], { program });
      },
    },
    {
      name: 'a setting changes, and the older runs are shown',
      run: async (cluster) => {
        cluster.editConfig(({ spec }) => {
          spec.kubelet.maxPods = 55;
        });
        await cluster.keelsonEnds(0, ['apply', '--yes']);
        const config = await kubectl(cluster.machine('cp-0'), 'get', '--raw', '/api/v1/nodes/worker-0/proxy/configz');
        expect(JSON.parse(config).kubeletconfig.maxPods).toBe(55);
        expect((await cluster.document(0, ['runs'])).runs.length).toBeGreaterThanOrEqual(3);
      },
    },
    {
      name: 'the cluster is upgraded',
      run: async (cluster) => {
        await wantNewest(cluster);
        await cluster.keelsonEnds(0, ['apply', '--yes']);
        await expectNewest(cluster);
        // The API servers and the load balancer now have what later upgrades need to go without a gap.
        const first = cluster.machine('cp-0');
        expect(await first.readFile('/etc/kubernetes/manifests/kube-apiserver.yaml')).toContain(
          '--shutdown-delay-duration=5s',
        );
        expect(await first.readFile('/etc/haproxy/haproxy.cfg')).toContain('/readyz');
      },
    },
  ]);
});
