import type { View } from '../facts/types.ts';
import type { HostId } from '../model/ids.ts';
import { isOfUpgrade } from '../plan/follow-up.ts';
import type { PlannedStep, PlanResult } from '../plan/types.ts';
import { unfinishedAdoption } from '../state/adoption/adoption.ts';
import { auditGrows } from '../state/control-plane/audit-log.ts';
import { nextEtcd } from '../state/etcd/etcd-change.ts';
import { factIfKnown } from '../state/fact.ts';
import { isKnownMachine } from '../state/nodes/known-machine.ts';
import { rebuildPhase } from '../state/nodes/rebuild.ts';
import { newTrial } from '../state/software/trial.ts';
import { etcdConverted } from '../steps/conversion/etcd-converted.ts';
import { etcdMemberRun } from '../steps/etcd/etcd-member.ts';
import { restoreStop } from '../steps/etcd/restore.ts';
import { controlPlaneComponent } from '../steps/kubernetes/control-plane/control-plane-component.ts';
import { drainsForKubelet, newThresholds, nodeKubeletConfig } from '../steps/kubernetes/kubelet/node-kubelet-config.ts';
import { kubeProxyConfig } from '../steps/kubernetes/node/kube-proxy-config.ts';
import { nodeDrain } from '../steps/kubernetes/node/node-drain.ts';
import { drainsForSettings, nodeReassigned } from '../steps/kubernetes/node/node-reassigned.ts';
import { WRITES } from '../steps/lib/types.ts';
import { oldNetworkRemoved } from '../steps/network/old-objects.ts';
import { networkChangeBegun, networkChangeEnded } from '../steps/network/replacement.ts';
import { machineRebooted } from '../steps/reboot/machine-rebooted.ts';
import { rebuildCleared, rebuildLeft } from '../steps/rebuild/node-cleared.ts';
import { movesRecorded } from '../steps/relocation/moves-recorded.ts';
import { controlPlaneUpgraded } from '../steps/upgrade/control-plane-upgraded.ts';
import { etcdPatched } from '../steps/upgrade/etcd-patch.ts';
import { trialPrepared } from '../steps/upgrade/trial-prepared.ts';

type Step = Pick<PlannedStep, 'kind' | 'on' | 'risk'> & Partial<Pick<PlannedStep, 'changes'>>;

const is = (step: Step, ...kinds: readonly { kind: string }[]): boolean => kinds.some(({ kind }) => kind === step.kind);

const beginsTrial = (step: Step, view: View): boolean => is(step, trialPrepared) && newTrial(view) !== undefined;

const beginsRebuild = (step: Step, view: View): boolean =>
  is(step, rebuildLeft, rebuildCleared) && rebuildPhase(view, step.on) === null;

/**
 * Says which steps need each safeguard, whichever command has planned them. The test of Services is missing here, because it is part of kube-proxy's rollout:
 * see steps/kube-proxy/rollout.ts.
 */
export const safeguards = {
  /** The preflight checks, before keelson first changes a machine. */
  preflight: ({ on }, view) => view.desired.cluster.phase === 'new' || isUntouched(view, on),
  /** The checks before a new Kubernetes version. They include those of its drains. */
  upgrade: (step) => isOfUpgrade(step),
  /** The checks before the trial of a new version. */
  trial: beginsTrial,
  /** The check that a node's pods can be evicted. */
  drain: (step, view) =>
    is(step, nodeDrain) ||
    beginsRebuild(step, view) ||
    (is(step, nodeReassigned) && drainsForSettings(view, step.on)) ||
    (step.risk !== 'safe' &&
      (is(step, machineRebooted) || (is(step, nodeKubeletConfig) && drainsForKubelet(view, step.on)))),
  /** The check that containerd holds nothing that the node cannot get again. */
  rebuild: beginsRebuild,
  /** The check that the audit log fits on its disk. A restore removes the API servers' manifests, so it must ask before. */
  auditSpace: (step, view) => is(step, controlPlaneComponent, controlPlaneUpgraded, restoreStop) && auditGrows(view),
  /** The check that a node has more free disk space than its new eviction thresholds demand. */
  evictionThresholds: (step, view) => is(step, nodeKubeletConfig) && newThresholds(view, step.on) !== null,
  /** The check that a static pod which is to restart has only one manifest. */
  oneManifest: (step) =>
    step.risk !== 'safe' && is(step, controlPlaneComponent, controlPlaneUpgraded, etcdMemberRun, etcdPatched),
  /** The check that the machine will not refuse to write a file. */
  safePaths: ({ changes = [] }) => changes.some((change) => WRITES in change),
  /** The check that nothing on the old pod network is needed to install the new one. */
  outage: (step) => is(step, oldNetworkRemoved),
  /** The check that the machines at new addresses are no copies. */
  oldAddresses: (step) => is(step, movesRecorded),
  /** A backup, before a new version stores data that the old one may be unable to read, and before the pod network is replaced. */
  backup: (step, view) =>
    is(step, controlPlaneUpgraded, etcdConverted, networkChangeBegun) ||
    beginsTrial(step, view) ||
    (is(step, etcdMemberRun) && nextEtcd(view) !== null),
  /** Test pods, and the wait for a healthy cluster. `apply` has them after safe steps too, because it promises a cluster that works. */
  podTest: ({ risk }) => risk !== 'safe',
} satisfies Record<string, (step: Step, view: View) => boolean>;

export type Safeguard = keyof typeof safeguards;

/** Returns the steps that need the safeguard. A refused plan has none. */
export function stepsNeeding(
  safeguard: Safeguard,
  { result, view }: { result: PlanResult; view: View },
): readonly PlannedStep[] {
  return result.ok ? result.plan.steps.filter((step) => safeguards[safeguard](step, view)) : [];
}

/** Whether the machine is new: keelson has never begun to set it up, and is not adopting it. */
export function isUntouched(view: View, host: HostId): boolean {
  const hasNoRecord = factIfKnown(view.facts, host, 'record')?.is === 'absent';
  return hasNoRecord && !isKnownMachine(view, host) && unfinishedAdoption(view) === undefined;
}

/** Returns the nodes that get a test pod after these steps. */
export function nodesChangedBy(steps: readonly Step[], { desired }: View): readonly HostId[] {
  const hosts = new Set(steps.map(({ on }) => on));
  const isEverywhere = steps.some((step) => is(step, kubeProxyConfig, networkChangeEnded));
  return desired.nodes.flatMap(({ host }) => (isEverywhere || hosts.has(host) ? [host] : []));
}
