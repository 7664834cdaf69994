import { expect } from 'vitest';
import type { Machine } from '../../lab/index.ts';

export interface TreeEntry {
  readonly type: string;
  /** Octal digits. */
  readonly mode: string;
  readonly owner: string;
  readonly inode: string;
  /** Seconds since 1970, with all digits. */
  readonly modified: string;
  /** The inode's change time, which no program can set. It shows every write, even one of the same content. */
  readonly changed: string;
  readonly link: string;
  readonly sha256: string;
}

export type Tree = ReadonlyMap<string, TreeEntry>;

// The first pass reads attributes, the second one contents. Programs are compared by inode and times alone, because there are 400 MB of them.
const treeScript = `
folders=$1; hashed=$2
find $folders -printf '%y|%m|%u:%g|%i|%T@|%C@|%l|%p\\n' 2>/dev/null
find $hashed -type f -exec sha256sum -- {} + 2>/dev/null
true`;

/** Returns everything below the directories, with hashes of the contents below `hashed`. */
export async function treeOf(
  machine: Machine,
  folders: readonly string[] = ['/etc', '/usr', '/opt'],
  hashed: readonly string[] = ['/etc', '/opt'],
): Promise<Tree> {
  const { stdout } = await machine.exec(['sh', '-c', treeScript, 'tree', folders.join(' '), hashed.join(' ')]);
  const tree = new Map<string, TreeEntry>();
  for (const line of stdout.split('\n')) {
    const sum = /^([0-9a-f]{64}) {2}(.+)$/.exec(line);
    if (sum !== null) {
      const entry = tree.get(sum[2] ?? '');
      if (entry !== undefined) tree.set(sum[2] ?? '', { ...entry, sha256: sum[1] ?? '' });
      continue;
    }
    const [type = '', mode = '', owner = '', inode = '', modified = '', changed = '', link = '', ...path] =
      line.split('|');
    if (path.length > 0) tree.set(path.join('|'), { type, mode, owner, inode, modified, changed, link, sha256: '' });
  }
  if (tree.size < 3) throw new Error(`${machine.name}: nothing was found below ${folders.join(', ')}`);
  return tree;
}

/** Returns one line for each path that differs in anything. */
export function treeDifferences(before: Tree, after: Tree): string[] {
  const differences: string[] = [];
  for (const path of new Set([...before.keys(), ...after.keys()])) {
    const [old, now] = [before.get(path), after.get(path)];
    if (old === undefined) differences.push(`${path}: appeared`);
    else if (now === undefined) differences.push(`${path}: disappeared`);
    else {
      const what = (Object.keys(old) as (keyof TreeEntry)[]).filter((key) => old[key] !== now[key]);
      if (what.length > 0) differences.push(`${path}: ${what.join(', ')}`);
    }
  }
  return differences.sort();
}

export interface ServiceProcess {
  readonly pid: number;
  /** The start time in clock ticks since boot. It tells two processes with the same pid apart. */
  readonly start: number;
}

export type ServiceProcesses = Readonly<Record<'kubelet' | 'containerd' | 'etcd', readonly ServiceProcess[]>>;

/** Returns the processes that must live on when nothing changes. */
export async function processesOf(machine: Machine): Promise<ServiceProcesses> {
  const { stdout } = await machine.exec(['sh', '-c', 'cat /proc/[0-9]*/stat 2>/dev/null; true']);
  const all = stdout.split('\n').map((line) => {
    const [, pid = '', name = '', rest = ''] = /^(\d+) \((.*)\) (.*)$/.exec(line) ?? [];
    // Parent and start time are fields 4 and 22 of proc(5); `rest` begins with field 3.
    const [, parent = '', ...more] = rest.split(' ');
    return { pid, name, parent, start: Number(more[17]) };
  });
  // A child that has not become its own program yet has its parent's name.
  const named = (name: string): ServiceProcess[] =>
    all
      .filter((one) => one.name === name && all.find(({ pid }) => pid === one.parent)?.name !== name)
      .map(({ pid, start }) => ({ pid: Number(pid), start }));
  return { kubelet: named('kubelet'), containerd: named('containerd'), etcd: named('etcd') };
}

/** Returns interfaces, mounts, network namespaces and the firewall's rules, one line each. Tables and built-in chains without a rule are left out. */
export async function networkOf(machine: Machine): Promise<string[]> {
  const script = [
    'ip -o link | cut -d: -f2 | cut -d@ -f1 | sed "s/^ */interface /"',
    'ip -o addr | while read -r _ i _ a _; do echo "address $i $a"; done',
    'for d in /run/netns/*; do [ -e "$d" ] && echo "namespace $d"; done',
    'for t in iptables-nft iptables-legacy ip6tables-nft ip6tables-legacy; do $t-save 2>/dev/null | grep -e "^-A" -e "^:[A-Z].* - " | sed "s/ \\[.*//; s/^/$t /"; done',
    'nft list tables 2>/dev/null | grep -e kube-proxy -e flannel -e cni',
    'cut -d" " -f2,3 /proc/mounts | sed "s/^/mount /"',
  ].join('\n');
  const { stdout } = await machine.exec(['sh', '-c', `${script}\ntrue`]);
  return [...new Set(stdout.split('\n').filter((line) => line !== ''))].sort();
}

/** Asks every machine the same, and returns the answers by name. */
export async function ofAll<T>(
  machines: readonly Machine[],
  ask: (machine: Machine) => Promise<T>,
): Promise<Record<string, T>> {
  return Object.fromEntries(await Promise.all(machines.map(async (m) => [m.name, await ask(m)] as const)));
}

/** Expects that an action leaves these machines' files and programs as they are. */
export async function expectUnchanged(machines: readonly Machine[], what: () => Promise<void>): Promise<void> {
  const before = await ofAll(machines, (machine) => treeOf(machine));
  const processes = await ofAll(machines, processesOf);
  await what();
  const after = await ofAll(machines, (machine) => treeOf(machine));
  const changed = machines.map(({ name }) => [name, treeDifferences(before[name] as Tree, after[name] as Tree)]);
  expect(changed).toEqual(machines.map(({ name }) => [name, []]));
  expect(await ofAll(machines, processesOf)).toEqual(processes);
}
