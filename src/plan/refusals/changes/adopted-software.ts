import { programOf } from '../../../desired/bundle.ts';
import { lacksBundle } from '../../../desired/operator-files.ts';
import type { View } from '../../../facts/types.ts';
import { finding } from '../../../model/finding.ts';
import type { HostId } from '../../../model/ids.ts';
import { joinWords } from '../../../model/text.ts';
import { hasOtherRuntime, isAdoptedMachine } from '../../../state/adoption/adopted.ts';
import { keepsRuntime, uncopiedPrograms } from '../../../state/adoption/adopted-software.ts';
import { convertsSoftware } from '../../../state/adoption/conversion.ts';
import { foreignSoftware } from '../../../steps/machine/foreign-software.ts';
import { factProblem } from '../../facts.ts';
import type { PlanRefusal } from '../types.ts';

const NOT_OURS = 'keelson has not installed the software';

const ADVICE = {
  packages:
    'Choose bundle, which takes over binaries in /usr/local/bin. Or keep spec.software.source: preinstalled, with which an upgrade tells you what to install when.',
  bundle:
    'A bundle takes over only a kubelet and a kubeadm at its own paths, and only while the control planes work. Choose packages or preinstalled.',
};

/** Refuses `packages` or `bundle` as `spec.software.source` if that would install a second kubelet or container runtime on a machine of an adopted cluster. */
export const adoptedSoftware: PlanRefusal = (view) => {
  const { source } = view.desired.software;
  if (source === 'preinstalled' || (source === 'bundle' && lacksBundle(view.desired.files))) return [];
  const found = view.desired.machines.flatMap(({ id, role }) => {
    const what = role !== 'load-balancer' && isAdoptedMachine(view, id) ? obstacleOn(view, id) : null;
    return what === null ? [] : [{ id, what }];
  });
  return [...Map.groupBy(found, ({ what }) => what)].map(([what, same]) => {
    const message = `spec.software.source is ${source}, but ${what} on ${joinWords(same.map(({ id }) => id))}`;
    return finding('software.foreign', 'error', message, { action: ADVICE[source] });
  });
};

function obstacleOn(view: View, on: HostId): string | null {
  if (hasOtherRuntime(view, on)) return 'the container runtime is not containerd';
  const { software } = view.desired;
  const { tools } = view.facts.hosts.get(on) ?? {};
  if (software.source === 'bundle') {
    if (keepsRuntime(view, on)) {
      if (uncopiedPrograms(view, on).length > 0 && !convertsSoftware(view, on)) return NOT_OURS;
      const isElsewhere = (name: string): boolean =>
        tools?.is === 'known' && tools.value.get(name)?.path !== programOf(software.bundle.manifest, name)?.install;
      return ['kubelet', 'kubeadm'].some(isElsewhere) ? NOT_OURS : null;
    }
    const reads = (['foundSoftware', 'artefacts', 'files', 'units'] as const).map((fact) => ({ on, fact }));
    const isForeign = factProblem(reads, view, on) === null && foreignSoftware(view, on, software.bundle.manifest);
    return isForeign ? NOT_OURS : null;
  }
  const [program] = ['kubelet', 'kubeadm'].flatMap((name) => {
    const tool = tools?.is === 'known' ? tools.value.get(name) : undefined;
    return tool === undefined || /^(?:\/usr)?\/bin\//.test(tool.path) ? [] : [tool];
  });
  return program === undefined ? null : `no package has installed ${program.path}`;
}
