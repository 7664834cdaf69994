import { paths } from '../desired/paths.ts';
import { runRead } from '../ports/answer.ts';
import { inspectArtefacts } from '../ports/commands/files/files.ts';
import type { ReadHost } from '../ports/host.ts';
import { lines } from './probe.ts';

/** Returns the size of the incomplete files among those that an interrupted restore has `copied`. The next copy either resumes or removes them. */
export async function readPartialCopy(host: ReadHost, copied: readonly string[], signal: AbortSignal): Promise<number> {
  const parts = copied.filter((path) => path !== paths.snapshot);
  if (parts.length === 0) return 0;
  const { stdout } = await runRead(host, inspectArtefacts(paths.artefactStamps, parts), signal);
  return lines(stdout)
    .map((line) => line.split('|'))
    .reduce((sum, [, path = '', size]) => sum + (parts.includes(path) ? Number(size) : 0), 0);
}
