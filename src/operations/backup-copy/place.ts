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
import { runRead } from '../../ports/answer.ts';
import { beginCopy } from '../../ports/commands/backup-copy/backup-copy.ts';
import { readFiles } from '../../ports/commands/files/files.ts';
import { manifestImage } from '../../render/manifest.ts';
import { imageName } from '../../state/software/bundle-images.ts';
import type { BackupContents } from '../backup/verify.ts';
import type { Context } from '../open/context.ts';

/** The control plane that serves a copy. */
export interface Place {
  machine: ConnectedMachine;
  /** The manifest of its live API server. */
  manifest: string;
  /** The name of etcd's image, if the machine does not have it. */
  lacks: string | null;
}

export function controlPlanesOf({ config }: Context): readonly HostId[] {
  const hosts = nodesOf(config).flatMap(({ role, host }) => (role === 'control-plane' ? [host] : []));
  if (hosts.length > 0) return hosts;
  throw new KeelsonError('usage', `${config.metadata.name} has no control plane that could serve a backup`, {
    action: 'To read the backup of an etcd alone, see “Open a backup without keelson” in the guide to backups.',
  });
}

/** Begins a copy in `folder` on the first control plane that answers, and has enough memory and disk space. */
export async function takePlace(
  context: Context,
  folder: string,
  { databaseBytes, etcdVersion }: Pick<BackupContents, 'databaseBytes' | 'etcdVersion'>,
  signal: AbortSignal,
): Promise<Place> {
  const socket = socketPath(context.config.spec.runtime.criSocket ?? DEFAULT_CRI_SOCKET);
  const attempt = async (machine: ConnectedMachine): Promise<Place | string> => {
    const manifest = await firstOf(machine, [paths.apiServerManifest, paths.heldApiServer], signal);
    const serverImage = manifestImage(manifest);
    if (serverImage === null) return `it has no ${paths.apiServerManifest}`;
    const etcdImage = await etcdImageFor(context, machine.id, signal);
    if (etcdImage === null) return `no etcd member that answers has ${paths.manifest}, which names etcd’s image`;
    // A further image has etcd too, so it serves the whole copy.
    const tool = restoreToolOf(etcdImage, etcdVersion);
    const etcd = { ...tool, image: fullName(tool.image) };
    const begun = await machine.runUnfenced(
      beginCopy(folder, { socket, etcd, serverImage: fullName(serverImage) }, databaseBytes),
      signal,
    );
    if (begun.exitCode !== 0) return plainText(begun.stderr);
    return { machine, manifest, lacks: begun.stdout.includes('lacks-etcd') ? etcd.image : null };
  };
  const reasons: string[] = [];
  for (const host of controlPlanesOf(context)) {
    const found = await attempt(context.machines.get(host)).catch((error: unknown) => {
      if (error instanceof KeelsonError && ['host.unreachable', 'host.timeout'].includes(error.code))
        return error.message;
      throw error;
    });
    if (typeof found !== 'string') return found;
    reasons.push(`${host}: ${found}`);
  }
  throw new KeelsonError('backup.unserved', `no control plane can serve the backup. ${reasons.join('; ')}`);
}

/** Returns the image of the control plane's own etcd member, or else of an external one, or else of the bundle. */
async function etcdImageFor({ config, machines, subject }: Context, on: HostId, signal: AbortSignal) {
  const members = config.spec.hosts.filter(({ roles }) => roles.includes('etcd')).map(({ name }) => hostId(name));
  for (const host of [on, ...members]) {
    const image = manifestImage(await firstOf(machines.get(host), [paths.manifest], signal).catch(() => ''));
    signal.throwIfAborted();
    if (image !== null) return image;
  }
  const images = subject.software.source === 'bundle' ? subject.software.bundle.manifest.images : [];
  return images.find(({ name }) => imageName(name) === 'etcd')?.name ?? null;
}

async function firstOf({ read }: ConnectedMachine, files: readonly string[], signal: AbortSignal): Promise<string> {
  const [text = ''] = parseTexts((await runRead(read, readFiles(files), signal)).stdout).values();
  return text;
}
