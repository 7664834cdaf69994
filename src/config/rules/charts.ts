import { ChartEntry } from '../fields/chart.ts';
import type { FieldProblem } from '../yaml/issues.ts';
import type { Path } from '../yaml/path.ts';
import type { ConfigRule } from './types.ts';

const CNI = ['spec', 'network', 'cni'];

/** Checks that the pod network has the fields of a chart if, and only if, its kind is `chart`. */
export const cniChart: ConfigRule = ({ spec }) => {
  const cni = spec?.network?.cni;
  // If the schema has refused the value of `cni` or `cni.kind`, that value is undefined here. The schema reports the error, so this rule adds none.
  if (cni === undefined || ('kind' in cni && cni.kind === undefined)) return [];
  if (cni.kind !== 'chart')
    return [...Object.keys(ChartEntry.shape), 'crds']
      .filter((field) => field in cni)
      .slice(0, 1)
      .map((field) => ({
        code: 'config.cni',
        path: [...CNI, field],
        message: 'is used only with kind: chart',
        action: 'set kind: chart, or remove it',
      }));
  const missing = ['chart', 'name', 'namespace'].filter((field) => !(field in cni));
  const action = 'write it like { kind: chart, chart: ./cilium-1.20.5.tgz, name: cilium, namespace: kube-system }';
  return missing.length === 0
    ? []
    : [{ code: 'config.cni', path: CNI, message: `has no ${missing.join(', no ')}`, action }];
};

/** Refuses a chart of an OCI registry without a version, and two charts with the same release. */
export const charts: ConfigRule = ({ spec }) => {
  const entries = [
    { entry: spec?.network?.cni, path: CNI, code: 'config.cni' as const },
    ...(spec?.addons ?? []).map((entry, n) => ({ entry, path: ['spec', 'addons', n], code: 'config.addon' as const })),
  ];
  const releases = new Set<string>();
  return entries.flatMap(({ entry, path, code }): FieldProblem[] => {
    if (typeof entry !== 'object' || !('chart' in entry)) return [];
    const at = (field: string): Path => [...path, field];
    const [inRegistry] =
      Object.entries({ chart: entry.chart, crds: 'crds' in entry ? entry.crds : undefined }).find(([, address]) =>
        address?.startsWith('oci://'),
      ) ?? [];
    if (inRegistry !== undefined && !('version' in entry))
      return [{ code, path: at(inRegistry), message: 'has no version', action: 'add one, such as version: 1.20.5' }];
    if (entry.name === undefined || entry.namespace === undefined) return [];
    const release = `${entry.namespace}/${entry.name}`;
    if (releases.has(release))
      return [
        { code, path: at('name'), message: `the release ${release} is listed twice`, action: 'rename or remove one' },
      ];
    releases.add(release);
    return [];
  });
};
