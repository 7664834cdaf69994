import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { arch } from 'node:os';
import { dirname, join } from 'node:path';
import { ensureFileSystem, packages as ofEveryMachine } from '../base-image.ts';
import { shortDigest } from '../bundle/program-cache.ts';
import { run } from '../command.ts';
import { LabError } from '../errors.ts';
import type { MachineSpec } from '../options.ts';
import { cacheDirectory } from '../paths.ts';
import { installPackages, isProgram } from '../prerequisites.ts';
import { QEMU } from './qemu.ts';
import { ensureUserModeKernel } from './user-mode-kernel.ts';

// The file system of machines with their own kernel is that of a rented server: Debian 13 with its cloud kernel, udev,
// AppArmor, systemd-networkd and systemd-resolved.

const ofEveryServer = [
  ...ofEveryMachine,
  'linux-image-cloud-amd64',
  'initramfs-tools',
  'zstd',
  'udev',
  'libpam-systemd',
  'systemd-resolved',
  'apparmor',
];

const files = {
  'etc/fstab': 'LABEL=root / ext4 errors=remount-ro 0 1\n',
  // The machine must not ask public resolvers.
  'etc/systemd/resolved.conf.d/lab.conf': '[Resolve]\nFallbackDNS=\n',
};

/** The AppArmor profiles that concern a node. The others are for desktop programs, and take a minute to compile in emulation. */
const profiles = ['busybox', 'crun', 'runc', 'unix-chkpwd', 'unprivileged_userns'];

/** Returns the directory of the file system, which may not be built yet. */
export function serverDirectory(further: readonly string[] = []): string {
  const packages = [...ofEveryServer, ...further];
  return join(cacheDirectory(), 'base', `server-${shortDigest({ revision: 1, packages, files, profiles })}`);
}

/** Installs qemu or builds User-mode Linux, and builds the file system, where they are missing. Refuses a machine that cannot have its own kernel. */
export async function ensureServer(machine: MachineSpec, progress: (line: string) => void): Promise<void> {
  const obstacle = obstacleFor(machine);
  if (obstacle !== undefined) {
    const message = `${machine.name} cannot have its own kernel: ${obstacle}.`;
    throw new LabError('lab-no-own-kernel', message, 'Make it a container: leave out --kernel own.');
  }
  if (machine.userMode) await ensureUserModeKernel(progress);
  else if (!isProgram(QEMU)) await installPackages(['qemu-system-x86'], progress);
  const [directory, packages] = [serverDirectory(machine.packages), [...ofEveryServer, ...(machine.packages ?? [])]];
  await ensureFileSystem({ directory, release: 13, packages, adapt }, progress);
}

function obstacleFor({ debian, disk }: MachineSpec): string | undefined {
  if (arch() !== 'x64') return 'the lab has such machines only on amd64';
  if (debian !== undefined && debian !== 13) return 'such machines run Debian 13';
  return disk === undefined ? undefined : 'such machines have no second disk';
}

async function adapt(root: string): Promise<void> {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text, { mode: 0o644 });
  }
  await run(['chroot', root, 'systemctl', '--quiet', 'enable', 'systemd-networkd', 'systemd-resolved']);
  // A user's service manager would add half a minute to a login in emulation.
  await run(['chroot', root, 'systemctl', '--quiet', 'mask', 'user@.service']);
  for (const entry of readdirSync(join(root, 'etc/apparmor.d'), { withFileTypes: true })) {
    if (entry.isFile() && !profiles.includes(entry.name)) rmSync(join(entry.parentPath, entry.name));
  }
  // Each boot would otherwise update the caches of a new system, which is slow in emulation.
  await run(['chroot', root, '/usr/lib/systemd/systemd-update-done']);
}
