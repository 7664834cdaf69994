import { paths } from '../../../desired/paths.ts';
import type { View } from '../../../facts/types.ts';
import type { HostId } from '../../../model/ids.ts';
import { makeDirectory, removePaths } from '../../../ports/commands/files/files.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { factOf, fileExists } from '../../../state/fact.ts';
import { type OwnKubelet, ownKubeletFiles } from '../../../state/nodes/own-kubelet.ts';
import { fileChanges } from '../../lib/compare.ts';
import { placeFiles } from '../../lib/place-files.ts';
import { runOrThrow } from '../../lib/run-or-throw.ts';
import type { Change } from '../../lib/types.ts';

/** Returns the changes to the file with a node's own kubelet settings. */
export function ownSettingsChanges(view: View, on: HostId): readonly Change[] {
  const files = factOf(view, on, 'files');
  const [file] = ownKubeletFiles(view, on);
  if (file !== undefined) return fileChanges(files, file);
  return fileExists(files, paths.ownKubelet) ? [{ summary: `remove ${paths.ownKubelet}` }] : [];
}

/**
 * Writes the file with a node's own kubelet settings, or removes it if there are none. The earlier settings in `former` are kept in the file, because the
 * kubelet may still use them.
 */
export async function placeOwnSettings(ctx: StepContext, view: View, on: HostId, former?: OwnKubelet): Promise<void> {
  const files = ownKubeletFiles(view, on, former);
  if (files.length > 0) {
    await runOrThrow(ctx, makeDirectory(paths.patchDirectory, '700'));
    await placeFiles(ctx, view, on, files);
  } else if (fileExists(factOf(view, on, 'files'), paths.ownKubelet))
    await runOrThrow(ctx, removePaths([paths.ownKubelet]));
}
