import { AUDIT_VOLUME } from '../../config/fields/component-files.ts';
import type { Bundle } from '../../desired/bundle.ts';
import { kubeletOf } from '../../desired/kubelet.ts';
import { paths } from '../../desired/paths.ts';
import { CONFIG_DIRECTORY, folderOf, KUBELET_DIRECTORY, RUNTIME_DIRECTORY } from '../../facts/preflight/disks.ts';
import type { DiskFact } from '../../facts/preflight/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { size } from '../../model/text.ts';
import { minorOf } from '../../model/version.ts';
import { etcdQuota } from '../../state/etcd/etcd-space.ts';
import { hardThreshold } from '../../state/nodes/eviction-thresholds.ts';
import { imagesOf } from '../../state/software/bundle-images.ts';
import { intermediateMinors } from '../../state/software/upgrade.ts';
import { changeOn, isPreparedFor } from '../../state/software/workers-behind.ts';
import { joinWords, sanitizedLine } from '../text.ts';
import { ofEachHost, ofEachKubelet, type Subject } from './types.ts';

const MiB = 2 ** 20;

interface Room {
  path: string;
  /** Less free space than this is an error. */
  need: number;
  /** Less free space than this is a warning. */
  want: number;
  what: string;
}

/** Matches the new binaries that an upgrade stores on a machine, beside the installed ones. */
const WAITING = /\/(?:kubeadm|kubelet|kubectl)$/;

/** Returns the free disk space that the installation, and later the running cluster, need in each directory. */
function rooms(subject: Subject): Room[] {
  const { id, view, member, node, facts } = subject;
  const { dataDir } = view.desired.config.spec.etcd;
  const { software } = view.desired;
  const endpoint = view.facts.etcd.is === 'known' ? view.facts.etcd.value.endpoints.get(id) : undefined;
  const database = endpoint?.status.is === 'ok' ? endpoint.status.value.dbSizeBytes : 0;
  const growth = Math.max(etcdQuota(view, id) - database, 0);
  const found: Room[] = [
    // A new member needs room for etcd's five write-ahead logs of 64 MiB each, and for snapshots. A member that already has data needs less.
    ...(member === null
      ? []
      : [
          {
            path: dataDir,
            need: (facts.etcdData?.is === 'data' ? 128 : 512) * MiB,
            want: growth + 1024 * MiB,
            what: 'etcd’s data',
          },
        ]),
    { path: CONFIG_DIRECTORY, need: 10 * MiB, want: 10 * MiB, what: 'configuration' },
    { path: '/run', need: 10 * MiB, want: 10 * MiB, what: 'running commands' },
  ];
  if (software.source === 'bundle') return [...found, ...bundleRooms(subject, software.bundle, software.way ?? [])];
  // The images of a control plane take about 1 GiB when unpacked.
  const all = node?.role === 'control-plane' ? 1500 * MiB : 300 * MiB;
  const has = facts.images === undefined || (facts.images ?? []).length > 0;
  const change = changeOn(view, id);
  const need = has && (change === null || isPreparedFor(view, id, change.to)) ? 50 * MiB : all;
  return [...found, { path: RUNTIME_DIRECTORY, need, want: need, what: 'images' }];
}

