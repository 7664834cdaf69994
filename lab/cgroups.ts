import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

/**
 * The cgroup trees of this computer. Every process of a lab lives in the lab's cgroups, and the lab finds and ends it by them alone, never by a name. Version 1
 * has one tree for each controller, version 2 a single one.
 */
export interface CgroupTrees {
  readonly version: 1 | 2;
  /** The mount points. */
  readonly trees: readonly string[];
  /** The tree by which processes are found, frozen and ended. */
  readonly main: string;
  /** The tree that limits block devices. */
  readonly blockIo: string | undefined;
}

const top = 'keelson';
const version2Controllers = ['cpuset', 'cpu', 'io', 'memory', 'pids'];

/** Reads the text of /proc/mounts. Returns undefined where the computer has no usable cgroups. */
export function parseCgroupMounts(mounts: string): CgroupTrees | undefined {
  const entries = mounts
    .split('\n')
    .map((line) => line.split(' '))
    .filter(([, target, type]) => target?.startsWith('/sys/fs/cgroup') && (type === 'cgroup' || type === 'cgroup2'));
  const unified = entries.find(([, target, type]) => type === 'cgroup2' && target === '/sys/fs/cgroup');
  if (unified !== undefined) {
    return { version: 2, trees: ['/sys/fs/cgroup'], main: '/sys/fs/cgroup', blockIo: '/sys/fs/cgroup' };
  }
  const withOption = (option: string): string | undefined =>
    entries.find(([, , type, options]) => type === 'cgroup' && options?.split(',').includes(option))?.[1];
  const freezer = withOption('freezer');
  if (freezer === undefined || withOption('name=systemd') === undefined) return undefined;
  const trees = entries.map(([, target]) => target ?? '');
  // The freezer comes first, because clean-ups look for processes there: they also find a process that has not joined the other trees yet.
  return {
    version: 1,
    trees: [freezer, ...trees.filter((tree) => tree !== freezer)],
    main: freezer,
    blockIo: withOption('blkio'),
  };
}

export function cgroupTrees(): CgroupTrees {
  const trees = parseCgroupMounts(readFileSync('/proc/mounts', 'utf8'));
  if (trees === undefined) throw new Error('this computer has no usable cgroups');
  return trees;
}

export type GroupMember = 'supervisor' | 'machine' | 'visitor';

/**
 * Returns the directories of a lab's group that a process joins. In version 2 processes live only in leaves, so the three kinds of processes of a machine have
 * one leaf each. In version 1 they share the group, because there a limit on a block device does not reach from a group to its children. A visitor (a command
 * that a test runs in the machine) stays out of the freezer, so that a test can look into a frozen machine.
 */
export function groupsToJoin(trees: CgroupTrees, lab: string, group: string, member: GroupMember): string[] {
  const { version } = trees;
  if (version === 2) return [join(trees.main, top, lab, group, member)];
  const joined = member === 'visitor' ? trees.trees.filter((tree) => tree !== trees.main) : trees.trees;
  return joined.map((tree) => join(tree, top, lab, group));
}

const joinScript = 'while [ "$1" != -- ]; do echo $$ >"$1/cgroup.procs"; shift; done; shift; exec "$@"';

/** Returns the beginning of a command. The command joins these groups, and then becomes the command that follows. */
export function joining(groups: readonly string[]): [string, ...string[]] {
  return ['sh', '-c', joinScript, 'join', ...groups, '--'];
}

export function groupDirectories(trees: CgroupTrees, lab: string, group?: string): string[] {
  return trees.trees.map((tree) => (group === undefined ? join(tree, top, lab) : join(tree, top, lab, group)));
}

export function makeGroups(trees: CgroupTrees, lab: string, group: string): void {
  if (trees.version === 2) {
    makeVersion2(trees.main, lab, group);
    return;
  }
  for (const tree of trees.trees) {
    for (const directory of [join(tree, top), join(tree, top, lab), join(tree, top, lab, group)])
      makeVersion1(directory);
  }
}

