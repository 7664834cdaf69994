import type { View } from '../facts/types.ts';
import { desiredNode } from '../state/cluster-view.ts';
import { liveNode } from '../steps/drain/displaced-pods.ts';
import { endpointUsed } from '../steps/kubernetes/control-plane/endpoint-change.ts';
import { kubeletServing } from '../steps/kubernetes/kubelet/kubelet-serving.ts';
import { nodeKubeletConfig } from '../steps/kubernetes/kubelet/node-kubelet-config.ts';
import { nodeReassigned } from '../steps/kubernetes/node/node-reassigned.ts';
import { nodeSettings } from '../steps/kubernetes/node/node-settings.ts';
import { kubeletKeys } from '../steps/rotation/kubelet-keys.ts';
import type { PlanResult } from './types.ts';

const KINDS = new Set(
  [nodeSettings, nodeReassigned, nodeKubeletConfig, kubeletServing, kubeletKeys, endpointUsed].map(({ kind }) => kind),
);

/** Returns the names of the running nodes that get new labels, taints or kubelet settings, or whose kubelet may restart. The risk of these steps depends on the nodes' pods. */
export function changedNodes(result: PlanResult, view: View): readonly string[] {
  const steps = result.ok ? result.plan.steps : [];
  const hosts = new Set(steps.flatMap(({ kind, on }) => (KINDS.has(kind) ? [on] : [])));
  return [...hosts].flatMap((on) => (liveNode(view, on) === undefined ? [] : [desiredNode(view, on).name]));
}
