import { existsSync, mkdirSync, rmdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { run, runBound } from '../command.ts';
import { writeIdentity } from '../machine-disk.ts';
import { isMounted, loopDevicesBelow } from '../mounts.ts';
import { labPaths, type MachinePaths } from '../paths.ts';
import { waitFor } from '../poll.ts';
import { type LabState, type MachineRecord, softwareOf } from '../state.ts';
import { gatewayOf, ipv6Twin } from '../subnets.ts';
import { hypervisorOf } from './hypervisor.ts';

// A machine with its own kernel has one disk image. This computer mounts the image while the machine is off. The
// directory `upper` keeps the files that make the machine itself, so that its host keys are known while it runs.

/** Makes the disk of a new machine. The lab's software is copied here, because that is slow in an emulated machine. */
export async function prepareDisk(state: LabState, record: MachineRecord, publicKey: string): Promise<void> {
  const paths = labPaths(state.name).machine(record.name);
  const { root, upper, diskImage } = paths;
  for (const directory of ['etc/ssh', 'etc/systemd/network']) {
    mkdirSync(join(upper, directory), { recursive: true });
  }
  await writeIdentity(state, record, upper, publicKey);
  writeFileSync(join(upper, 'etc/systemd/network/10-lab.network'), networkOf(state, record), { mode: 0o644 });
  rmSync(join(upper, 'etc/resolv.conf'));
  symlinkSync('../run/systemd/resolve/stub-resolv.conf', join(upper, 'etc/resolv.conf'));
  hypervisorOf(record).adaptDisk(upper);

  // The image is sparse, so its tables of inodes are zero already.
  const settings = 'assume_storage_prezeroed=1';
  await runBound(['mkfs.ext4', '-q', '-L', 'root', '-E', settings, '-d', record.base ?? state.base, diskImage, '20G']);
  await mountDisk(paths);
  const { layer, containerdStore } = softwareOf(state, record);
  if (layer !== undefined) await copyInto(layer, root);
  if (containerdStore !== undefined) await copyInto(containerdStore, join(root, 'var/lib/containerd'));
  await copyInto(upper, root);
}

async function copyInto(source: string, target: string): Promise<void> {
  await runBound(['cp', '-aT', '--', source, target]);
}

export async function mountDisk({ diskImage, root }: MachinePaths): Promise<void> {
  mkdirSync(root, { recursive: true });
  if (!isMounted(root)) await run(['mount', '-o', 'loop', diskImage, root]);
}

/** Unmounts the disk, and fails while a process uses it: two kernels that write to one file system destroy it. */
export async function unmountDisk({ root, directory }: MachinePaths): Promise<void> {
  if (isMounted(root)) await run(['umount', root]);
  // A container that has started meanwhile has a copy of the mount, which ends with the directory.
  if (existsSync(root)) rmdirSync(root);
  await waitFor(`the release of ${root}`, 60_000, () => (loopDevicesBelow(directory).length === 0 ? true : undefined));
}

/** No resolver listens at the gateway, so DNS lookups of other names fail at once. */
function networkOf({ subnet }: LabState, { address, address6 }: MachineRecord): string {
  const gateway = gatewayOf(subnet);
  const ipv6 = address6 === undefined ? '' : `Address=${address6}/64\nGateway=${ipv6Twin(gateway)}\n`;
  return `[Match]\nDriver=virtio_net uml-vector\n\n[Network]\nAddress=${address}/24\nGateway=${gateway}\nDNS=${gateway}\n${ipv6}`;
}
