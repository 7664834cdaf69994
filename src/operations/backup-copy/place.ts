import type { Bundle } from '../../desired/bundle.ts';
import { DEFAULT_CRI_SOCKET } from '../../desired/desire.ts';
import { fullName } from '../../desired/images.ts';
import { nodesOf } from '../../desired/nodes.ts';
import { paths, socketPath } from '../../desired/paths.ts';
import { parseTexts } from '../../facts/files.ts';
import type { ConnectedMachine } from '../../host/machines.ts';
import { KeelsonError } from '../../model/errors.ts';
import { type HostId, hostId } from '../../model/ids.ts';
import { restoreToolOf } from '../../model/restore-tool.ts';
import { plainText } from '../../model/text.ts';
import { isSameMinor } from '../../model/version.ts';
import { runRead } from '../../ports/answer.ts';
import { beginCopy } from '../../ports/commands/backup-copy/backup-copy.ts';
import { readFiles } from '../../ports/commands/files/files.ts';
import { manifestImage } from '../../render/manifest.ts';
import { imageName } from '../../state/software/bundle-images.ts';
import type { BackupContents } from '../backup/verify.ts';
import type { Context } from '../open/context.ts';

/** The machine that serves a copy. */
export interface Place {
  machine: ConnectedMachine;
  /** The manifest of its live API server. */
  live: string;
  /** The manifest from which the copy's API server takes its image and settings. */
  manifest: string;
  images: readonly string[];
  /** The name of etcd's image, if the machine does not have it. */
  lacks: string | null;
}

/** The etcd and API server of another Kubernetes version. */
export interface Programs {
  /** Returns the manifests that the machine `of` will have, from the new kubeadm on `on`. Each is empty if the machine does not run that component. */
  manifests: (on: HostId, of?: HostId) => Promise<{ server: string; etcd: string }>;
}

/** A drill restores as a real restore does, and raises the revision by `bump`. */
export interface AsDrill {
  bump: number;
  next?: Programs;
}

export function controlPlanesOf({ config }: Context): readonly HostId[] {
  const hosts = nodesOf(config).flatMap(({ role, host }) => (role === 'control-plane' ? [host] : []));
  if (hosts.length > 0) return hosts;
  throw new KeelsonError('usage', `${config.metadata.name} has no control plane that could serve a backup`, {
    action: 'To read the backup of an etcd alone, see “Open a backup without keelson” in the guide to backups.',
  });
}

function membersOf({ config }: Context): readonly HostId[] {
  return config.spec.hosts.filter(({ roles }) => roles.includes('etcd')).map(({ name }) => hostId(name));
}

/** Begins a copy in `folder` on the first control plane that answers, and has enough memory and disk space. A copy of etcd alone begins on a member's machine. */
export async function takePlace(
  context: Context,
  folder: string,
  backup: BackupContents,
  { drill, etcdOnly, signal }: { drill?: AsDrill; etcdOnly: boolean; signal: AbortSignal },
): Promise<Place> {
  const socket = socketPath(context.config.spec.runtime.criSocket ?? DEFAULT_CRI_SOCKET);
  const next = drill?.next;
  const attempt = async (machine: ConnectedMachine): Promise<Place | string> => {
    const live = await firstOf(machine, [paths.apiServerManifest, paths.heldApiServer], signal);
    if (!etcdOnly && manifestImage(live) === null) return `it has no ${paths.apiServerManifest}`;
    const coming = await next?.manifests(machine.id);
    const manifest = coming?.server ?? live;
    const serverImage = etcdOnly ? null : fullName(manifestImage(manifest) ?? '');
    const etcdImage = manifestImage(coming?.etcd ?? '') ?? (await etcdImageFor(context, machine.id, next, signal));
    if (etcdImage === null) return `no etcd member that answers has ${paths.manifest}, which names etcd’s image`;
    if (drill !== undefined && next === undefined) refuseOtherEtcd(backup, etcdImage);
    // A further image has etcd too, so it serves the whole copy.
    const tool = restoreToolOf(etcdImage, backup.etcdVersion);
    const etcd = { ...tool, image: fullName(tool.image) };
    const begun = await machine.runUnfenced(
      beginCopy(folder, { socket, etcd, serverImage }, backup.databaseBytes, drill?.bump),
      signal,
    );
    if (begun.exitCode !== 0) return plainText(begun.stderr);
    const images = [etcd.image, ...(serverImage === null ? [] : [serverImage])];
    return { machine, live, manifest, images, lacks: begun.stdout.includes('lacks-etcd') ? etcd.image : null };
  };
  const reasons: string[] = [];
  for (const host of etcdOnly ? membersOf(context) : controlPlanesOf(context)) {
    const found = await attempt(context.machines.get(host)).catch((error: unknown) => {
      if (error instanceof KeelsonError && ['host.unreachable', 'host.timeout', 'kubeadm.refuses'].includes(error.code))
        return error.message;
      throw error;
    });
    if (typeof found !== 'string') return found;
    reasons.push(`${host}: ${found}`);
  }
  const none = etcdOnly ? 'no machine' : 'no control plane';
  throw new KeelsonError('backup.unserved', `${none} can serve the backup. ${reasons.join('; ')}`);
}

/** A real restore refuses data of another minor version of etcd, so a drill must not pass with it. */
function refuseOtherEtcd({ etcdVersion, kubernetesVersion }: BackupContents, image: string): void {
  const present = versionIn(image);
  if (present === undefined || isSameMinor(present, etcdVersion)) return;
  const message = `the backup is from etcd ${etcdVersion}, but the machines run ${present}: a restore needs machines with Kubernetes ${kubernetesVersion}`;
  const action =
    'Drill a backup from after the upgrade: keelson backup create makes one. keelson backup kubectl can still read this one.';
  throw new KeelsonError('backup.version', message, { action });
}

/** Returns the image of the control plane's own etcd member, or else of an external one, or else of the bundle. */
async function etcdImageFor(context: Context, on: HostId, next: Programs | undefined, signal: AbortSignal) {
  const bundled = bundlesOf(context).flatMap(({ manifest }) =>
    manifest.images.map(({ name }) => name).filter((name) => imageName(name) === 'etcd'),
  );
  for (const host of [on, ...membersOf(context)]) {
    // The machines of an external etcd get their new kubeadm only in the upgrade, so the control plane's names the image.
    const manifest =
      next?.manifests(on, host).then(({ etcd }) => etcd) ??
      firstOf(context.machines.get(host), [paths.manifest], signal);
    const image = manifestImage(await manifest.catch(() => ''));
    signal.throwIfAborted();
    if (image === null) continue;
    if (host === on || bundled.includes(image)) return image;
    // Before an upgrade, cluster.yaml already names the next bundle. That has another patch of the running etcd.
    return bundled.find((name) => isSameMinor(versionIn(name) ?? '', versionIn(image) ?? '')) ?? image;
  }
  return bundled[0] ?? null;
}

function versionIn(image: string): string | undefined {
  return /:(v?\d+\.\d+\.\d+)[^/]*$/.exec(image)?.[1];
}

/** Returns the bundle of cluster.yaml, and those of other versions inside it. */
export function bundlesOf({ subject: { software } }: Context): readonly Bundle[] {
  return software.source === 'bundle' ? [software.bundle, ...(software.way ?? [])] : [];
}

async function firstOf({ read }: ConnectedMachine, files: readonly string[], signal: AbortSignal): Promise<string> {
  const [text = ''] = parseTexts((await runRead(read, readFiles(files), signal)).stdout).values();
  return text;
}
