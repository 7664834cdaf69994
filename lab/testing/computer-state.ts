import { readdirSync, readFileSync, statSync } from 'node:fs';
import { basename } from 'node:path';
import { allowances } from '../bridge-allowance.ts';
import { attempt } from '../command.ts';
import { kernelNames, labPaths, labsDirectory } from '../paths.ts';
import { labNames } from '../state.ts';

/**
 * The kernel settings of the whole computer that a kubelet or systemd wants to change. Forwarding is left out: container runtimes switch it on, labs do not.
 */
const settings = ['vm/overcommit_memory', 'kernel/panic', 'kernel/panic_on_oops', 'fs/nr_open'];

/** Lists everything that a lab could leave behind on this computer, a line each. Other labs and programs may come and go meanwhile. */
export async function computerState(exceptLab: string): Promise<string[]> {
  // The marks of other labs are read before and after, so that a lab that comes or goes in between is known.
  const before = marksOfOthers(exceptLab);
  const lines = [
    // Bridges, and the computer's ends of the machines' network links.
    ...(await outputLines('link', ['ip', '-o', 'link', 'show']))
      .map((line) => line.replace(/^(\S+) \d+: ([^@:]+).*$/, '$1 $2'))
      .filter((line) => /^link k[lv]-/.test(line)),
    ...(await outputLines('netns', ['ip', 'netns', 'list']))
      .map((line) => line.replace(/ \(id.*$/, ''))
      .filter((line) => line.startsWith('netns keelson.')),
    ...(await outputLines('loop', ['losetup', '--list', '--noheadings', '--output', 'NAME,BACK-FILE'])).filter((line) =>
      line.includes(labsDirectory()),
    ),
    ...(await outputLines('table', ['nft', 'list', 'tables'])).filter((line) => line.includes('keelson_')),
    ...(await allowances()).map((rule) => `allowance ${rule.trim()}`),
    ...(await outputLines('process', ['ps', '-eo', 'args'])).filter(isRunningMachine),
    ...readFileSync('/proc/self/mountinfo', 'utf8')
      .split('\n')
      .map((line) => line.split(' ')[4] ?? '')
      .filter((path) => path.startsWith(`${labsDirectory()}/`) || path.startsWith('/run/netns/keelson.'))
      .map((path) => `mount ${path}`),
    ...settings.map((name) => `setting ${name} ${readFileSync(`/proc/sys/${name}`, 'utf8').trim()}`),
    ...cgroups('/sys/fs/cgroup').map((path) => `cgroup ${path}`),
    ...['propagate', 'unix-export'].flatMap((folder) =>
      list(`/run/systemd/nspawn/${folder}`)
        .filter((name) => name.startsWith('keelson.'))
        .map((name) => `${folder} ${name}`),
    ),
    ...list('/run/systemd/nspawn/locks').map((name) => `lock ${name}`),
    ...list(labsDirectory())
      .filter((name) => !isLock(name) || name === basename(labPaths(exceptLab).lockFile))
      .map((name) => `folder ${name}`),
  ];
  const marks = [...before, ...marksOfOthers(exceptLab)];
  // The groups of the other labs are gone a moment before the directory that holds them all, which the last lab removes.
  const isShared = (line: string): boolean => marks.length > 0 && /^cgroup .*\/keelson$/.test(line);
  return lines.filter((line) => !isShared(line) && !marks.some((mark) => line.includes(mark))).sort();
}

/**
 * Returns whether a line of ps shows a running machine. A process that is ending, or has ended and waits for its parent to take note, has no arguments any
 * more.
 */
function isRunningMachine(line: string): boolean {
  return line.includes('systemd-nspawn --') && line.includes(labsDirectory());
}

/**
 * Returns whether a name is that of a lock. Locks are no traces: a lab has its lock before its directory and a little longer, and a process that looks for a
 * network holds another one.
 */
function isLock(name: string): boolean {
  return name.startsWith('.') && name.endsWith('.lock');
}

function marksOfOthers(lab: string): string[] {
  return labNames()
    .filter((name) => name !== lab)
    .flatMap(marksOf);
}

/** Returns parts of names that show which lab a trace belongs to. */
function marksOf(lab: string): string[] {
  const names = kernelNames(lab);
  const machines = list(labPaths(lab).machines);
  const veths = machines.map((machine) => names.veth(machine));
  const locks = machines.flatMap((machine) => {
    const root = statSync(labPaths(lab).machine(machine).root, { throwIfNoEntry: false });
    return root === undefined ? [] : [`inode-${root.dev}:${root.ino}`];
  });
  return [
    names.bridge,
    names.filterTable,
    names.namespacePrefix,
    `keelson/${lab}`,
    labPaths(lab).directory,
    `folder ${lab}`,
    ...veths,
    ...locks,
  ];
}

async function outputLines(kind: string, argv: [string, ...string[]]): Promise<string[]> {
  const { stdout } = await attempt(argv);
  return stdout
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => `${kind} ${line}`);
}

/** Lists the groups of labs only, because those of other programs come and go. */
function cgroups(root: string): string[] {
  const trees = list(root).flatMap((tree) => [`${root}/${tree}/keelson`]);
  return [...trees, `${root}/keelson`].flatMap(walk);
}

function walk(directory: string): string[] {
  try {
    const entries = readdirSync(directory, { withFileTypes: true }).filter((entry) => entry.isDirectory());
    // The group "keelson" is a trace when it holds no lab, but not when it holds another lab.
    const below = entries.flatMap((entry) => walk(`${directory}/${entry.name}`));
    return directory.endsWith('/keelson') && entries.length > 0 ? below : [directory, ...below];
  } catch {
    return [];
  }
}

function list(path: string): string[] {
  try {
    return readdirSync(path);
  } catch {
    return [];
  }
}
