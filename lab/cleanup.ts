import { existsSync, readdirSync, rmdirSync, rmSync, statSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { type CgroupTrees, cgroupTrees, endProcesses, groupDirectories, processesIn, removeGroups } from './cgroups.ts';
import { run } from './command.ts';
import { LabError } from './errors.ts';
import { type FileLock, tryLockFile } from './locks.ts';
import { detachLoopsBelow, loopDevicesBelow, mountsBelow, unmountBelow } from './mounts.ts';
import { networkTraces, removeNetwork } from './network.ts';
import { foreignFolder, refuseForeign } from './ownership.ts';
import { kernelNames, labPaths } from './paths.ts';
import { isAlive } from './process-identity.ts';
import { labNames, readState } from './state.ts';

/**
 * Removes every trace of a lab, in whatever state the lab is. It finds the traces by the lab's name in the kernel's own lists, so it also works for a lab that
 * a killed process never wrote down. The caller holds the lab's lock.
 */
export async function removeTraces(lab: string): Promise<void> {
  refuseForeign(lab);
  const trees = cgroupTrees();
  const { directory } = labPaths(lab);
  const deadline = Date.now() + 30_000;
  for (;;) {
    const failed = await removeOnce(trees, lab, directory).catch((error: unknown) => error);
    // Tries again when traces are left: a command of the killed process may still have been running.
    const left = await tracesOf(lab);
    if (left.length === 0) return;
    if (Date.now() > deadline) {
      if (failed !== undefined) throw failed;
      throw new LabError(
        'lab-not-removed',
        `Of lab "${lab}" these are left: ${left.join(', ')}.`,
        'Try "lab down" again.',
      );
    }
    await sleep(200);
  }
}

async function removeOnce(trees: CgroupTrees, lab: string, directory: string): Promise<void> {
  await endProcesses(trees, lab);
  await removeNetwork(lab);
  removeContainerLocks(directory);
  await unmountBelow(directory);
  await detachLoopsBelow(directory);
  await removeGroups(trees, lab);
  await removeContainerFolders(lab);
  // Deletes no file while a mount is left: that would empty the mounted file system.
  if (existsSync(directory) && mountsBelow(directory).length === 0) {
    await run(['rm', '-rf', '--one-file-system', '--', directory]);
  }
}

/** Removes one machine that was never finished: its processes, mounts and files. */
export async function discardMachine(lab: string, machine: string): Promise<void> {
  const { directory } = labPaths(lab).machine(machine);
  if (!existsSync(directory)) return;
  await endProcesses(cgroupTrees(), lab, machine);
  removeContainerLocks(directory);
  await unmountBelow(directory);
  await detachLoopsBelow(directory);
  await run(['rm', '-rf', '--one-file-system', '--', directory]);
}

/** Returns what is left of a lab, in words. */
async function tracesOf(lab: string): Promise<string[]> {
  const trees = cgroupTrees();
  const { directory } = labPaths(lab);
  return [
    ...processesIn(trees, lab).map((pid) => `process ${pid}`),
    ...(await networkTraces(lab)),
    ...mountsBelow(directory).map((target) => `mount ${target}`),
    ...loopDevicesBelow(directory).map(({ device }) => `loop device ${device}`),
    ...groupDirectories(trees, lab).filter((group) => existsSync(group)),
    ...(existsSync(directory) ? [directory] : []),
  ];
}

/** Removes the lock files that a killed systemd-nspawn leaves. Their names hold device and inode of the machine's root directory. */
function removeContainerLocks(directory: string): void {
  for (const target of mountsBelow(directory).filter((mount) => mount.endsWith('/root'))) {
    const { dev, ino } = statSync(target);
    rmSync(`/run/systemd/nspawn/locks/inode-${dev}:${ino}`, { force: true });
  }
}

/** Removes the directories that a killed systemd-nspawn leaves. Those in `unix-export` are mount points. */
async function removeContainerFolders(lab: string): Promise<void> {
  const { namespacePrefix } = kernelNames(lab);
  for (const parent of ['/run/systemd/nspawn/propagate', '/run/systemd/nspawn/unix-export']) {
    for (const name of existsSync(parent) ? readdirSync(parent) : []) {
      if (!name.startsWith(namespacePrefix)) continue;
      await unmountBelow(`${parent}/${name}`);
      try {
        rmdirSync(`${parent}/${name}`);
      } catch {
        // in use
      }
    }
  }
}

/** Removes labs whose owner has ended without removing them. It leaves out a lab that another process has locked. */
export async function sweepAbandoned(except: string | undefined, progress: (line: string) => void): Promise<void> {
  for (const lab of labNames()) {
    if (lab === except || !isAbandoned(lab) || foreignFolder(lab) !== undefined) continue;
    const lock = await lockSoon(lab);
    if (lock === undefined) continue;
    try {
      if (!isAbandoned(lab)) continue;
      progress(`removing lab "${lab}", which a run that was killed left behind`);
      await removeTraces(lab);
    } finally {
      await lock.release();
    }
  }
}

/**
 * Locks an abandoned lab, and tries for two seconds: the child process that holds the lock of a killed process needs a moment to notice the end. Returns
 * undefined when the lab stays locked or disappears.
 */
async function lockSoon(lab: string): Promise<FileLock | undefined> {
  for (let tries = 20; tries >= 0 && isAbandoned(lab); tries--) {
    const lock = await tryLockFile(labPaths(lab).lockFile);
    if (lock !== undefined) return lock;
    await sleep(100);
  }
  return undefined;
}

function isAbandoned(lab: string): boolean {
  const state = readState(lab);
  if (state === undefined) return existsSync(labPaths(lab).directory); // a directory without a state: its removal was interrupted
  return state.owner !== undefined && !isAlive(state.owner);
}