/** Returns the disk space for the files that the machine still lacks. `way` holds the bundles of intermediate versions. */
function bundleRooms({ id, view, node, facts }: Subject, bundle: Bundle, way: readonly Bundle[]): Room[] {
  const change = changeOn(view, id);
  const minors = change === null ? [] : intermediateMinors(view, change);
  const bundles = [bundle, ...way.filter(({ manifest }) => minors.includes(minorOf(manifest.kubernetesVersion)))];
  const found: Room[] = [];
  // A worker skips the binaries of intermediate versions, but runs their kube-proxy and CoreDNS.
  for (const { manifest } of node?.role === 'control-plane' ? bundles : [bundle]) {
    if (change === null || isPreparedFor(view, id, manifest.kubernetesVersion)) continue;
    const bytes = sum(manifest.files.filter(({ install }) => WAITING.test(install)).map((f) => f.sizeBytes));
    found.push({ path: paths.stateDirectory, need: bytes, want: bytes, what: 'binaries that wait for the upgrade' });
  }
  const placed = facts.artefacts ?? new Map<string, string>();
  const folders = Map.groupBy(
    bundle.manifest.files.filter((f) => placed.get(f.install) !== f.sha256),
    (f) => folderOf(f.install),
  );
  for (const [path, files] of folders) {
    const bytes = sum(files.map((f) => f.sizeBytes));
    found.push({ path, need: bytes + 50 * MiB, want: bytes + 50 * MiB, what: 'programs' });
  }
  const missing = bundles.flatMap((one) => imagesOf(view, id, one)).filter(({ name }) => !facts.images?.includes(name));
  const images = sum([...new Map(missing.map(({ name, sizeBytes }) => [name, sizeBytes])).values()]);
  // During its import an image exists three times: as an archive, as compressed content and unpacked.
  found.push({ path: paths.stateDirectory, need: images + 10 * MiB, want: images + 10 * MiB, what: 'image archives' });
  found.push({ path: RUNTIME_DIRECTORY, need: 2 * images + 50 * MiB, want: 2 * images + 50 * MiB, what: 'images' });
  return found;
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, n) => total + n, 0);
}

/** The kubelet's default eviction thresholds for free disk space. */
const THRESHOLDS = [
  { path: KUBELET_DIRECTORY, signal: 'nodefs.available', free: 0.1, effect: 'the kubelet reports disk pressure' },
  {
    path: RUNTIME_DIRECTORY,
    signal: 'imagefs.available',
    free: 0.15,
    effect: 'a kubelet with default settings removes unused images, and evicts pods',
  },
] as const;
const INODES_FREE = 0.05;

export const diskSpace = ofEachKubelet('check.disk-space', (subject, say) => {
  const { id, view, node, preflight } = subject;
  const { disks } = preflight;
  if (disks === undefined) return [];
  const byMount = Map.groupBy(rooms(subject), (room) => disks.get(room.path)?.mount);
  const tight = [...byMount].map(([mount, here]) => {
    const disk = disks.get(here[0]?.path ?? '');
    if (mount === undefined || disk === undefined) return null;
    const need = sum(here.map((r) => r.need));
    const want = sum(here.map((r) => r.want));
    const free = `${mount} on ${id} has ${size(disk.availableBytes)} free`;
    if (disk.availableBytes < need) return say('error', `${free}; ${size(need)} are needed${parts(here, 'need')}`);
    const threshold = node === null || changeOn(view, id) === null ? 0 : evictionThreshold(subject, disk);
    if (disk.availableBytes >= threshold && disk.availableBytes - need < threshold)
      return say(
        'warning',
        `${free}; the upgrade takes up to ${size(need)}, and the kubelet evicts pods below ${size(threshold)}`,
      );
    if (disk.availableBytes < want)
      return say('warning', `${free}; ${size(want)} may be needed later${parts(here, 'want')}`);
    return null;
  });
  const full = THRESHOLDS.map(({ path, free, effect }) => {
    const disk = disks.get(path);
    if (disk === undefined || disk.sizeBytes === 0 || disk.availableBytes >= free * disk.sizeBytes) return null;
    const percent = Math.floor((100 * disk.availableBytes) / disk.sizeBytes);
    return say('warning', `${disk.mount} on ${id} is ${percent} % free; below ${free * 100} % ${effect}`);
  });
  const mounts = new Map([...disks.values()].map((disk) => [disk.mount, disk]));
  const inodes = [...mounts.values()].map((disk) => {
    if (disk.inodes === 0 || disk.freeInodes >= INODES_FREE * disk.inodes) return null;
    return say(
      disk.freeInodes < 1000 ? 'error' : 'warning',
      `${disk.mount} on ${id} has ${disk.freeInodes} of ${disk.inodes} inodes free`,
    );
  });
  const { audit } = view.desired.config.spec;
  const log = audit !== undefined && node?.role === 'control-plane' ? auditSpaceFinding(id, audit.space, disks) : null;
  return [...tight, log, ...full, ...inodes];
});

/** Returns the free bytes of a disk below which the kubelet evicts pods, with the `evictionHard` of cluster.yaml. */
function evictionThreshold({ id, view, preflight }: Subject, disk: DiskFact): number {
  const here = THRESHOLDS.filter(({ path }) => preflight.disks?.get(path)?.mount === disk.mount);
  return Math.max(0, ...here.map(({ signal }) => hardThreshold(kubeletOf(view.desired, id), signal, disk.sizeBytes)));
}

