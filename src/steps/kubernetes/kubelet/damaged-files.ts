import type { View } from '../../../facts/types.ts';
import type { FileSpec } from '../../../model/file.ts';
import type { HostId } from '../../../model/ids.ts';
import { setAside } from '../../../ports/commands/conversion/conversion.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { factOf } from '../../../state/fact.ts';
import { placeFiles } from '../../lib/place-files.ts';
import { runOrThrow } from '../../lib/run-or-throw.ts';
import type { Change } from '../../lib/types.ts';

const DAMAGED = '.damaged';

/** Returns the change that puts back a file that is missing, empty or damaged. */
export function putBackChange(view: View, on: HostId, { path, mode }: Pick<FileSpec, 'path' | 'mode'>): Change {
  const kept = hasContent(view, on, path) ? `, and keep the one that does not parse as ${path}${DAMAGED}` : '';
  return { summary: `create ${path} (${mode})${kept}` };
}

/** Writes the files, and keeps a copy of each former one that is not empty. */
export async function putBack(ctx: StepContext, view: View, on: HostId, files: readonly FileSpec[]): Promise<void> {
  const damaged = files.map(({ path }) => path).filter((path) => hasContent(view, on, path));
  if (damaged.length > 0) await runOrThrow(ctx, setAside('copy', DAMAGED, damaged));
  await placeFiles(ctx, view, on, files);
}

function hasContent(view: View, on: HostId, path: string): boolean {
  const fact = factOf(view, on, 'files').at.get(path);
  return fact?.is === 'file' && fact.size > 0;
}
