import { posix } from 'node:path';
import { fileSetsOf } from '../../desired/component-files.ts';
import { type Component, componentFields, componentManifests, staticPodComponents } from '../../desired/components.ts';
import { plainPaths } from '../../desired/release.ts';
import type { View } from '../../facts/types.ts';
import type { FileSpec } from '../../model/file.ts';
import type { HostId } from '../../model/ids.ts';
import { withoutMark } from '../../model/mark.ts';
import { factOf } from '../fact.ts';
import { ownKubeletFiles } from '../nodes/own-kubelet.ts';

/** Whether the vault records that `keelson release` has handed the cluster back to kubeadm. If so, running that command again only finishes the clean-up. */
export function isReleased({ facts: { vault } }: View): boolean {
  return vault.is === 'known' && vault.value.is === 'open' && vault.value.identity.releasedAt !== undefined;
}

/**
 * Returns the components that mount a directory of keelson. They must restart when `keelson release` hands the cluster back to kubeadm, because their files
 * move.
 */
export function movedComponents({ desired }: View): readonly Component[] {
  const sets = fileSetsOf(desired.config, desired.files);
  return staticPodComponents.filter((name) => sets.some(({ of }) => of === componentFields[name]));
}

/**
 * `keelson release` moves a component's files out of keelson's directory. Returns the component's current manifest with the paths changed to the new location.
 */
export function releasedManifest(view: View, on: HostId, component: Component): string {
  const { config, files } = view.desired;
  return fileSetsOf(config, { ...files, released: false }).reduce(
    (text, { folder }) => text.replaceAll(folder, `${plainPaths.componentFiles}/${posix.basename(folder)}`),
    factOf(view, on, 'files').text.get(componentManifests[component]) ?? '',
  );
}

/** Returns the patches that `kubeadm upgrade` needs on a node. They include the node's own kubelet settings. */
export function releasedPatches(view: View, on: HostId): readonly FileSpec[] {
  const own = ownKubeletFiles(view, on).map(({ path, content }) => ({ name: posix.basename(path), content }));
  return [...(view.desired.files.patches[on] ?? []), ...own].map(({ name, content }) => ({
    path: `${plainPaths.patchDirectory}/${name}`,
    content: withoutMark(content),
    mode: '600',
  }));
}

/**
 * Whether any node has kubeadm patches. If so, every node gets the patch directory, so that the same `kubeadm upgrade --patches` command works on all nodes.
 */
export function hasPatches(view: View): boolean {
  return view.desired.nodes.some(({ host }) => releasedPatches(view, host).length > 0);
}