/**
 * Finds an audit log that may fill its disk. The log's present size is unknown, so this is an error only if `space`, its size limit, is close to the size of
 * the whole disk.
 */
export function auditSpaceFinding(host: HostId, space: number, disks: ReadonlyMap<string, DiskFact>): Finding | null {
  const disk = disks.get(AUDIT_VOLUME.mountPath);
  if (disk === undefined || space <= disk.availableBytes) return null;
  return finding(
    'check.disk-space',
    space > (1 - THRESHOLDS[0].free) * disk.sizeBytes ? 'error' : 'warning',
    `the audit log may grow to ${size(space)}, but ${disk.mount} on ${host} has ${size(disk.availableBytes)} of ${size(disk.sizeBytes)} free`,
    { host, action: `Lower spec.audit.space, or mount a larger disk at ${AUDIT_VOLUME.mountPath}.` },
  );
}

/** Returns the text that explains what the disk space is needed for. It lists only parts that are larger than 10 MiB. */
function parts(here: readonly Room[], which: 'need' | 'want'): string {
  const byWhat = [...Map.groupBy(here, (room) => room.what)].map(([what, same]) => ({
    what,
    bytes: sum(same.map((room) => room[which])),
  }));
  const [first, ...more] = byWhat.filter(({ bytes }) => bytes > 10 * MiB);
  if (first === undefined) return '';
  // If only one thing needs the space, its size is left out, because the message already contains the total.
  if (more.length === 0) return ` for ${first.what}`;
  return `: ${joinWords([first, ...more].map(({ what, bytes }) => `${size(bytes)} for ${what}`))}`;
}

const GONE_AT_REBOOT = ['tmpfs', 'ramfs'];
const NETWORK = ['nfs', 'cifs', 'smb2', 'ceph', 'fuseblk', 'fuse', '9p', 'v9fs', 'glusterfs', 'lustre'];

export const fileSystem = ofEachHost('check.file-system', ({ id, view, member, preflight }, say) => {
  const { disks } = preflight;
  if (disks === undefined) return [];
  const { dataDir } = view.desired.config.spec.etcd;
  const readOnly = [...disks].filter(([, disk]) => !disk.writable);
  const data = member === null ? undefined : disks.get(dataDir);
  return [
    ...[...Map.groupBy(readOnly, ([, disk]) => disk.mount)].map(([mount, at]) =>
      say('error', `${mount} on ${id}, which holds ${joinWords(at.map(([path]) => path))}, is read-only`),
    ),
    data !== undefined && GONE_AT_REBOOT.includes(data.type)
      ? say(
          'error',
          `${dataDir} on ${id} is in memory (${data.type}): a restart of the machine would lose the member’s data`,
        )
      : null,
    data !== undefined && NETWORK.includes(data.type)
      ? say('warning', `${dataDir} on ${id} is on ${sanitizedLine(data.type)}: etcd needs a local disk`)
      : null,
  ];
});

const SLOW_MS = 10;

export const fsync = ofEachHost('check.fsync', ({ id, view, preflight }, say) => {
  if (preflight.fsync === undefined) return [];
  const p99 = percentile(preflight.fsync, 99);
  if (p99 <= SLOW_MS) return [];
  const typical = percentile(preflight.fsync, 50);
  const { dataDir } = view.desired.config.spec.etcd;
  return [
    say(
      'warning',
      `1 of 100 synchronous writes to ${dataDir} on ${id} takes ${ms(p99)} or more (half of them ${ms(typical)}); etcd wants less than ${SLOW_MS} ms`,
    ),
  ];
});

/** Returns a percentile of the samples, by the nearest-rank method. */
export function percentile(samples: readonly number[], percent: number): number {
  const sorted = [...samples].sort((a, b) => a - b);
  return sorted[Math.max(Math.ceil((percent / 100) * sorted.length) - 1, 0)] ?? 0;
}

function ms(value: number): string {
  return `${value < 10 ? Math.round(value * 10) / 10 : Math.round(value)} ms`;
}
