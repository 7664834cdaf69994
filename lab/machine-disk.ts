import { randomUUID } from 'node:crypto';
import { mkdirSync, rmdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { run, runBound } from './command.ts';
import { isMounted, loopDevicesBelow, unmountBelow } from './mounts.ts';
import { labPaths, type MachinePaths } from './paths.ts';
import { waitFor } from './poll.ts';
import { makeHostKeys } from './ssh.ts';
import { type LabState, type MachineRecord, softwareOf } from './state.ts';
import { gatewayOf, ipv6Twin } from './subnets.ts';

interface WritablePaths {
  readonly upper: string;
  readonly work: string;
  readonly varLib: string;
}

function writablePaths(paths: MachinePaths, record: MachineRecord): WritablePaths {
  if (record.disk?.holds !== 'root') return paths;
  const at = (name: string): string => join(paths.diskMount, name);
  return { upper: at('upper'), work: at('work'), varLib: at('var-lib') };
}

/** Mounts the machine's file systems where they are not mounted yet. After a restart of the computer none of them is. */
export async function mountMachine(state: LabState, record: MachineRecord): Promise<void> {
  const paths = labPaths(state.name).machine(record.name);
  if (record.disk !== undefined && !isMounted(paths.diskMount)) {
    await run(['mount', '-o', 'loop', paths.diskImage, paths.diskMount]);
  }
  const { upper, work, varLib } = writablePaths(paths, record);
  for (const directory of [upper, work, varLib, paths.root]) mkdirSync(directory, { recursive: true });
  const { layer, containerdStore } = softwareOf(state, record);
  if (!isMounted(paths.root)) {
    const base = baseOf(state, record);
    const lower = layer === undefined ? base : `${layer}:${base}`;
    const options = `lowerdir=${lower},upperdir=${upper},workdir=${work}`;
    await run(['mount', '-t', 'overlay', 'overlay', '-o', options, paths.root]);
  }
  // /var/lib is no overlay: an overlay cannot be the upper layer of another one, and containerd makes its own below /var/lib.
  await bind(varLib, join(paths.root, 'var/lib'));
  if (record.disk !== undefined && record.disk.holds !== 'root') {
    await bind(join(paths.diskMount, 'etcd'), join(paths.root, 'var/lib/etcd'));
  }
  if (containerdStore !== undefined && record.disk?.holds === 'root') {
    await bind(paths.containerd, join(paths.root, 'var/lib/containerd'));
  }
}

/** EXT4_IOC_SHUTDOWN with EXT4_GOING_FLAGS_LOGFLUSH: the journal is written, and the files' data is not. New files are then empty. */
const SHUT_DOWN = 'open my $d, "<", $ARGV[0] or die $!; my $flag = pack "L", 1; ioctl $d, 0x8004587D, $flag or die $!';

/** Stops the machine's disk as a power cut does, ends the machine with `end`, and mounts what has remained. */
export async function cutDisk(state: LabState, record: MachineRecord, end: () => Promise<void>): Promise<void> {
  const paths = labPaths(state.name).machine(record.name);
  await run(['perl', '-e', SHUT_DOWN, paths.diskMount]);
  await end();
  await unmountBelow(paths.root);
  await unmountBelow(paths.diskMount);
  // Another mount namespace may still hold the stopped file system, such as that of a machine which was started later. A new mount would then reuse it, with all
  // its I/O errors. The removal of a mount point detaches its mounts in all namespaces.
  for (const mountPoint of [paths.root, paths.diskMount]) {
    rmdirSync(mountPoint);
    mkdirSync(mountPoint);
  }
  const isReleased = () => (loopDevicesBelow(paths.directory).length === 0 ? true : undefined);
  await waitFor(`the disk of ${record.name} to be released`, 120_000, isReleased);
  await mountMachine(state, record);
}

function baseOf(state: LabState, record: MachineRecord): string {
  return record.base ?? state.base;
}

async function bind(source: string, target: string): Promise<void> {
  mkdirSync(source, { recursive: true });
  mkdirSync(target, { recursive: true });
  if (!isMounted(target)) await run(['mount', '--bind', source, target]);
}

/** Makes the file system of a new machine, whatever was there before. */
export async function prepareMachine(state: LabState, record: MachineRecord, publicKey: string): Promise<void> {
  const paths = labPaths(state.name).machine(record.name);
  mkdirSync(paths.directory, { recursive: true });
  if (record.disk !== undefined) await makeDisk(paths, record.disk.sizeMiB);
  const { varLib } = writablePaths(paths, record);
  await runBound(['cp', '-a', '--', join(baseOf(state, record), 'var/lib'), varLib]);
  const { containerdStore } = softwareOf(state, record);
  if (containerdStore !== undefined) {
    const target = record.disk?.holds === 'root' ? paths.containerd : join(varLib, 'containerd');
    await cloneContainerdStore(containerdStore, target);
  }
  await mountMachine(state, record);
  await writeIdentity(state, record, paths.root, publicKey);
  if (record.disk?.holds === 'root') await run(['sync', '-f', paths.diskMount]);
}

async function makeDisk(paths: MachinePaths, sizeMiB: number): Promise<void> {
  mkdirSync(paths.diskMount, { recursive: true });
  rmSync(paths.diskImage, { force: true });
  await run(['truncate', '--size', `${sizeMiB}M`, paths.diskImage]);
  // The file system is complete at once. Otherwise the kernel would go on initialising it later, in the middle of a measurement. Root gets no reserve, since
  // everything on the disk runs as root and "full" has to mean full.
  const settings = 'lazy_itable_init=0,lazy_journal_init=0';
  await runBound(['mkfs.ext4', '-q', '-F', '-m', '0', '-E', settings, paths.diskImage]);
  await run(['mount', '-o', 'loop', paths.diskImage, paths.diskMount]);
}

/** Copies the shared store by hard links, which take neither time nor space. Databases are written in place, so they are real copies. */
async function cloneContainerdStore(store: string, target: string): Promise<void> {
  await runBound(['cp', '-al', '--', store, target]);
  const replace = 'for db; do cp -a -- "$db" "$db.copy" && mv -- "$db.copy" "$db" || exit 1; done';
  await runBound(['find', target, '-name', '*.db', '-exec', 'sh', '-c', replace, 'copy', '{}', '+']);
}

/** Writes the machine's id, names, resolver and SSH keys below `root`. */
export async function writeIdentity(
  state: LabState,
  record: MachineRecord,
  root: string,
  publicKey: string,
): Promise<void> {
  const { name, address, address6 } = record;
  const gateway = gatewayOf(state.subnet);
  const write = (path: string, text: string, mode = 0o644): void => {
    rmSync(join(root, path), { force: true });
    writeFileSync(join(root, path), text, { mode });
  };
  write('etc/machine-id', `${randomUUID().replaceAll('-', '')}\n`);
  write('etc/hostname', `${name}\n`);
  const hosts = [
    '127.0.0.1 localhost',
    '::1 localhost ip6-localhost ip6-loopback',
    `${address} ${name}`,
    ...(address6 === undefined ? [] : [`${address6} ${name}`]),
  ];
  write('etc/hosts', `${hosts.join('\n')}\n`);
  // No resolver listens at the gateway, so look-ups fail at once. A loopback address would make CoreDNS see a loop, and this computer's own resolver would make
  // tests depend on it.
  write('etc/resolv.conf', `nameserver ${gateway}\n${state.ipv6 ? `nameserver ${ipv6Twin(gateway)}\n` : ''}`);
  mkdirSync(join(root, 'root/.ssh'), { recursive: true, mode: 0o700 });
  write('root/.ssh/authorized_keys', `${publicKey.trim()}\n`, 0o600);
  if (record.disk !== undefined) {
    mkdirSync(join(root, 'etc/keelson-lab'), { recursive: true });
    write('etc/keelson-lab/own-disk', '');
  }
  await makeHostKeys(root, name);
}
