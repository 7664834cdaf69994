import type { View } from '../../../facts/types.ts';
import { type Finding, refusal } from '../../../model/finding.ts';
import type { HostId } from '../../../model/ids.ts';
import { situationOf } from '../../../state/situation.ts';
import { awaitedOn, needsManualInstall } from '../../../state/software/awaited-programs.ts';
import {
  hasReached,
  isControlPlaneAt,
  isDowngrade,
  kubeletVersion,
  type VersionChange,
} from '../../../state/software/upgrade.ts';
import { workersBehind, workersChangeOf } from '../../../state/software/workers-behind.ts';
import { isSettled } from '../../../steps/upgrade/settings-upgraded.ts';

/**
 * Returns a refusal that names the preinstalled programs that the user has to install next. kubeadm comes first, on all machines, because no service runs it. A
 * kubelet may restart at any time, and must never be newer than its API server. So in an upgrade the kubelets come after all control planes have the new
 * version. In a downgrade they come before the control planes change.
 */
export function awaitedPrograms(view: View, change: VersionChange): readonly Finding[] {
  const kubelets = awaitedOn(view, 'kubelet');
  // During an upgrade, old kubelets do not cause this refusal if they are only on workers. keelson records the cluster's new version anyway, and upgrades these
  // workers later.
  const isDue = isDowngrade(change) || (!isWorkLeft(view, change) && kubelets.some((on) => !isWorker(view, on)));
  return nextToInstall(view, change, awaitedOn(view, 'kubeadm'), isDue ? kubelets : []);
}

/** Returns a refusal that names the preinstalled programs that the user must still install on workers with an older version. */
export function awaitedOnWorkers(view: View, held: ReadonlySet<HostId>): readonly Finding[] {
  const change = workersChangeOf(view, held);
  if (change === null || situationOf(view).goal !== 'converge') return [];
  const lacking = (program: 'kubeadm' | 'kubelet') =>
    awaitedOn(view, program).filter((on) => workersBehind(view).has(on) && !held.has(on));
  return nextToInstall(view, change, lacking('kubeadm'), lacking('kubelet'));
}

function isWorker({ desired }: View, on: HostId): boolean {
  return desired.nodes.some(({ host, role }) => host === on && role === 'worker');
}

function nextToInstall(
  view: View,
  change: VersionChange,
  kubeadms: readonly HostId[],
  kubelets: readonly HostId[],
): readonly Finding[] {
  const { to } = change;
  if (kubeadms.length > 0) {
    const message = `Kubernetes ${to} first needs the kubeadm of that version, which is not installed on ${kubeadms.join(', ')}`;
    const leave = isDowngrade(change) ? '' : ' Leave the kubelets as they are: keelson tells you when to upgrade them.';
    const action = `Install kubeadm ${to} on ${these(kubeadms)}, in any order: no service uses it.${leave} Then run the same command again.`;
    return [{ ...refusal('upgrade.programs-awaited', message), action }];
  }
  const [next, ...others] = kubelets;
  if (next === undefined) return [];
  const message = `the kubelet ${to} must be installed next on ${next}${others.length === 0 ? '' : `, then on ${others.join(', ')}`}`;
  const isNode = view.desired.nodes.some(({ host }) => host === next);
  const restarts = isNode ? 'drains the node, and restarts it' : 'restarts it together with etcd';
  const action = `Install kubelet ${to} on ${next}, without restarting it, and run the same command again: keelson ${restarts}. Several machines may get it at once.`;
  return [{ ...refusal('upgrade.programs-awaited', message), action }];
}

function these(hosts: readonly HostId[]): string {
  return hosts.length === 1 ? 'this machine' : 'these machines';
}

/** Whether `apply` can make progress with the programs that are already installed. */
function isWorkLeft(view: View, change: VersionChange): boolean {
  return view.desired.nodes.some(({ host, role }) => {
    if (role === 'control-plane') return !isControlPlaneAt(view, host, change) || !isSettled(view, host, change);
    const present = kubeletVersion(view, host);
    return (
      !needsManualInstall(view, host, 'kubelet') &&
      !(present !== null && hasReached(present, change) && isSettled(view, host, change))
    );
  });
}
