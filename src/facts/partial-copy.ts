import { posix } from 'node:path';
import { paths } from '../desired/paths.ts';
import { ask } from '../ports/answer.ts';
import { inspectArtefacts, listDirectories } from '../ports/commands/files/files.ts';
import type { ReadHost } from '../ports/host.ts';
import { parseEntries } from './files.ts';
import { lines } from './probe.ts';

/** Returns the bytes that an interrupted copy of a backup has left on a machine. The next copy either resumes or removes them. */
export async function readPartialCopy(host: ReadHost, signal: AbortSignal): Promise<number> {
  const listed = await ask(host, listDirectories([posix.dirname(paths.snapshot)]), signal);
  const files = parseEntries(listed.stdout).map(({ path }) => path);
  const parts = files.filter((path) => path.includes('/.keelson-part-'));
  if (parts.length === 0) return 0;
  const { stdout } = await ask(host, inspectArtefacts(paths.artefactStamps, parts), signal);
  return lines(stdout)
    .map((line) => line.split('|'))
    .reduce((sum, [, path = '', size]) => sum + (parts.includes(path) ? Number(size) : 0), 0);
}