/**
 * The share of the CPUs that all machines have together, as many times that of one session of this computer. With the default, ten machines would get as
 * little as a single compiler beside them, and their etcd would lose its leader.
 */
const SHARE = 4;

function makeVersion1(directory: string): void {
  mkdirSync(directory, { recursive: true });
  const shares = join(directory, 'cpu.shares');
  if (directory.endsWith(`/${top}`) && existsSync(shares)) writeFileSync(shares, String(SHARE * 1024));
  if (!existsSync(join(directory, 'cpuset.cpus'))) return;
  // A new cpuset has no CPUs, and nothing can join it.
  for (const file of ['cpuset.cpus', 'cpuset.mems']) {
    writeFileSync(join(directory, file), readFileSync(join(dirname(directory), file), 'utf8'));
  }
  writeFileSync(join(directory, 'cgroup.clone_children'), '1');
}

function makeVersion2(tree: string, lab: string, group: string): void {
  const available = readFileSync(join(tree, 'cgroup.controllers'), 'utf8').trim().split(' ');
  const wanted = version2Controllers.filter((controller) => available.includes(controller));
  const enable = wanted.map((controller) => `+${controller}`).join(' ');
  const directories = [tree, join(tree, top), join(tree, top, lab), join(tree, top, lab, group)];
  for (const directory of directories) {
    mkdirSync(directory, { recursive: true });
    writeFileSync(join(directory, 'cgroup.subtree_control'), enable);
  }
  const weight = join(tree, top, 'cpu.weight');
  if (existsSync(weight)) writeFileSync(weight, String(SHARE * 100));
  for (const leaf of ['supervisor', 'machine', 'visitor'])
    mkdirSync(join(tree, top, lab, group, leaf), { recursive: true });
}

/** Returns all processes of a lab, or of one of its groups. */
export function processesIn(trees: CgroupTrees, lab: string, group?: string): number[] {
  const root = group === undefined ? join(trees.main, top, lab) : join(trees.main, top, lab, group);
  return subgroups(root).flatMap((directory) => readProcesses(directory));
}

/** Returns the machine's first process. It has number 1 in the machine and is one level below this computer; pods are deeper. */
export function firstProcess(trees: CgroupTrees, lab: string, machine: string): number | undefined {
  return processesIn(trees, lab, machine).find((pid) => {
    try {
      const line = readFileSync(`/proc/${pid}/status`, 'utf8').match(/^NSpid:\s+(.*)$/m)?.[1] ?? '';
      const numbers = line.trim().split(/\s+/);
      return numbers.length === 2 && numbers[1] === '1';
    } catch {
      return false; // ended meanwhile
    }
  });
}

/** Returns the group that freezes a machine, but not its visitors. */
function freezerOf(trees: CgroupTrees, lab: string, machine: string): string {
  return join(trees.main, top, lab, machine, trees.version === 2 ? 'machine' : '');
}

export function setFrozen(trees: CgroupTrees, lab: string, machine: string, frozen: boolean): void {
  const root = freezerOf(trees, lab, machine);
  if (trees.version === 2) writeFileSync(join(root, 'cgroup.freeze'), frozen ? '1' : '0');
  else writeFileSync(join(root, 'freezer.state'), frozen ? 'FROZEN' : 'THAWED');
}

export function isFrozen(trees: CgroupTrees, lab: string, machine: string): boolean {
  const root = freezerOf(trees, lab, machine);
  try {
    if (trees.version === 2) return readFileSync(join(root, 'cgroup.events'), 'utf8').includes('frozen 1');
    return readFileSync(join(root, 'freezer.state'), 'utf8').trim() === 'FROZEN';
  } catch {
    return false;
  }
}

