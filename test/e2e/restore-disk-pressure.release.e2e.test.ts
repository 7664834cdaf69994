import { join } from 'node:path';
import { expect, it } from 'vitest';
import { createTestCluster } from './harness.ts';
import { ended } from './keelson-process.ts';
import { sh } from './plain-kubeadm.ts';

const IMAGES = 'ctr -n k8s.io images';
const UNTIL = { timeout: 240_000, interval: 500 };

it('a restore keeps etcd’s preinstalled image from a kubelet under disk pressure', { timeout: 900_000 }, async () => {
  const machines = [0, 1, 2].map((n) => ({ name: `etcd-${n}` }));
  await using cluster = await createTestCluster({ name: 'e2e-restore-pressure', machines });
  await cluster.install();
  cluster.editConfig(({ spec }) => {
    spec.kubelet.evictionHard = { 'nodefs.available': '99%', 'imagefs.available': '99%' };
    spec.kubelet.imageMinimumGCAge = '1s';
  });
  await cluster.keelsonEnds(0, ['apply', '--yes']);
  const byHand = cluster.machine('etcd-2');
  await sh(byHand, `for image in $(${IMAGES} ls -q); do ${IMAGES} label $image io.cri-containerd.pinned=pinned; done`);
  const backup = join(cluster.folder, 'lab.backup');
  await cluster.keelsonEnds(0, ['backup', 'create', '--out', backup]);

  // The interruption keeps etcd stopped until a kubelet has removed every image that it can.
  const restore = ['restore', backup, '--yes', '--confirm', 'lab'];
  let isSent = false;
  const running = cluster.start(restore, {
    onLine: (line) => {
      if (isSent || !line.includes('done: stop everything')) return;
      isSent = true;
      running.kill('SIGINT');
    },
  });
  ended(await running.done, 130);
  // The restore starts etcd-0 first, and may have done so before the signal arrived.
  const machine = cluster.machine('etcd-1');
  await expect.poll(() => sh(machine, 'ctr -n k8s.io containers ls -q'), UNTIL).toBe('');
  const reclaims = () => sh(machine, 'journalctl -q -u kubelet | grep -c "attempting to reclaim" || true').then(Number);
  await expect.poll(reclaims, UNTIL).toBeGreaterThan((await reclaims()) + 1);
  expect(await sh(machine, `${IMAGES} ls -q`)).toContain('/etcd:');

  await cluster.keelsonEnds(0, restore);
  await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
  // The next upgrade removes only the pins that have this label.
  expect(await sh(machine, `${IMAGES} ls`)).toContain('keelson.dev/pinned');
  expect(await sh(byHand, `${IMAGES} ls`)).not.toContain('keelson.dev/pinned');
});
