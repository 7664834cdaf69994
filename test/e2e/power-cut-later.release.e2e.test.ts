import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ensureBundle } from '../../lab/bundle/index.ts';
import { olderKubernetesVersion } from '../../lab/bundle/versions.ts';
import { pullImages } from '../../src/ports/commands/upgrade/next-packages.ts';
import type { TestCluster } from './harness.ts';
import { createNodes, kubectl } from './nodes.ts';
import { cutAfter, disk, emptyFiles, unpackedPrograms } from './power-cut.ts';
import { imagesOf, serveRegistry } from './registry-server.ts';
import { expectNewest, wantNewest } from './upgrade-cases.ts';

const LONG = { timeout: 900_000 };

// The cases follow one another in one cluster. The journey `installation` has the cuts of an installation.
describe('a running cluster whose machines lose in a power cut what was not synced', () => {
  let cluster: TestCluster;
  const cp = () => cluster.machine('cp-0');
  const keelson = (...args: string[]) => cluster.keelsonEnds(0, args, { timeoutMs: 600_000 });

  async function boot(machine = cp()): Promise<void> {
    await machine.boot();
    const status = async () => (await cluster.keelson(['plan'])).exitCode;
    await expect.poll(status, { timeout: 300_000, interval: 3_000 }).toBe(0);
  }

  beforeAll(async () => {
    cluster = await createNodes({
      name: 'e2e-later-cut',
      source: 'bundle',
      kubernetesVersion: olderKubernetesVersion,
      machines: [{ name: 'cp-0', disk }],
      config: ({ spec }) => {
        spec.controlPlane = { endpoint: `${spec.hosts[0].address}:6443` };
        spec.etcd.allowEvenMembers = 'two control planes are enough for this test';
      },
    });
    await cluster.install();
  }, LONG.timeout);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it('keeps the binary of an image that keelson has just pulled', LONG, async () => {
    const images = imagesOf(await ensureBundle({ content: 'cluster' })).filter(({ name }) =>
      name.includes('kube-scheduler'),
    );
    const { host } = await serveRegistry(cp(), images, { user: 'nodes', password: 'test' });
    const hosts = `[host."https://${host}"]\nca = "/srv/registry.crt"\nheader = { authorization = "Basic ${btoa('nodes:test')}" }\n`;
    await cp().exec(['mkdir', '-p', `/etc/containerd/certs.d/${host}`]);
    await cp().writeFile(`/etc/containerd/certs.d/${host}/hosts.toml`, hosts);
    await cp().exec(
      pullImages(
        '/run/containerd/containerd.sock',
        images.map(({ name }) => name.replace(/^[^/]+/, host)),
      ).argv,
    );
    await cp().powerOff();
    const programs = await unpackedPrograms(cp());
    await boot();
    expect(programs.match(/^kube-scheduler [1-9]/gm)).toHaveLength(2);
  });

  it('keeps the files of kubeadm upgrade, and finishes the upgrade', LONG, async () => {
    await wantNewest(cluster);
    await cutAfter(cluster, 'cluster-settings-upgraded', cp());
    const empty = await emptyFiles(cp());
    await boot();
    await keelson('apply', '--yes');
    await expectNewest(cluster);
    expect(empty).toBe('');
  });

  it('keeps the data that etcdutl has restored, and finishes the restore', LONG, async () => {
    const backup = join(cluster.folder, 'before.backup');
    await kubectl(cp(), 'create', 'configmap', 'kept');
    await keelson('backup', 'create', '--out', backup);
    await kubectl(cp(), 'delete', 'configmap', 'kept');
    const restore = ['restore', backup, '--confirm', 'lab'];
    await cutAfter(cluster, 'etcd-data-brought', cp(), restore);
    const { stdout } = await cp().exec(['sh', '-c', 'find /var/lib/etcd/.etcd-restored-* -type f -printf "%f %s\\n"']);
    await cp().boot();
    await keelson(...restore, '--yes');
    expect(stdout).toMatch(/^db [1-9]/m);
    expect(stdout).not.toMatch(/ 0$/m);
    expect(await kubectl(cp(), 'get', 'configmap')).toContain('kept');
  });

  it('keeps the files of a control plane’s join, and needs no second one', LONG, async () => {
    await cluster.lab.addMachines([{ name: 'cp-1', disk }]);
    const added = cluster.machine('cp-1');
    cluster.editConfig(({ spec }) =>
      spec.hosts.push({ name: added.name, address: added.address, roles: ['control-plane'] }),
    );
    await keelson('hosts', 'trust', '--yes');
    await cutAfter(cluster, 'control-plane-join', added);
    expect(await emptyFiles(added)).toBe('');
    await boot(added);
    const { steps } = await cluster.document(0, ['plan']);
    expect(steps).not.toContainEqual(expect.objectContaining({ kind: 'control-plane-join' }));
    await keelson('apply', '--yes');
    await expectNewest(cluster);
  });
});
