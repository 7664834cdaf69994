import { ofEachKubelet, type PatchesByHost } from '../kubelet/machines.ts';
import { kubeletProblems } from '../kubelet/problems.ts';
import type { ClusterConfig } from '../schema.ts';
import type { FieldProblem } from '../yaml/issues.ts';

type PlannedRule = (config: ClusterConfig, patches: PatchesByHost) => readonly FieldProblem[];

/** Refuses values of spec.kubelet that would make a kubelet exit. Values that a patch sets are reported with their patch. */
const kubeletValues: PlannedRule = (config, patches) =>
  ofEachKubelet(config, patches, (own) => kubeletProblems(config, own).filter(({ patch }) => patch === undefined)).map(
    ({ found: { path, message, action }, on }) => ({
      code: 'config.invalid-value',
      path: ['spec', 'kubelet', ...path],
      message: `${message}${on}`,
      action,
    }),
  );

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

/** Refuses kube-proxy's profiling together with `spec.monitoring`, because kube-proxy serves profiles on its metrics port, without authentication. */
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
export const plannedRules: readonly PlannedRule[] = [kubeletValues, kubeVipVersion, proxyProfiling];
