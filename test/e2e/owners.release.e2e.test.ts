import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ensureBundle } from '../../lab/bundle/index.ts';
import { answer, expectRefused, serveSite, sh } from './foreign-services.ts';
import { createTestCluster, type TestCluster } from './harness.ts';

// Tests machines that somebody else uses. keelson names what it has not made, and leaves it as it was.

describe('a machine with a containerd and a haproxy of somebody’s', () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    const bundle = (await ensureBundle()).dir;
    cluster = await createTestCluster({
      name: 'owners-containerd',
      machines: [{ name: 'etcd-0' }],
      config: (file) => {
        file.spec.software = { source: 'bundle', bundle };
      },
    });
    await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
    const pause = await sh(machine(), 'ctr -n k8s.io images ls -q | grep pause: | head -n 1');
    await machine().exec([
      'sh',
      '-euc',
      `ctr -n k8s.io images export /tmp/pause.tar "$0"; ctr -n default images import /tmp/pause.tar; rm /tmp/pause.tar
      ctr -n default run -d "$0" theirs`,
      pause,
    ]);
    await serveSite(machine());
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());
  const machine = () => cluster.machine('etcd-0');

  /** Returns the foreign processes with their start times, the images, and checksums of the configuration and of containerd's content. */
  const theirs = () =>
    sh(
      machine(),
      `ctr -n default tasks ls; ctr -n default images ls; ctr -n default snapshots ls
      for p in $(ctr -n default tasks ls | awk 'NR > 1 {print $2}') $(pidof haproxy containerd); do cut -d' ' -f1,2,22 /proc/$p/stat; done
      find /etc/haproxy /etc/default/haproxy /etc/containerd -type f -exec sha256sum {} + | sort
      find /var/lib/containerd/io.containerd.content.v1.content/blobs -type f | sort | xargs sha256sum | sha256sum`,
    );

  it('is not given the bundle’s, whether it runs or not', async () => {
    const before = await theirs();
    expect(before).toContain('theirs');
    await expectRefused(cluster, 'software.foreign', 'keelson has not installed the containerd on etcd-0');
    expect(await theirs()).toBe(before);
    await machine().exec(['systemctl', 'stop', 'containerd']);
    await expectRefused(cluster, 'software.foreign', 'keelson has not installed the containerd on etcd-0');
    await machine().exec(['systemctl', 'start', 'containerd']);
  });

  it('can share them with a cluster, and has them as they were when that is gone', async () => {
    cluster.editConfig((file) => {
      file.spec.software = { source: 'preinstalled' };
    });
    const before = await theirs();
    await cluster.keelsonEnds(0, ['apply', '--yes']);
    await cluster.keelsonEnds(0, ['reset', '--confirm', 'lab']);
    expect(await theirs()).toBe(before);
    expect(await answer(machine())).toBe('theirs');
    expect(await sh(machine(), 'ctr -n k8s.io containers ls -q; pgrep -x etcd')).toBe('');
  });
});

describe('keelson’s own containerd, in which somebody keeps an image', () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await createTestCluster({ name: 'owners-image', source: 'bundle', machines: [{ name: 'etcd-0' }] });
    await cluster.install();
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());
  const machine = () => cluster.machine('etcd-0');

  it('stays until the image is gone, and until it can be asked', async () => {
    const pause = await sh(machine(), 'ctr -n k8s.io images ls -q | grep pause: | head -n 1');
    const copy = `ctr -n k8s.io images export /tmp/pause.tar "$0"; ctr -n default images import /tmp/pause.tar; rm /tmp/pause.tar`;
    await machine().exec(['sh', '-euc', copy, pause]);
    const refused = await cluster.keelsonEnds(5, ['reset', '--confirm', 'lab']);
    expect(refused.stderr).toContain(`default/${pause}`);
    await machine().exec(['ctr', '-n', 'default', 'images', 'rm', '--sync', pause]);
    await machine().exec(['systemctl', 'stop', 'containerd']);
    const unseen = await cluster.keelsonEnds(5, ['reset', '--confirm', 'lab']);
    expect(unseen.stderr).toContain('systemctl start containerd');
    expect(await sh(machine(), 'ls /etc/keelson/host.json')).toBe('/etc/keelson/host.json');
    await machine().exec(['systemctl', 'start', 'containerd']);
    await cluster.keelsonEnds(0, ['reset', '--confirm', 'lab']);
    expect(await sh(machine(), 'ls -d /var/lib/containerd /etc/keelson')).toBe('');
  });
});
