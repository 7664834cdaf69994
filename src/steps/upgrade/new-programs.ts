import { type Bundle, programOf } from '../../desired/bundle.ts';
import { goneKubeletFlags } from '../../desired/kubernetes-versions.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { compareVersions, minorOf } from '../../model/version.ts';
import type { PlacedProgram } from '../../ports/commands/upgrade/other-version.ts';
import type { Artefact } from '../../ports/host.ts';
import { factOf } from '../../state/fact.ts';
import { kubeletVersion } from '../../state/software/upgrade.ts';
import type { Change } from '../lib/types.ts';
import { KUBERNETES } from '../machine/packages.ts';
import { artefactOf } from '../machine/software.ts';
import { folderOf } from './new-manifests.ts';

/** The programs that have the same version as Kubernetes. */
const PROGRAMS = ['kubeadm', 'kubelet', 'kubectl'];

/** Returns the names of the programs that an upgrade replaces, each with its installation path on the machine. */
export function placedPrograms(view: View, on: HostId, version: string): readonly PlacedProgram[] {
  if (view.desired.software.source === 'packages') {
    const tools = factOf(view, on, 'tools');
    return KUBERNETES.map((name) => ({ name, path: tools.get(name)?.path ?? `/usr/bin/${name}` }));
  }
  return artefacts(view, version).map(({ name, artefact }) => ({ name, path: artefact.path }));
}

/** Returns the plan's lines for the files that change when an upgrade replaces the Kubernetes binaries. */
export function programChanges(view: View, on: HostId, to: string): readonly Change[] {
  const placed = placedPrograms(view, on, to).map(({ path }) => path);
  const before = goneKubeletFlags(kubeletVersion(view, on) ?? to);
  const gone = goneKubeletFlags(to).filter((flag) => !before.includes(flag));
  return [
    ...(placed.length === 0 ? [] : [{ summary: `replace ${placed.join(', ')}` }]),
    ...gone.map((flag) => ({ summary: `remove --${flag} from /var/lib/kubelet/kubeadm-flags.env` })),
  ];
}

/** Returns the bundle's new programs, each with its staging path in the directory of the new version. */
export function stagedBinaries(view: View, version: string): readonly Artefact[] {
  return artefacts(view, version).map(({ name, artefact }) => ({ ...artefact, path: `${folderOf(version)}/${name}` }));
}

/** Returns the bundle's new programs, each with its final installation path. */
export function installedPrograms(view: View, version: string): readonly Artefact[] {
  return artefacts(view, version).map(({ artefact }) => artefact);
}

/** Returns the bundle for an intermediate version of a multi-minor upgrade; undefined when there is no such bundle, or when `version` is the final version. */
export function intermediateBundle({ desired: { software } }: View, version: string): Bundle | undefined {
  return software.source === 'bundle'
    ? software.way?.find(({ manifest }) => manifest.kubernetesVersion === version)
    : undefined;
}

/**
 * Returns the newest version of this minor release that the software source offers as an intermediate version for an upgrade; undefined when it offers none.
 */
export function intermediateVersion({ desired: { software } }: View, minor: number): string | undefined {
  if (software.source === 'preinstalled') return undefined;
  const versions =
    software.source === 'bundle'
      ? software.way?.map(({ manifest }) => manifest.kubernetesVersion)
      : software.way?.map(({ version }) => version);
  return (versions ?? [])
    .filter((version) => minorOf(version) === minor)
    .toSorted(compareVersions)
    .at(-1);
}

function artefacts(view: View, version: string) {
  const { software } = view.desired;
  if (software.source !== 'bundle') return [];
  const bundle = intermediateBundle(view, version) ?? software.bundle;
  return PROGRAMS.flatMap((name) => {
    const file = programOf(bundle.manifest, name);
    return file === undefined ? [] : [{ name, artefact: artefactOf(bundle, file) }];
  });
}
