import { type Fields, isMap } from '../../model/fields.ts';
import { isUnknown } from '../../model/kubernetes/minors.ts';
import type { PatchFile } from '../fields/kubeadm-patches.ts';
import { kubeletFieldProblem } from '../fields/kubelet-fields.ts';
import type { ClusterConfig } from '../schema.ts';
import type { Path } from '../yaml/path.ts';
import { combinations } from './combinations.ts';
import { type KubeletSettings, kubeletEdits, kubeletSettings, patched } from './settings.ts';
import { type KubeletProblem, valueProblems } from './values.ts';

export interface PlacedProblem extends KubeletProblem {
  /** The patch that sets the field; absent when spec.kubelet sets it. */
  patch?: { file: string; line: number };
}

/**
 * Finds unknown fields, and values of the wrong type, in a patch for the kubelet's configuration. The kubelet would ignore an unknown field, and exit on a
 * wrong type.
 */
export function patchFieldProblems(file: PatchFile, version: string): readonly (KubeletProblem & { line: number })[] {
  return kubeletEdits(file).flatMap(({ fields, lineOf }) =>
    Object.entries(patched({}, fields)).flatMap(([name, value]) => {
      const problem = name === 'apiVersion' || name === 'kind' ? null : kubeletFieldProblem(name, value);
      if (problem === null || (problem.code === 'config.unknown-key' && isUnknown(version))) return [];
      const path = [name, ...problem.within];
      return [{ path, message: problem.wrong, action: problem.action, line: lineOf(path) }];
    }),
  );
}

/**
 * Finds settings that would make a machine's kubelet exit. `own` has the kubelet settings from the machine's group and from its entry in cluster.yaml. Checks
 * nothing if keelson does not know the Kubernetes version, because that version's rules may differ.
 */
export function kubeletProblems(
  { spec }: ClusterConfig,
  patches: readonly PatchFile[],
  own: Fields = {},
): readonly PlacedProblem[] {
  if (isUnknown(spec.kubernetesVersion)) return [];
  const settings = kubeletSettings(patched(spec.kubelet, own), patches);
  const { fields, isKnown } = settings;
  const single = Object.entries(fields).flatMap(([name, value]) => (isKnown(name) ? valueProblems(name, value) : []));
  const isUsable = (name: string) => isKnown(name) && !single.some(({ path }) => path[0] === name);
  const combined = combinations.flatMap((rule) => {
    const read: string[] = [];
    const problems = rule(watched(fields, read));
    return read.every(isUsable) ? problems : [];
  });
  return [...single, ...combined].map((problem) => placed(problem, settings));
}

/** Returns a proxy for `fields` that appends the name of each accessed field to `read`. */
function watched(fields: Fields, read: string[]): Fields {
  return new Proxy(fields, {
    get: (target, name: string) => {
      read.push(name);
      return target[name];
    },
  });
}

function placed(problem: KubeletProblem, { edits }: KubeletSettings): PlacedProblem {
  const edit = edits.findLast(({ fields }) => sets(fields, problem.path));
  return edit === undefined ? problem : { ...problem, patch: { file: edit.file, line: edit.lineOf(problem.path) } };
}

export function sets(value: unknown, [key, ...deeper]: Path): boolean {
  if (value === undefined || value === null) return false;
  return key === undefined || !isMap(value) || sets(value[key], deeper);
}
