import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ensureBase } from './base-image.ts';
import { baseEntries } from './bundle/base-entries.ts';
import { writeImageArchive } from './bundle/image-archive.ts';
import { ownArchitecture } from './bundle/index.ts';
import { systemEntries } from './bundle/system-entries.ts';
import { importImage } from './extra-images.ts';
import type { Machine } from './machine.ts';

/** The image that `spec.backup` of an etcd on Kubernetes needs. */
export const BACKUP_TOOLS = 'keelson.dev/lab/backup-tools:1';

const inBin = 'cat cp dash date df grep ls mkdir mktemp mv rm sed sleep sync tar';
const inUsrBin = 'age base64 curl cut head id mawk sftp sha256sum sort ssh tail tr wc';

/** Gives machines that image, with programs of Debian as the guide's Dockerfile installs them. */
export async function addBackupTools(machines: readonly Machine[]): Promise<void> {
  const architecture = ownArchitecture();
  const base = await ensureBase(() => undefined);
  const programs = [
    ...inBin.split(' ').map((name) => `/bin/${name}`),
    ...inUsrBin.split(' ').map((name) => `/usr/bin/${name}`),
  ];
  const links = { '/bin/sh': 'dash', '/usr/bin/awk': 'mawk' };
  const entries = [...systemEntries, ...(await baseEntries(base, architecture, { programs, plugins: [], links }))];
  const folder = await mkdtemp(join(tmpdir(), 'keelson-backup-tools-'));
  try {
    const archive = join(folder, 'tools.tar');
    await writeImageArchive(archive, { reference: BACKUP_TOOLS, architecture, entrypoint: ['/bin/sh'], entries });
    for (const machine of machines) await importImage(machine, archive);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}
