import { type BundleManifest, isOfRuntime, programOf } from '../../desired/bundle.ts';
import { installerPaths, ownersSources } from '../../desired/installers.ts';
import { hasKubelet } from '../../desired/needed-programs.ts';
import { paths } from '../../desired/paths.ts';
import { CONTAINERD, KUBELET } from '../../desired/units.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { fileExists } from '../fact.ts';
import { isMarked } from '../owner.ts';
import { isAdoptedMachine, traitsOn, unitOn } from './adopted.ts';

// keelson takes over the Kubernetes software of an adopted machine if the source is `packages` or `bundle`.

/** Whether the machine keeps its owner's containerd and CNI plug-ins, although the software comes from a bundle. */
export function keepsRuntime(view: View, on: HostId): boolean {
  const { software } = view.desired;
  const { files, artefacts } = view.facts.hosts.get(on) ?? {};
  if (software.source !== 'bundle' || files?.is !== 'known' || artefacts?.is !== 'known') return false;
  return (
    isAdoptedMachine(view, on) &&
    [CONTAINERD, KUBELET].every((unit) => unitOn(view, on, unit)?.loaded === true) &&
    ![paths.containerdUnit, paths.aptSource, paths.dnfSource].some((path) => isMarked(files.value, path)) &&
    !artefacts.value.has(programOf(software.bundle.manifest, 'containerd')?.install ?? '')
  );
}

/** Returns the bundle's programs that belong on the machine. */
export function programsFor(view: View, on: HostId): BundleManifest['files'] {
  const { software, podNetwork } = view.desired;
  const all = software.source === 'bundle' ? software.bundle.manifest.files : [];
  if (!keepsRuntime(view, on)) return all;
  return all.filter(
    ({ name, install }) =>
      install === podNetwork.plugin || !(isOfRuntime(name) || install.startsWith(paths.cniPlugins)),
  );
}

/** Returns the owner's binaries and kubeadm's drop-in, which the bundle will replace, until keelson has made copies of them. */
export function uncopiedPrograms(view: View, on: HostId): readonly string[] {
  const { files, foundSoftware } = view.facts.hosts.get(on) ?? {};
  if (!keepsRuntime(view, on) || files?.is !== 'known' || foundSoftware?.is !== 'known') return [];
  if (fileExists(files.value, installerPaths.copiedPrograms)) return [];
  const found = programsFor(view, on).flatMap(({ install }) =>
    foundSoftware.value.programs.has(install) ? install : [],
  );
  const hasDropIn = fileExists(files.value, paths.kubeadmDropIn) && !isMarked(files.value, paths.kubeadmDropIn);
  return found.length > 0 && hasDropIn ? [...found, paths.kubeadmDropIn] : found;
}

/** Matches the Kubernetes repositories and their mirrors, but not CRI-O's on the same host. */
const KUBERNETES = /\/core:?\/stable:?\/v1\.\d+\/|\/dists\/kubernetes-xenial$|\/repos\/kubernetes-el7/;

/** Returns the owner's package sources for Kubernetes, which keelson's replaces. apt refuses a repository that is listed with two keys. */
export function replacedSources(view: View, on: HostId): readonly string[] {
  const { software } = view.desired;
  if (software.source !== 'packages' || !hasKubelet(view.desired, on) || !isAdoptedMachine(view, on)) return [];
  const stem = (url: string): string => url.replaceAll(/^\w+:|(?:\/deb|\/rpm)?\/*$/g, '');
  const isReplaced = (url: string): boolean => KUBERNETES.test(url) || stem(url) === stem(software.repository.url);
  // A file that also lists another repository stays, because the machine may need that one.
  return [...(traitsOn(view, on)?.packageSources ?? [])].flatMap(([path, urls]) =>
    (urls.length === 1 && ownersSources.includes(path)) || (urls.length > 0 && urls.every(isReplaced)) ? path : [],
  );
}
