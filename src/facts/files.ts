import { createHash } from 'node:crypto';
import { etcdClientKeyOf, installerPaths, rootDirectories, SET_ASIDE } from '../desired/installers.ts';
import { managedPaths, ownFolders } from '../desired/managed.ts';
import { paths } from '../desired/paths.ts';
import { plainPaths } from '../desired/release.ts';
import { SURVIVOR_COPY } from '../desired/survivor.ts';
import type { Desired } from '../desired/types.ts';
import type { FileFact } from '../model/file.ts';
import { parseHostRecord } from '../model/host-record.ts';
import type { HostId } from '../model/ids.ts';
import { memoize } from '../model/memoize.ts';
import type { Answer } from '../ports/answer.ts';
import { missingMounts } from '../ports/commands/etcd/etcd.ts';
import { BEFORE_RESTORE, INSTEAD_OF, RESTORED } from '../ports/commands/etcd/restore.ts';
import {
  inspectArtefacts,
  inspectFiles,
  listDirectories,
  publicKeys,
  readFiles,
  readTexts,
} from '../ports/commands/files/files.ts';
import { diskSpace } from '../ports/commands/preflight/preflight.ts';
import { isDamagedKubeletFile } from './kubelet-files.ts';
import { mountsIn } from './mounts.ts';
import { disksIn } from './preflight/disks.ts';
import type { DiskFact } from './preflight/types.ts';
import { defineProbe, lines, only, UnreadableFact } from './probe.ts';
import type { DataDirectoryFact, DirectoryEntry, FilesFact, RecordFact } from './types.ts';

export const filesProbe = defineProbe<FilesFact>({
  commands: (desired, on) => {
    const { text: managed, plain, keys, folders } = managedPaths(desired, on);
    const isAdopted = desired.cluster.adoptedAt !== undefined;
    const { ssl, converting, copiedPrograms, packagedDropIn, extraFlags, rpmExtraFlags } = installerPaths;
    const ofInstallers = isAdopted ? [ssl, converting, copiedPrograms, etcdClientKeyOf(on), ...rootDirectories] : [];
    const ofOwners = [
      installerPaths.keptDropIn,
      packagedDropIn,
      extraFlags,
      rpmExtraFlags,
      `${paths.kubeadmDropIn}${SET_ASIDE}`,
    ];
    const text = isAdopted ? [...managed, ...ofOwners] : managed;
    // With Kubespray, /etc/kubernetes/pki is a symbolic link. `find` follows the link only if the path ends with a slash.
    const own = ownFolders.map((path) => (isAdopted && path === paths.pkiDirectory ? `${path}/` : path));
    // A patch that cluster.yaml no longer has is read too, because it tells which settings to take back.
    const patches = folders.includes(paths.patchDirectory) ? [`${paths.patchDirectory}/`] : [];
    return [
      inspectFiles([...text, ...plain, ...keys, ...folders, ...ofInstallers]),
      readFiles(text),
      listDirectories(desired.files.released === true ? [...own, plainPaths.patchDirectory] : own),
      publicKeys(keys),
      ...(plain.length === 0 ? [] : [readTexts([...plain, ...patches])]),
    ];
  },
  parse: ([stat, text, list, keys, plain]) => {
    if (stat === undefined || text === undefined || list === undefined || keys === undefined)
      throw new UnreadableFact('a command that reads files on the machine returned no result');
    // A damaged file of the kubelet has no text, like an empty one, so that nothing is concluded from it.
    const whole = [...parsePlain(plain?.stdout ?? '')].filter(([path, one]) => !isDamagedKubeletFile(path, one));
    return {
      at: parseInspected(stat.stdout),
      text: new Map([...whole, ...parseTexts(text.stdout)]),
      ...listed(parseEntries(list.stdout)),
      publicKeys: new Map(lines(keys.stdout).map((line) => digested(pair(line)))),
    };
  },
});

/** Separates the extra files of control plane components from the other entries, so that a component's `ca.crt` is not mistaken for the cluster's CA. */
function listed(all: readonly DirectoryEntry[]): Pick<FilesFact, 'entries' | 'fileSets'> {
  const prefix = `${paths.componentFiles}/`;
  const fileSets = all
    .map(({ path }) => path)
    .filter((path) => path.startsWith(prefix) && !path.includes('/', prefix.length));
  return {
    entries: all.filter(({ path }) => !path.startsWith(prefix)),
    ...(fileSets.length === 0 ? {} : { fileSets }),
  };
}

