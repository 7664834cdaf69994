import { firstWith, isUnknown, nearestMinor } from '../../model/kubernetes/minors.ts';
import { minorOf } from '../../model/version.ts';
import { placedEntries } from '../extra-args.ts';
import { kubeProxyFieldProblem } from '../fields/kube-proxy-fields.ts';
import { kubeletFieldProblem } from '../fields/kubelet-fields.ts';
import type { FieldProblem } from '../yaml/issues.ts';
import type { Path } from '../yaml/path.ts';
import { groupsAndHosts } from './hosts.ts';
import type { ConfigRule } from './types.ts';

const sections = [
  { name: 'kubelet', program: 'the kubelet', list: 'kubeletFields', problemOf: kubeletFieldProblem },
  { name: 'kubeProxy', program: 'kube-proxy', list: 'proxyFields', problemOf: kubeProxyFieldProblem },
] as const;

type Sections = Readonly<Partial<Record<'kubelet' | 'kubeProxy', Readonly<Record<string, unknown>> | undefined>>>;

/** Finds the fields of `spec.kubelet` and `spec.kubeProxy` that exist in none of the Kubernetes versions that keelson knows. */
export function unknownFields(spec: Sections, place: Path = ['spec']): readonly FieldProblem[] {
  return sections.flatMap(({ name: section, problemOf }) =>
    Object.entries(spec[section] ?? {}).flatMap(([name, value]): FieldProblem[] => {
      const problem = value === undefined ? null : problemOf(name, value);
      if (problem?.code !== 'config.unknown-key') return [];
      const { code, within, wrong: message, action } = problem;
      return [{ code, path: [...place, section, name, ...within], message, action }];
    }),
  );
}

/**
 * Finds settings that the configured Kubernetes or etcd version does not have. A kubelet would silently ignore such a setting, and etcd would exit.
 * cluster.yaml may name a Kubernetes version that keelson does not know. A field that keelson does not know may be valid in that version. So this rule accepts
 * such a field, and the plan only warns about it.
 */
export const newerFields: ConfigRule = ({ spec = {} }) => {
  const { kubernetesVersion = '', etcd } = spec;
  const places: { path: Path; fields: Sections }[] = [{ path: ['spec'], fields: spec }, ...groupsAndHosts({ spec })];
  const problems = isUnknown(kubernetesVersion)
    ? []
    : places.flatMap(({ path, fields }) => unknownFields(fields, path));
  for (const { name: section, program, list } of sections)
    for (const { path, fields } of places)
      for (const name of Object.keys(fields[section] ?? {})) {
        const since = firstWith((record) => record[list], name) ?? 0;
        if (since <= minorOf(nearestMinor(kubernetesVersion).release) || kubernetesVersion === '') continue;
        const message = `${program} has this field only since v1.${since}`;
        problems.push({ code: 'config.unknown-key', path: [...path, section, name], message, action: 'remove it' });
      }
  const gates = placedEntries({ spec }, 'etcd').find(({ name }) => name === 'feature-gates');
  const own = kubernetesVersion === '' ? '' : nearestMinor(kubernetesVersion).etcd;
  if (gates !== undefined && /^v?3\.[0-5]\./.test(etcd?.imageTag ?? own))
    problems.push({
      code: 'config.invalid-value',
      path: [...gates.path, 'name'],
      message: 'etcd has feature gates only since 3.6, and this one is older',
      action: 'remove it, or choose a newer etcd in imageTag',
    });
  return problems;
};
