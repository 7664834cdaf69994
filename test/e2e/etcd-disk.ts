import type { Machine } from '../../lab/index.ts';
import { processesOf } from './machine-state.ts';

/** A bind mount stands in for etcd's disk, because a lab machine can mount no block device. */
export const FSTAB = '/var/lib/etcd-disk /var/lib/etcd none bind,nofail 0 0\n';

/** Puts etcd's data directory on a disk of its own. A running etcd does not notice. */
export async function addDisk(machine: Machine): Promise<void> {
  const mkdir = ['mkdir', '-p', '-m', '700', '/var/lib/etcd'] as const;
  await machine.exec(mkdir);
  await machine.exec(['mv', '/var/lib/etcd', '/var/lib/etcd-disk']);
  await machine.exec(mkdir);
  await machine.writeFile('/etc/fstab', FSTAB);
  await machine.exec(['mount', '/var/lib/etcd']);
}

export async function unmountDisk(machine: Machine): Promise<void> {
  await machine.exec(['umount', '--lazy', '/var/lib/etcd']);
  for (const { pid } of (await processesOf(machine)).etcd) await machine.exec(['sh', '-c', `kill -KILL ${pid}`]);
}
