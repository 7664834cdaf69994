import { staticPodComponents } from '../../desired/components.ts';
import type { View } from '../../facts/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { liveCluster, liveNodeNamed } from '../../state/cluster-view.ts';
import { unhealthyInstances } from '../../state/control-plane/component-health.ts';
import { memberHealth } from '../../state/etcd/member-health.ts';
import { isToJoin } from '../../state/etcd/new-member.ts';
import { restoredOn } from '../../state/etcd/restored-on.ts';
import { hasBegun, type VersionChange } from '../../state/software/upgrade.ts';
import { pressureText } from '../common/nodes.ts';
import { CONTROL_PLANE_LABEL } from '../status/kubernetes.ts';
import type { UpgradeCheck } from './types.ts';

/**
 * Finds etcd members, control planes and nodes that do not work. Before the upgrade, each finding is an error. Once the upgrade has begun, it is only a
 * warning: the upgrade itself may have stopped the component, and resumes with that machine. Machines that have yet to join are left out.
 */
export const health: UpgradeCheck = ({ view, change }) => {
  const begun = mustGoOn(view, change);
  const severity = begun ? 'warning' : 'error';
  const action = begun
    ? 'Run keelson apply: the interrupted upgrade resumes, and begins with this machine.'
    : `If the machine was only busy, run the same command again. Otherwise set spec.kubernetesVersion back to ${change.from} and run keelson apply, which repairs the machine. Upgrade afterwards.`;
  const members = view.desired.members.flatMap(({ host }) => {
    const why = isToJoin(view, host) ? null : memberHealth(view, host);
    if (why === null) return [];
    return [
      finding('upgrade.unhealthy', severity, `the member of etcd on ${host} does not work: ${why}`, { host, action }),
    ];
  });
  const servers = staticPodComponents.flatMap((component) =>
    unhealthyInstances(view, component).map(({ host, why }) =>
      finding('upgrade.unhealthy', severity, `${component} on ${host} does not work: ${why}`, { host, action }),
    ),
  );
  const nodes = view.desired.nodes.flatMap(({ host, name, role }) => {
    const node = liveNodeNamed(view, name);
    if (node === undefined || node.ready) return [];
    const own = begun && role === 'control-plane' ? { action } : {};
    return [finding('upgrade.unhealthy', 'warning', `the node ${name} is not Ready: ${node.why}`, { host, ...own })];
  });
  return [...members, ...servers, ...nodes, ...underPressure(view), ...unlisted(view, severity)];
};

/**
 * Whether this apply continues an interrupted upgrade or follows a restore. Either may have left components stopped, so the apply must run even if the cluster
 * is unhealthy.
 */
export function mustGoOn(view: View, change: VersionChange): boolean {
  return hasBegun(view, change) || restoredOn(view) !== undefined;
}

/** Finds working control planes that keelson does not know. They would not be upgraded, so kubelets would become newer than their API servers. */
function unlisted(view: View, severity: Finding['severity']): readonly Finding[] {
  const { nodes, leaving, away } = view.desired;
  const known = new Set<string>([
    ...nodes.map(({ name }) => name),
    ...leaving.map(({ host }) => host),
    ...away.map(({ id }) => id),
  ]);
  return [...(liveCluster(view)?.nodes ?? [])]
    .filter(([name, { ready, labels }]) => ready && labels[CONTROL_PLANE_LABEL] !== undefined && !known.has(name))
    .map(([name]) =>
      finding(
        'upgrade.unhealthy',
        severity,
        `the control plane ${name} is not in cluster.yaml, so keelson would not upgrade it`,
        {
          action: `If a colleague has added ${name}, get the newest cluster.yaml and vault. Otherwise add ${name} to cluster.yaml before the upgrade.`,
        },
      ),
    );
}

/**
 * Finds nodes under resource pressure. They accept no new pods, and may delete newly pulled images. On a control plane this is an error, even in a resumed
 * upgrade.
 */
function underPressure(view: View): readonly Finding[] {
  return view.desired.nodes.flatMap(({ host, name, role }) => {
    const { pressures = [] } = liveNodeNamed(view, name) ?? {};
    if (pressures.length === 0) return [];
    const message = pressureText(name, pressures);
    const action = `Free the resource that ${host} is short of, and wait until keelson status no longer reports the pressure: the kubelet needs five minutes. Then run the same command again.`;
    return [finding('upgrade.unhealthy', role === 'worker' ? 'warning' : 'error', message, { host, action })];
  });
}
