import type { View } from '../../facts/types.ts';
import type { FileSpec } from '../../model/file.ts';
import type { HostId } from '../../model/ids.ts';
import { ownByRoot } from '../../ports/commands/files/files.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { factOf } from '../../state/fact.ts';
import { runOrThrow } from './run-or-throw.ts';

/**
 * Writes files to a machine. The host adapter refuses to replace a file that root does not own. If the facts show another owner, this function first changes
 * the owner to root, as the plan has announced.
 */
export async function placeFiles(ctx: StepContext, view: View, on: HostId, files: readonly FileSpec[]): Promise<void> {
  const { at } = factOf(view, on, 'files');
  const foreign = files
    .map((file) => file.path)
    .filter((path) => {
      const fact = at.get(path);
      return fact?.is === 'file' && fact.owner !== 'root';
    });
  if (foreign.length > 0) await runOrThrow(ctx, ownByRoot(foreign));
  await ctx.host.putFiles(files, ctx.signal);
}
