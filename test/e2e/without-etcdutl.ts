import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { addImage, imageWith } from '../../lab/extra-images.ts';
import type { ClusterYaml, TestCluster } from './harness.ts';
import { kubectl } from './nodes.ts';
import { sh } from './plain-kubeadm.ts';

const PROGRAMS = '/proc/$(pidof etcd)/root/usr/local/bin';
const codesOf = ({ findings }: ClusterYaml): string[] => findings.map(({ code }: ClusterYaml) => code);

/** Expects that the timer's backup, `backup kubectl` and a restore work with an image of etcd 3.5 or 3.6 as Kubernetes built it. cp-0 runs the only member. */
export async function expectBackupsWithoutEtcdutl(cluster: TestCluster): Promise<void> {
  const machine = cluster.machine('cp-0');
  if ((await sh(machine, `ls ${PROGRAMS}`)).includes('etcdutl')) await changeToOldImage(cluster);
  expect(await sh(machine, `ls ${PROGRAMS}`)).not.toContain('etcdutl');

  await sh(machine, 'mkdir -p /mnt/nas; mount -t tmpfs tmpfs /mnt/nas');
  await kubectl(machine, 'create', 'configmap', 'before');
  cluster.editConfig(({ spec }) => {
    spec.backup = { schedule: '24h', to: [{ kind: 'folder', path: '/mnt/nas' }] };
  });
  await cluster.keelsonEnds(0, ['apply', '--yes']);
  await cluster.keelsonEnds(0, ['backup', 'create', '--to-targets']);
  expect(await sh(machine, 'grep -c /run/keelson/backup /proc/mounts || true')).toBe('0');
  const backup = join(cluster.folder, 'timer.backup');
  await sh(machine, 'cp "$(ls /mnt/nas/*.backup | tail -n 1)" /root/timer.backup');
  copyFileSync(join(machine.rootDir, 'root/timer.backup'), backup);
  await kubectl(machine, 'delete', 'configmap', 'before');

  const get = ['get', 'configmap', 'before', '-o', 'name'];
  expect((await cluster.keelsonEnds(0, ['backup', 'kubectl', backup, '--', ...get])).stdout).toContain('before');
  await cluster.keelsonEnds(0, ['restore', backup, '--yes', '--confirm', 'lab']);
  expect(await kubectl(machine, ...get)).toContain('before');
}

/** Moves the member to the tag 3.6.4-0. The binaries that it runs now stand in for that version, and for 3.6.5. */
async function changeToOldImage(cluster: TestCluster): Promise<void> {
  const machine = cluster.machine('cp-0');
  await sh(machine, `cp -r ${PROGRAMS} /root/etcd-binaries`);
  const add = async (tag: string) => {
    const fileOf = async (name: string) => join(machine.rootDir, 'root/etcd-binaries', name);
    await addImage([machine], await imageWith(`registry.k8s.io/etcd:${tag}`, ['etcd', 'etcdctl', 'etcdutl'], fileOf));
  };
  await add('3.6.4-0');
  await sh(machine, 'ctr -n k8s.io images rm registry.k8s.io/etcd:3.6.5-0');
  cluster.editConfig(({ spec }) => {
    spec.etcd = { ...spec.etcd, imageTag: '3.6.4-0' };
  });
  // The lab has no registry.
  expect((await cluster.keelson(['apply', '--yes'])).stderr).toContain('backup.restore-image');
  const { stdout } = await cluster.keelson(['status', '-o', 'json']);
  expect(codesOf(JSON.parse(stdout))).toContain('backup.restore-image');
  await add('3.6.5-0');
}
