import { posix } from 'node:path';
import { isOfCluster } from '../../../config/fields/kubeadm-patches.ts';
import { paths } from '../../../desired/paths.ts';
import type { View } from '../../../facts/types.ts';
import type { FileSpec } from '../../../model/file.ts';
import type { HostId } from '../../../model/ids.ts';
import { makeDirectory, removePaths } from '../../../ports/commands/files/files.ts';
import { unappliedPatches } from '../../../state/edited-patches.ts';
import { factIfKnown, factOf } from '../../../state/fact.ts';
import { fileChanges, folderChanges, verdictFor } from '../../lib/compare.ts';
import { placeFiles } from '../../lib/place-files.ts';
import { runOrThrow } from '../../lib/run-or-throw.ts';
import { defineStep } from '../../lib/types.ts';
import { placeOwnSettings } from '../kubelet/own-settings.ts';
import { recordOfPatchEdit } from '../kubelet/patch-edits.ts';

/**
 * Writes this machine's patches to kubeadm's `patches.directory`, and removes all other files from that directory. kubeadm reads the directory during init and join.
 */
export const kubeadmPatches = defineStep({
  kind: 'kubeadm-patches',
  risk: 'safe',
  attempts: 2,
  title: (_params, on) => `place the patches for kubeadm on ${on}`,
  reads: (_params, on) => [{ on, fact: 'files' }],
  judge: (_params, view, on) => {
    const files = factOf(view, on, 'files');
    const wanted = placeable(view, on);
    const record = recordOfPatchEdit(view, on);
    return verdictFor([
      ...(record === null ? [] : [{ summary: `note the kubelet’s edited fields in ${paths.ownKubelet}` }]),
      ...(wanted.length === 0 ? [] : folderChanges(files, paths.patchDirectory, '700')),
      ...wanted.flatMap((spec) => fileChanges(files, spec)),
      ...stale(view, on).map((path) => ({ summary: `remove ${path}` })),
    ]);
  },
  apply: async (_params, ctx, view, on) => {
    const record = recordOfPatchEdit(view, on);
    if (record !== null) await placeOwnSettings(ctx, view, on, record);
    const wanted = placeable(view, on);
    if (wanted.length > 0) {
      await runOrThrow(ctx, makeDirectory(paths.patchDirectory, '700'));
      await placeFiles(ctx, view, on, wanted);
    }
    const others = stale(view, on);
    if (others.length > 0) await runOrThrow(ctx, removePaths(others));
  },
});

export function patchFiles({ desired }: View, on: HostId): FileSpec[] {
  const patches = desired.files.patches[on] ?? [];
  return patches.map(({ name, content }) => ({ path: `${paths.patchDirectory}/${name}`, content, mode: '600' }));
}

function placeable(view: View, on: HostId): FileSpec[] {
  return patchFiles(view, on).filter(({ path }) => !isHeld(view, on, path));
}

/** Whether a control plane keeps its copy of a patch. The copy shows an unapplied edit to a later plan, if this one was made while no API server answered. */
function isHeld(view: View, on: HostId, path: string): boolean {
  const name = posix.basename(path);
  if (!isOfCluster({ name }) || factIfKnown(view.facts, on, 'node')?.kubeletConfigured !== true) return false;
  return unappliedPatches(view).some(({ target }) => name.startsWith(target));
}

/** Whether the machine needs patches, or still has old ones. */
export function concernPatches(view: View, on: HostId): boolean {
  const files = factIfKnown(view.facts, on, 'files');
  return patchFiles(view, on).length > 0 || (files !== undefined && stale(view, on).length > 0);
}

/** Returns the files in the patches folder that are not configured patches. They must be removed, because kubeadm would apply them too. */
function stale(view: View, on: HostId): string[] {
  const wanted = new Set([...patchFiles(view, on).map(({ path }) => path), paths.ownKubelet]);
  return factOf(view, on, 'files')
    .entries.map((entry) => entry.path)
    .filter((path) => inFolder(path) && !wanted.has(path) && !isHeld(view, on, path));
}

/** Whether the path is a direct child of the patches folder. Deeper paths need not be listed, because removing a subfolder also removes its content. */
function inFolder(path: string): boolean {
  const prefix = `${paths.patchDirectory}/`;
  return path.startsWith(prefix) && !path.slice(prefix.length).includes('/');
}
