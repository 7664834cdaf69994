import { FILES_VOLUME } from '../../../config/fields/component-files.ts';
import { type FileSet, fileSetsOf } from '../../../desired/component-files.ts';
import { componentManifests, nextManifest, staticPodComponents } from '../../../desired/components.ts';
import { paths } from '../../../desired/paths.ts';
import type { FilesFact, View } from '../../../facts/types.ts';
import { KeelsonError } from '../../../model/errors.ts';
import type { HostId } from '../../../model/ids.ts';
import { makeDirectory, removePaths } from '../../../ports/commands/files/files.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { manifestImage } from '../../../render/manifest.ts';
import { factIfKnown, factOf } from '../../../state/fact.ts';
import { attributeChanges, folderChanges, verdictFor } from '../../lib/compare.ts';
import { placeFiles } from '../../lib/place-files.ts';
import { runOrThrow } from '../../lib/run-or-throw.ts';
import { type Change, defineStep } from '../../lib/types.ts';
import { prepareAuditLog } from './audit-log.ts';
import { tryManifest } from './try-manifest.ts';

/**
 * Writes the files of `controlPlane.files`, the audit policy and the OIDC settings to a control plane. The files that the components currently use are not
 * overwritten. If an API server runs on the machine, the step starts a second API server to test the new files. So a wrong file fails the run before kubeadm's
 * ConfigMap or any manifest refers to that file.
 */
export const componentFiles = defineStep({
  kind: 'component-files',
  traits: { besideEtcd: true },
  risk: 'safe',
  attempts: 2,
  title: (_params, on) => `place the files of the control plane’s components on ${on}`,
  reads: (_params, on) => [
    { on, fact: 'files' },
    { on, fact: 'node' },
  ],
  judge: (_params, view, on) =>
    verdictFor(fileSetsOn(view, on).flatMap((set) => changesOf(factOf(view, on, 'files'), set))),
  apply: async (_params, ctx, view, on) => {
    if (view.desired.config.spec.audit !== undefined) await prepareAuditLog(ctx, view, on);
    for (const set of fileSetsOn(view, on)) {
      if (changesOf(factOf(view, on, 'files'), set).length === 0) continue;
      await runOrThrow(ctx, makeDirectory(set.folder, '700'));
      const files = set.files.map(({ name, content }) => ({ path: `${set.folder}/${name}`, content, mode: '600' }));
      await placeFiles(ctx, view, on, files);
      if (set.of === 'apiServer') await tryFiles(ctx, view, on, set);
    }
  },
});

/** Removes earlier versions of the components' files, and files that were removed from cluster.yaml. */
export const componentFilesRemoved = defineStep({
  kind: 'component-files-removed',
  traits: { besideEtcd: true },
  risk: 'safe',
  attempts: 2,
  title: (_params, on) => `remove the old files of the control plane’s components on ${on}`,
  reads: (_params, on) => [{ on, fact: 'files' }],
  judge: (_params, view, on) => verdictFor(unusedFileSets(view, on).map((path) => ({ summary: `remove ${path}` }))),
  apply: async (_params, ctx, view, on) => {
    const folders = unusedFileSets(view, on);
    const used = folders.find((folder) => isMounted(factOf(view, on, 'files'), folder));
    if (used !== undefined)
      throw new KeelsonError(
        'plan.stale',
        `keelson cannot remove the old directory ${used} on ${on}, because a static pod manifest still mounts it`,
        { host: on },
      );
    await runOrThrow(ctx, removePaths(folders));
  },
});

/** Returns the extra files that the control plane components need on the machine, one set for each component. Empty on other machines. */
export function fileSetsOn({ desired }: View, on: HostId): readonly FileSet[] {
  return desired.controlPlanes.has(on) ? fileSetsOf(desired.config, desired.files) : [];
}

/** Returns the machine's directories with component files that cluster.yaml no longer needs. */
export function unusedFileSets(view: View, on: HostId): readonly string[] {
  const there = factIfKnown(view.facts, on, 'files')?.fileSets ?? [];
  return there.filter((path) => !fileSetsOn(view, on).some(({ folder }) => folder === path));
}

/** Returns the changes to one component's files. Only digests are compared, so that no content is read from the machine or shown in a plan. */
function changesOf(files: FilesFact, set: FileSet): readonly Change[] {
  const own = set.files.flatMap(({ name, sha256 }) => {
    const path = `${set.folder}/${name}`;
    const fact = files.at.get(path);
    if (fact === undefined || fact.is === 'absent') return [{ summary: `create ${path} (600)` }];
    return [
      ...(fact.sha256 === sha256 ? [] : [{ summary: `change ${path}` }]),
      ...attributeChanges(files, path, '600'),
    ];
  });
  return [...folderChanges(files, set.folder, '700'), ...own];
}

/** Whether a component's manifest mounts this directory. A manifest also counts if it is waiting to be put in place after an interrupted restart. */
function isMounted({ text }: FilesFact, folder: string): boolean {
  const manifests = staticPodComponents.flatMap((name) => [componentManifests[name], nextManifest(name)]);
  return [...manifests, paths.heldApiServer].some((path) => text.get(path)?.includes(folder) === true);
}

async function tryFiles(ctx: StepContext, view: View, on: HostId, { folder }: FileSet): Promise<void> {
  const files = factOf(view, on, 'files');
  const made = factIfKnown(view.facts, on, 'components');
  const manifest = made?.is === 'made' ? made.texts['kube-apiserver'] : null;
  const runs = (factOf(view, on, 'node')?.componentArguments.get('kube-apiserver') ?? []).length > 0;
  if (manifest === null || !runs || isMounted(files, folder)) return;
  // If the new manifest has a different image from the current one, an upgrade is pending. The upgrade tests the files itself, with the new version.
  if (manifestImage(manifest) !== manifestImage(files.text.get(paths.apiServerManifest) ?? '')) return;
  ctx.note('trying the files with a second API server');
  try {
    await tryManifest(ctx, view, on, 'kube-apiserver', manifest);
  } catch (error) {
    if (!(error instanceof KeelsonError) || error.code !== 'kube.component-down') throw error;
    // The test API server may fail because a file is missing. This is tolerated if the file is outside keelson's volume (`FILES_VOLUME`), because a later step
    // may write it. The API server is tested again before its restart.
    if (error.message.includes('no such file') && !error.message.includes(FILES_VOLUME.mountPath)) return;
    await runOrThrow(ctx, removePaths([folder]));
    const action =
      'Correct the file of spec.controlPlane.files or spec.audit.policy, or the setting in cluster.yaml, then run keelson apply again.';
    throw new KeelsonError(error.code, error.message, { ...error.details, action });
  }
}