/** Limits how many writes a second a machine may send to a block device. 0 removes the limit. */
export function limitWriteOperations(
  trees: CgroupTrees,
  lab: string,
  machine: string,
  device: string,
  perSecond: number,
): void {
  if (trees.blockIo === undefined) throw new Error('this computer cannot limit block devices (no blkio controller)');
  const root = join(trees.blockIo, top, lab, machine);
  if (trees.version === 2)
    writeFileSync(join(root, 'io.max'), `${device} wiops=${perSecond === 0 ? 'max' : perSecond}`);
  else writeFileSync(join(root, 'blkio.throttle.write_iops_device'), `${device} ${perSecond}`);
}

/** Ends all processes of the lab, or of one group, by SIGKILL and waits until none is left. */
export async function endProcesses(trees: CgroupTrees, lab: string, group?: string): Promise<void> {
  const deadline = Date.now() + 20_000;
  for (;;) {
    thawAll(trees, lab, group);
    const pids = processesIn(trees, lab, group);
    if (pids.length === 0) return;
    if (Date.now() > deadline) throw new Error(`processes ${pids.join(', ')} of lab "${lab}" do not end`);
    for (const pid of pids) killQuietly(pid);
    await sleep(20);
  }
}

/** Waits until a group has no process left. Returns false when the time is over before that. */
export async function waitUntilEmpty(
  trees: CgroupTrees,
  lab: string,
  group: string,
  timeoutMs: number,
): Promise<boolean> {
  const deadline = Date.now() + timeoutMs;
  while (processesIn(trees, lab, group).length > 0) {
    if (Date.now() > deadline) return false;
    await sleep(20);
  }
  return true;
}

/** Removes the lab's groups, or one of them. The kernel may hold a group for a moment after its last process. */
export async function removeGroups(trees: CgroupTrees, lab: string, group?: string): Promise<void> {
  for (const directory of groupDirectories(trees, lab, group)) await removeTree(directory);
  if (group !== undefined) return;
  for (const tree of trees.trees) {
    try {
      rmdirSync(join(tree, top)); // only the last lab's removal succeeds
    } catch {
      // another lab exists, or the directory never did
    }
  }
}

async function removeTree(root: string): Promise<void> {
  const deadline = Date.now() + 5_000;
  while (existsSync(root)) {
    for (const directory of subgroups(root).reverse()) {
      try {
        rmdirSync(directory);
      } catch (error) {
        if (Date.now() > deadline) throw error;
      }
    }
    if (existsSync(root)) await sleep(20);
  }
}

/**
 * Thaws a lab, or one group, with all groups inside. A frozen process takes no signal, and a machine may lose power while runc has frozen one of its containers
 * for a moment.
 */
export function thawAll(trees: CgroupTrees, lab: string, group?: string): void {
  const root = group === undefined ? join(trees.main, top, lab) : join(trees.main, top, lab, group);
  for (const directory of subgroups(root)) thaw(trees, directory);
}

function thaw(trees: CgroupTrees, directory: string): void {
  const [file, frozen, thawed] =
    trees.version === 2 ? ['cgroup.freeze', '1', '0'] : ['freezer.state', 'FROZEN', 'THAWED'];
  try {
    const state = readFileSync(join(directory, file), 'utf8').trim();
    if (state === frozen || state === 'FREEZING') writeFileSync(join(directory, file), thawed);
  } catch {
    // The first group has no such file, and others may be gone.
  }
}

/** Returns a group and all groups below it, parents first. */
function subgroups(root: string): string[] {
  return existsSync(root) ? [root, ...childGroups(root).flatMap((name) => subgroups(join(root, name)))] : [];
}

function childGroups(directory: string): string[] {
  try {
    const entries = readdirSync(directory, { withFileTypes: true });
    return entries.filter((entry) => entry.isDirectory()).map((entry) => entry.name);
  } catch {
    return [];
  }
}

function readProcesses(directory: string): number[] {
  try {
    return readFileSync(join(directory, 'cgroup.procs'), 'utf8').split('\n').filter(Boolean).map(Number);
  } catch {
    return [];
  }
}

function killQuietly(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch {
    // ended meanwhile
  }
}
