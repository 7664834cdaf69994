import { addonEntries } from '../fields/addons.ts';
import { patchedKubeletFields } from '../fields/kubeadm-patches.ts';
import { ofEachKubelet, type PatchesByHost } from '../kubelet/machines.ts';
import { kubeletProblems, sets } from '../kubelet/problems.ts';
import { patched } from '../kubelet/settings.ts';
import { layersOf } from '../node-layers.ts';
import type { ClusterConfig } from '../schema.ts';
import type { FieldProblem } from '../yaml/issues.ts';
import { kubeletPortConflicts } from './port-conflict.ts';

type PlannedRule = (config: ClusterConfig, patches: PatchesByHost) => readonly FieldProblem[];

/**
 * Refuses values in cluster.yaml that would make a kubelet exit. Values from a kubeadm patch are skipped here, because another check reports them with the
 * patch's file and line.
 */
const kubeletValues: PlannedRule = (config, patches) =>
  ofEachKubelet(config, patches, (files, own, host) =>
    [
      ...kubeletProblems(config, files, own).filter(({ patch }) => patch === undefined),
      ...kubeletPortConflicts(config, patched(config.spec.kubelet, own), host),
    ].map((problem) => {
      const layers = layersOf(config, host);
      const place = layers.findLast(({ fields }) => sets(fields.kubelet, problem.path));
      const nearest = place ?? layers.findLast(({ fields }) => fields.kubelet !== undefined);
      return {
        code: 'config.invalid-value' as const,
        ...problem,
        path: [...(nearest?.path ?? ['spec']), 'kubelet', ...problem.path],
      };
    }),
  ).map(({ found: { code, path, message, action }, on }) => ({
    code,
    path,
    message: `${message}${on}`,
    action,
  }));

/**
 * Refuses a kubelet field that is set both by a kubeadm patch and by the node's group or host entry, because it would be
 * unclear which value takes effect.
 */
const patchedTwice: PlannedRule = (config, patches) =>
  ofEachKubelet(config, patches, (files, _own, host) =>
    layersOf(config, host)
      .slice(1)
      .flatMap(({ path, fields: { kubelet = {} } }) =>
        [...patchedKubeletFields(files)].filter((name) => name in kubelet).map((name) => [...path, 'kubelet', name]),
      ),
  ).map(({ found: path, on }) => ({
    code: 'config.node-field',
    path,
    message: `is also set by a kubeadm patch${on}`,
    action: 'remove it from the patch',
  }));

const cloudAddon: PlannedRule = ({ spec: { cloudProvider, addons } }) => {
  const releases = (addons ?? []).flatMap((one) =>
    typeof one === 'object' && 'chart' in one ? `${one.namespace}/${one.name}` : [],
  );
  if (cloudProvider?.addon === undefined || [...addonEntries(addons), ...releases].includes(cloudProvider.addon))
    return [];
  const path = ['spec', 'cloudProvider', 'addon'];
  return [
    {
      code: 'config.addon',
      path,
      message: 'is not an entry of spec.addons',
      action: 'write its path, or NAMESPACE/NAME for a chart',
    },
  ];
};

/** Refuses a kube-vip that cannot read keelson's manifest: v0.7 and v0.8 append `vip_subnet` to the address without a slash. */
const kubeVipVersion: PlannedRule = ({ spec }) => {
  const balancer = spec.controlPlane?.loadBalancer;
  const [, tag] = /kube-vip[\w-]*:(v?0\.[0-8]\.\d+)/.exec(balancer?.images.kubeVip ?? '') ?? [];
  if (balancer?.kind !== 'kube-vip' || tag === undefined) return [];
  return [
    {
      code: 'config.load-balancer',
      path: ['spec', 'controlPlane', 'loadBalancer', 'images', 'kubeVip'],
      message: `is kube-vip ${tag}, but keelson’s manifest needs v0.9.0 or newer`,
      action: 'choose a newer image, or remove the field',
    },
  ];
};

/**
 * Refuses kube-proxy's profiling when `spec.monitoring` is set. Monitoring opens kube-proxy's metrics port, and kube-proxy would serve profiles on that port
 * without authentication.
 */
const proxyProfiling: PlannedRule = ({ spec }) => {
  if (spec.monitoring === undefined || spec.kubeProxy.enableProfiling !== true) return [];
  return [
    {
      code: 'config.monitoring',
      path: ['spec', 'kubeProxy', 'enableProfiling'],
      message: 'lets everybody read profiles and change the log level, on the port that spec.monitoring opens',
      action: 'remove it',
    },
  ];
};

/**
 * Rules that stop `validate`, `render`, `plan` and `apply`, but not the reading of cluster.yaml. So `status` and `restore` still work for a cluster that has
 * such a setting. The rules receive the whole configuration, with its defaults and its patches.
 */
export const plannedRules: readonly PlannedRule[] = [
  kubeletValues,
  patchedTwice,
  cloudAddon,
  kubeVipVersion,
  proxyProfiling,
];
