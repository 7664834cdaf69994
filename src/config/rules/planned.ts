import { ofEachKubelet, type PatchesByHost } from '../kubelet/machines.ts';
import { kubeletProblems } from '../kubelet/problems.ts';
import type { ClusterConfig } from '../schema.ts';
import type { FieldProblem } from '../yaml/issues.ts';

type PlannedRule = (config: ClusterConfig, patches: PatchesByHost) => readonly FieldProblem[];

/** Refuses values of spec.kubelet with which a kubelet exits. Values that a patch sets are reported with their patch. */
const kubeletValues: PlannedRule = (config, patches) =>
  ofEachKubelet(config, patches, (own) => kubeletProblems(config, own).filter(({ patch }) => patch === undefined)).map(
    ({ found: { path, message, action }, on }) => ({
      code: 'config.invalid-value',
      path: ['spec', 'kubelet', ...path],
      message: `${message}${on}`,
      action,
    }),
  );

/**
 * Rules that stop `validate`, `render` and every plan, but not the reading of cluster.yaml. So `status` and `backup create` still work for a cluster that has
 * such a setting. They get the whole configuration, with its defaults and its patches.
 */
export const plannedRules: readonly PlannedRule[] = [kubeletValues];
