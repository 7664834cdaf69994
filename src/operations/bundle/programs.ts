import { chmod } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { BundleManifest } from '../../desired/bundle.ts';
import { digestFile } from '../../files/digest.ts';
import type { Making } from './bundle-context.ts';
import type { Release, ReleasedProgram } from './releases.ts';
import { linkOrCopy, takeBeside } from './reuse-files.ts';
import { unpack } from './unpack.ts';

type File = BundleManifest['files'][number];

/** Adds a release's programs to the bundle. */
export async function programsOf(making: Making, release: Release): Promise<File[]> {
  const { folder, kept, fetching, onProgress } = making;
  const { version, programs } = release;
  const found = programs.flatMap(({ name }) =>
    kept.files.filter((one) => one.name === name && one.version === version),
  );
  if (found.length === programs.length) return found;
  const others = await Promise.all(
    programs.map(({ name }) =>
      takeBeside(making, 'files', (one) => one.name === name && one.version === version, `files/${name}`),
    ),
  );
  const taken = others.filter((one) => one !== undefined);
  if (taken.length === programs.length) return taken;
  for (const { name } of programs) onProgress({ is: 'begun', name });
  const fetched = await fetching.release(release);
  const placeOf = ({ name }: ReleasedProgram): string => join(folder, 'files', name);
  const members = programs.flatMap((one) => (one.member === undefined ? [] : [[one.member, placeOf(one)] as const]));
  if (members.length > 0) await unpack(fetched, basename(release.url), new Map(members));
  const files: File[] = [];
  for (const program of programs) {
    const { name, install } = program;
    const place = placeOf(program);
    // The download is linked or copied, not moved. It must stay in the work directory until the bundle is complete, in case this run is interrupted.
    if (program.member === undefined) await linkOrCopy(fetched, place);
    await chmod(place, 0o755);
    const digest = await digestFile(place);
    files.push({ name, version, path: `files/${name}`, ...digest, install, mode: '0755' });
    onProgress({ is: 'done', name, version, sizeBytes: digest.sizeBytes });
  }
  return files;
}
