import { CONTAINERD, KUBELET } from '../../desired/units.ts';
import { type Seen, seenIn } from '../../facts/survey/cluster.ts';
import { namedFiles } from '../../facts/survey/machine.ts';
import type { Survey } from '../../facts/survey/types.ts';
import { parsedFields } from '../../render/fields.ts';
import { flagsOf, flagValue } from '../../render/flags.ts';
import { bootObstacles, lackedFiles, notEnabled } from '../../state/nodes/next-boot.ts';
import type { Symptom } from '../causes.ts';

/** Finds what works on the machines now, and would not start again. */
export function machines(survey: Survey): readonly Symptom[] {
  return seenIn(survey).flatMap((machine) => [...nextBoot(machine), ...lackingFiles(machine)]);
}

function nextBoot({ id, role, seen: { machine, kubelet, containerd, kubeletConfig } }: Seen): readonly Symptom[] {
  const onSwap = flagValue(flagsOf(kubelet?.argv ?? []), 'fail-swap-on');
  const allowsSwap = onSwap ? onSwap === 'false' : parsedFields(kubeletConfig?.text ?? '')?.failSwapOn === false;
  return [
    ...notEnabled(id, KUBELET, kubelet),
    ...bootObstacles(id, machine, { failsOnSwap: kubeletConfig !== null && !allowsSwap, isNode: role !== 'etcd' }),
    ...(kubeletConfig === null ? [] : notEnabled(id, CONTAINERD, containerd)),
  ];
}

/** A component reads the files that its flags name when it starts. It keeps running without them. */
function lackingFiles({ id: host, seen }: Seen): readonly Symptom[] {
  const lacking = namedFiles(seen.manifests).filter(({ path }) => !seen.files.has(path));
  return [...Map.groupBy(lacking, ({ component }) => component)].flatMap(([component, files]): readonly Symptom[] => {
    const found = lackedFiles(host, component, [...new Set(files.map(({ path }) => path))]);
    if ((seen.node.componentArguments.get(component) ?? []).length > 0) return found;
    const part = component === 'kube-apiserver' ? 'api-server' : 'standby';
    return found.map((one) => ({ ...one, severity: 'error', part, isOwn: true }));
  });
}
