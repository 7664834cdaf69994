import { programOf } from '../../desired/bundle.ts';
import { CONTAINERD } from '../../desired/units.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { compareVersions } from '../../model/version.ts';
import { keepsRuntime } from '../adoption/adopted-software.ts';
import { factIfKnown } from '../fact.ts';

/** Returns the version of the bundle's containerd; undefined when the software does not come from a bundle. */
export function bundledContainerd({ desired: { software } }: View): string | undefined {
  return software.source === 'bundle' ? programOf(software.bundle.manifest, 'containerd')?.version : undefined;
}

/** Whether the machine has a containerd that does not run. */
export function isContainerdDown({ facts }: View, on: HostId): boolean {
  const unit = factIfKnown(facts, on, 'units')?.get(CONTAINERD);
  return unit?.loaded === true && unit.active !== 'active';
}

/** Whether the running containerd is not the bundle's. Either the installed binary differs from the bundle's, or it was installed after containerd had started. */
export function runsOtherContainerd(view: View, on: HostId): boolean {
  const { software } = view.desired;
  const program = software.source === 'bundle' ? programOf(software.bundle.manifest, 'containerd') : undefined;
  const { artefacts, units } = view.facts.hosts.get(on) ?? {};
  if (program === undefined || artefacts?.is !== 'known' || units?.is !== 'known') return false;
  const unit = units.value.get(CONTAINERD);
  if (unit?.active !== 'active' || keepsRuntime(view, on)) return false;
  const placed = artefacts.value.get(program.install) ?? program.sha256;
  return placed !== program.sha256 || compareVersions(unit.former ?? program.version, program.version) !== 0;
}