export const recordProbe = defineProbe<RecordFact>({
  commands: () => [readFiles([paths.record])],
  parse: (results) => recordIn(only(results)),
});

export function recordIn(answer: Answer): RecordFact {
  const text = parseTexts(answer.stdout).get(paths.record);
  if (text === undefined) return { is: 'absent' };
  const record = parseHostRecord(text);
  return record === null
    ? { is: 'unreadable', why: 'it is not a host record that this version of keelson can read' }
    : { is: 'record', record };
}

export const artefactsProbe = defineProbe<ReadonlyMap<string, string>>({
  commands: (desired) => [
    inspectArtefacts(
      paths.artefactStamps,
      desired.software.source === 'bundle'
        ? desired.software.bundle.manifest.files.map((f) => f.install)
        : ['/nonexistent'],
    ),
  ],
  parse: (results, { podNetwork }) => {
    // A file from the bundle normally counts as installed only if it is unchanged. But pod networks other than keelson's flannel overwrite the CNI plug-ins at
    // each start. With such a network, a plug-in only has to exist.
    const others = podNetwork.plugin !== undefined ? null : `${paths.cniPlugins}/`;
    const now = new Map<string, string>();
    const stamped: [path: string, sha256: string, numbers: string][] = [];
    for (const line of lines(only(results).stdout)) {
      const [kind, path = '', ...rest] = line.split('|');
      if (kind === 'now') now.set(path, rest.join('|'));
      if (kind === 'stamp') stamped.push([path, rest[0] ?? '', rest.slice(1).join('|')]);
    }
    return new Map(
      stamped
        .filter(([path, , numbers]) =>
          others !== null && path.startsWith(others) ? now.has(path) : now.get(path) === numbers,
        )
        .map(([path, sha256]) => [path, sha256]),
    );
  },
});

/** etcd preallocates this size for each file of its write-ahead log, and exits when the disk has less free space. */
const LOG_FILE_BYTES = 64 * 2 ** 20;

function fullDisk(disk: DiskFact | undefined): { full?: DiskFact } {
  return disk === undefined || (disk.writable && disk.availableBytes >= LOG_FILE_BYTES) ? {} : { full: disk };
}

const KUBELET_DIRECTORY = '/var/lib/kubelet';

function hasMember({ members, leaving }: Desired, on: HostId): boolean {
  return members.some(({ host }) => host === on) || leaving.some(({ host, member }) => host === on && member !== null);
}

/** Determines the state of etcd's data directory. etcd stores only `member` and `.etcd*` there; `lost+found` belongs to the file system. */
export const etcdDataProbe = defineProbe<DataDirectoryFact>({
  commands: (desired, on) => [
    inspectFiles([desired.config.spec.etcd.dataDir]),
    // `member` comes first, because the output is limited in length, and must contain the write-ahead log even if the directory has many other files.
    listDirectories([
      `${desired.config.spec.etcd.dataDir}/member`,
      desired.config.spec.etcd.dataDir,
      paths.restoreDirectory,
    ]),
    diskSpace([desired.config.spec.etcd.dataDir]),
    missingMounts(hasMember(desired, on) ? desired.config.spec.etcd.dataDir : KUBELET_DIRECTORY),
  ],
  parse: ([stat, list, disk, mounts], desired) => {
    if (stat === undefined || list === undefined)
      throw new UnreadableFact('a command that reads files on the machine returned no result');
    const directory = desired.config.spec.etcd.dataDir;
    const fact = parseInspected(stat.stdout).get(directory);
    const room = fullDisk(disksIn(disk?.stdout ?? '').get(directory));
    const listed = parseEntries(list.stdout).map(({ path }) => path);
    const copied = listed.filter((path) => path.startsWith(`${paths.restoreDirectory}/`));
    const unmounted = mountsIn(mounts?.stdout ?? '');
    const missing = unmounted.length === 0 ? {} : { unmounted };
    const outside = { ...room, ...missing, ...(copied.length === 0 ? {} : { copied }) };
    if (fact === undefined || fact.is === 'absent') return { is: 'absent', ...outside };
    if (fact.is !== 'directory') return { is: 'foreign', entries: [directory], ...missing };
    const names = listed
      .filter((path) => !copied.includes(path))
      .map((path) => path.slice(directory.length + 1))
      .filter((name) => name !== 'lost+found');
    const top = names.filter((name) => !name.includes('/'));
    const strange = top.filter((name) => name !== 'member' && !name.startsWith('.etcd'));
    const after = (beginning: string): string[] =>
      names.flatMap((name) => (name.startsWith(beginning) ? [name.slice(beginning.length)] : []));
    const [kept, restored] = [after(BEFORE_RESTORE), after(RESTORED)].map((all) => all.filter((n) => !n.includes('/')));
    const [insteadOf] = after(`member/${INSTEAD_OF}`);
    const state = {
      mode: fact.mode,
      owner: `${fact.owner}:${fact.group}`,
      ...(kept === undefined || kept.length === 0 ? {} : { kept }),
      ...(restored === undefined || restored.length === 0 ? {} : { restored }),
      ...(insteadOf === undefined ? {} : { insteadOf }),
      ...(top.includes(SURVIVOR_COPY) ? { survivor: true as const } : {}),
      ...outside,
    };
    if (names.includes('member/wal'))
      return { is: 'data', ...state, ...(strange.length === 0 ? {} : { besides: strange }) };
    if (strange.length > 0) return { is: 'foreign', entries: strange, ...missing };
    return top.includes('member') ? { is: 'remains', ...state } : { is: 'empty', ...state };
  },
});

