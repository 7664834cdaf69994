import type { KubeObject } from '../../model/kube-object.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { etcdClusterFacts } from './set.ts';

interface Taint {
  key: string;
  value?: string;
  effect: string;
}

type Toleration = NonNullable<EtcdClusterView['desired']['config']['spec']['pods']['tolerations']>[number];

/** Returns the number of nodes on which a member can be scheduled; null when the user may not read nodes. Each member needs a node of its own. */
export function nodesForMembers(view: EtcdClusterView): number | null {
  const { nodes } = etcdClusterFacts(view);
  const { nodeSelector = {}, tolerations = [] } = view.desired.config.spec.pods;
  if (nodes === null) return null;
  return nodes.filter((node) => isSelected(node, nodeSelector) && takesPods(node, tolerations)).length;
}

function isSelected({ metadata: { labels = {} } }: KubeObject, selector: Readonly<Record<string, string>>): boolean {
  return Object.entries(selector).every(([name, value]) => labels[name] === value);
}

function takesPods({ spec }: KubeObject, tolerations: readonly Toleration[]): boolean {
  const { unschedulable = false, taints = [] } = (spec ?? {}) as { unschedulable?: boolean; taints?: readonly Taint[] };
  const barring = taints.filter(({ effect }) => effect !== 'PreferNoSchedule');
  return !unschedulable && barring.every((taint) => tolerations.some((one) => tolerates(one, taint)));
}

function tolerates({ key, operator, value, effect }: Toleration, taint: Taint): boolean {
  if (key !== undefined && key !== taint.key) return false;
  if (effect !== undefined && effect !== taint.effect) return false;
  return operator === 'Exists' || (value ?? '') === (taint.value ?? '');
}
