import type { View } from '../facts/types.ts';
import { type Finding, finding } from '../model/finding.ts';
import type { RbacSubject } from '../model/rbac.ts';
import { subjectOf } from '../render/rights.ts';
import { liveCluster } from '../state/cluster-view.ts';
import { restoredOn } from '../state/etcd/restored-on.ts';
import { rightsGiven } from '../steps/objects/rights-given.ts';
import type { PlannedStep } from './types.ts';

/** Returns a warning for each new name in `spec.access.editors`, which the user must accept by that name. A restore only brings back earlier editors. */
export function rootEditors(steps: readonly PlannedStep[], view: View): readonly Finding[] {
  const { config, cluster } = view.desired;
  if (!steps.some(({ kind }) => kind === rightsGiven.kind) || cluster.seed !== null || restoredOn(view) !== undefined)
    return [];
  const { editors = [], admins = [] } = config.spec.access ?? {};
  const bound = [...(liveCluster(view)?.rights.values() ?? [])].flatMap(
    ({ object: { kind, metadata, subjects = [] } }) =>
      kind === 'ClusterRoleBinding' && ['keelson:editors', 'keelson:admins'].includes(metadata.name)
        ? (subjects as readonly RbacSubject[])
        : [],
  );
  const isBound = ({ kind, name, namespace }: RbacSubject): boolean =>
    bound.some((one) => one.kind === kind && one.name === name && one.namespace === namespace);
  return editors
    .filter((name) => !admins.includes(name) && !isBound(subjectOf(name)))
    .map((name) => {
      const message = `${name} becomes an editor of kube-system too, and so can become root on every node`;
      const action = `List ${name} as an editor in spec.namespaces instead. Or accept this with --allow-root.`;
      return { ...finding('access.editor-root', 'warning', message, { action }), consent: { risk: 'root', name } };
    });
}