/** Returns the entries of etcd's data directory that do not belong to etcd. */
export function notEtcds(data: DataDirectoryFact): readonly string[] {
  if (data.is === 'data') return data.besides ?? [];
  return data.is === 'foreign' ? data.entries : [];
}

const TYPES: Readonly<Record<string, 'file' | 'directory' | 'symlink'>> = {
  'regular file': 'file',
  'regular empty file': 'file',
  directory: 'directory',
  'symbolic link': 'symlink',
  f: 'file',
  d: 'directory',
  l: 'symlink',
};

export function parseInspected(output: string): Map<string, FileFact> {
  const found = new Map<string, FileFact>();
  for (const line of lines(output)) {
    const sum = line[64] === ' ' ? /^([0-9a-f]{64}) [ *](.+)$/.exec(line) : null;
    if (sum !== null) {
      const fact = found.get(sum[2] ?? '');
      if (fact !== undefined && fact.is === 'file') found.set(sum[2] ?? '', { ...fact, sha256: sum[1] ?? '' });
      continue;
    }
    const [type = '', mode = '', owner = '', group = '', size, inode, mtime, ...path] = line.split('|');
    found.set(path.join('|'), {
      is: TYPES[type] ?? 'other',
      mode,
      owner,
      group,
      size: Number(size),
      inode: Number(inode),
      mtime: Number(mtime),
    });
  }
  return found;
}

export function parseTexts(output: string): Map<string, string> {
  const found = new Map<string, string>();
  for (const line of lines(output)) {
    const [path, base64] = pair(line);
    found.set(path, decoded(base64));
  }
  return found;
}

/** Parses the answer to `readTexts`. */
export function parsePlain(output: string): Map<string, string> {
  const found = new Map<string, string>();
  let path = '';
  for (const line of output.split('\n')) {
    if (line.startsWith('file|')) {
      path = line.slice('file|'.length);
      found.set(path, '');
    } else if (line.startsWith('text|')) found.set(path, `${found.get(path)}${line.slice('text|'.length)}\n`);
  }
  return found;
}

const decoded = memoize((base64) => {
  const bytes = atob(base64);
  const out = new Uint8Array(bytes.length);
  for (let n = 0; n < bytes.length; n += 1) out[n] = bytes.charCodeAt(n);
  return new TextDecoder().decode(out);
}, 200);

function parseEntries(output: string): DirectoryEntry[] {
  return lines(output).map((line) => {
    const [type = '', mode = '', owner = '', ...path] = line.split('|');
    return { type: TYPES[type] ?? 'other', mode, owner, path: path.join('|') };
  });
}

function digested([path, base64]: readonly [string, string]): [string, string] {
  return [path, createHash('sha256').update(base64, 'base64').digest('hex')];
}

function pair(line: string): [string, string] {
  const at = line.lastIndexOf('|');
  return [line.slice(0, at), line.slice(at + 1)];
}
