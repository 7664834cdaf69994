import { staticPodComponents } from '../../../../desired/components.ts';
import type { View } from '../../../../facts/types.ts';
import { type HostId, OPERATOR } from '../../../../model/ids.ts';
import { componentProblem, isBroken, unhealthyInstances } from '../../../../state/control-plane/component-health.ts';
import { joinsOrLeaves } from '../../../../state/control-plane/lost-control-plane.ts';
import { etcdStop } from '../../../../state/etcd/etcd-change.ts';
import { memberHealth } from '../../../../state/etcd/member-health.ts';
import { isToJoin } from '../../../../state/etcd/new-member.ts';
import { careOrder, leaderOf } from '../../../../state/etcd/quorum.ts';
import { restoredOn } from '../../../../state/etcd/restored-on.ts';
import { isKnown } from '../../../../state/last-applied.ts';
import { isInMaintenance } from '../../../../state/nodes/cordoned.ts';
import { situationOf } from '../../../../state/situation.ts';
import { awaitedOn } from '../../../../state/software/awaited-programs.ts';
import {
  hasToJoinAgain,
  intermediateMinors,
  isControlPlaneAt,
  isDowngrade,
  joinedControlPlanes,
  type VersionChange,
} from '../../../../state/software/upgrade.ts';
import { workersBehind } from '../../../../state/software/workers-behind.ts';
import { apiServersBack } from '../../../../steps/kubernetes/control-plane/api-servers-back.ts';
import { controlPlaneComponent } from '../../../../steps/kubernetes/control-plane/control-plane-component.ts';
import { controlPlaneUpgraded } from '../../../../steps/upgrade/control-plane-upgraded.ts';
import { etcdPatched } from '../../../../steps/upgrade/etcd-patch.ts';
import { intermediateVersion } from '../../../../steps/upgrade/new-programs.ts';
import { clusterSettingsUpgraded, nodeSettingsUpgraded } from '../../../../steps/upgrade/settings-upgraded.ts';
import { versionRecorded } from '../../../../steps/upgrade/version-recorded.ts';
import type { AddStep, StepKey, StepKeys } from '../../../candidate.ts';
import { excludedControlPlanes } from '../../../excluded-nodes.ts';
import type { ModeInput } from '../modes.ts';
import { upgradeMembers } from '../phases/external-etcd.ts';
import { writeComponentFiles } from '../tasks/component-files.ts';
import { encryptionKeys } from '../tasks/encryption.ts';
import { signKubelets } from '../tasks/kubelet-serving.ts';
import { importImages, upgradeRuntime } from '../tasks/machines.ts';
import { repairBeforeUpgrade } from '../tasks/repair-before-upgrade.ts';
import { joinReplacements } from '../tasks/replacements.ts';
import { installPackages, prepare, removeStaged, upgradeWorkers } from '../tasks/upgrade-workers.ts';

/**
 * Lists the steps that change the Kubernetes version of an existing cluster, apart from the nodes in `held`. Repairs and certificate renewals go first. Most
 * other changes of cluster.yaml wait for the next plan.
 *
 * Nothing is stopped until the new programs have accepted the current settings on every machine. The engine ensures this: it runs every safe step that can
 * start before any disruptive step, and starts no disruptive step after a failure.
 *
 * The order of the upgrade is:
 * - If etcd gets a new minor version, its members first get the patch release that etcd requires before that upgrade.
 * - The control planes are upgraded one by one, and then the cluster's settings. This repeats for each intermediate minor version.
 * - The new version is recorded before the workers are upgraded. If the run stops at a worker, the next run therefore has only workers to upgrade.
 *
 * In a downgrade, workers come first, because a kubelet must never be newer than an API server.
 */
export function upgradeCluster({ view, held, add }: ModeInput): void {
  const { change } = situationOf(view);
  if (change === null) return;
  const repairs = repairBeforeUpgrade(view, add);
  if (repairs === null) return;
  // A certificate renewal must never upgrade anything. Normally it puts all nodes in `held` to ensure this. A cluster with only etcd machines has no nodes, so
  // it needs this separate check.
  const onlyRenews = view.desired.renewal !== undefined && view.desired.nodes.length === 0;
  const waits = onlyRenews || excludedControlPlanes(view, held).length > 0;
  const way = hopsOf(view, change);
  const hop = way.at(-1) ?? change;
  // API servers may be only one minor version apart, so while one control plane is held back, the others are upgraded by only one minor version.
  const hops = waits ? way.slice(0, 1) : way;
  const servers = inOrder(view).filter((on) => !waits || !held.has(on));
  // Machines that have yet to join are not included, because they join later with the new version.
  const workers = view.desired.nodes
    .filter(({ host, role }) => role === 'worker' && isKnown(view, host) && !hasToJoinAgain(view, host))
    .map(({ host }) => host)
    .filter((on) => !waits || !held.has(on));
  const imported = importInTurn(view, [...servers, ...workers], repairs.cleared, add);
  // The control planes get the encryption keys before the upgrade. If etcd was restored from a backup, its data may be encrypted with older keys that the
  // control planes no longer have.
  const keyed = encryptionKeys(view, () => [], add).begin(repairs.cleared);
  const filesOf = (on: HostId) => writeComponentFiles(view, on, [...imported(on), ...keyed], add);
  const ready = servers.flatMap((on) => prepare(on, hops, filesOf(on), add));
  // `held` has the machines that this upgrade leaves at their old version. A held worker is still prepared if the upgrade passes through intermediate versions.
  // The worker needs the kube-proxy and CoreDNS images of those versions.
  const toPrepare = workers.filter((on) => !held.has(on) || way.length > 1);
  const prepared = toPrepare.map((on) => [on, prepare(on, [hop], imported(on), add)] as const);
  const unheld = new Map(prepared.filter(([on]) => !held.has(on)));

  const signed = signKubelets(view, 'first', repairs.cleared, add);
  // These steps do not depend on the preparation of the workers. Otherwise, with a thousand workers, each later step would have a thousand dependencies.
  let last = joinReplacements(view, hop, repairs.completeEtcd([...keyed, ...ready, ...signed]), add);
  last = restartComponents(view, hop, last, add);
  if (!waits || servers.length > 0) last = patchEtcd(view, last, add);
  // In a downgrade the workers go first, unless no API server answers (as after a restore). Draining a worker needs an API server.
  const workersFirst = isDowngrade(hop) && situationOf(view).api !== 'silent';
  const back = workersFirst ? upgradeWorkers(view, hop, unheld, last, add) : null;
  last = [...last, ...(back?.values() ?? [])];
  const upgraded = new Map<HostId, StepKey>();
  for (const one of hops) {
    const exchange = (after: StepKeys, on: HostId): StepKeys => {
      // Each control plane gets the new containerd right before its own upgrade. In a downgrade, containerd changes in the next plan.
      const begin = one === hops[0] && !isDowngrade(hop) ? upgradeRuntime(view, on, after, add) : after;
      const key = add(controlPlaneUpgraded, on, begin, 'one control plane at a time', one);
      upgraded.set(on, key);
      return [key];
    };
    const turns = servers.filter((on) => !held.has(on));
    // Broken control planes are upgraded before certificates and kubeconfigs are renewed. Renewing may restart components, which is allowed only when all
    // control planes work.
    last = turns.filter((on) => isBroken(view, on)).reduce(exchange, last);
    if (one === hops[0]) last = repairs.renew(last);
    last = turns.filter((on) => !isBroken(view, on)).reduce(exchange, last);
    if (waits) return;
    // kubeadm's new CoreDNS needs the pod network, and only an API server can show whether the restored one has an old endpoint.
    if (restoredOn(view) !== undefined && situationOf(view).api === 'silent') {
      add(apiServersBack, OPERATOR, last, 'the cluster’s objects cannot be read until then');
      return;
    }
    last = upgradeSettings(servers, one, last, add);
    if (one !== hop) last = [add(versionRecorded, OPERATOR, last, 'an interrupted upgrade resumes from there', one)];
  }
  const installed = [...upgraded].map(([on, key]) => installPackages(view, on, hop, key, add));
  last = upgradeMembers(view, [...last, ...installed], add);
  const isRecorded = awaitedOn(view, 'kubelet').every((on) => workersBehind(view).has(on) || hasToJoinAgain(view, on));
  if (isRecorded) last = [add(versionRecorded, OPERATOR, last, 'later changes are measured against it', hop)];
  const done = back ?? upgradeWorkers(view, hop, joinsOrLeaves(view) && isRecorded ? new Map() : unheld, last, add);
  if (!isRecorded) return;
  for (const on of servers) removeStaged(on, last, add);
  for (const [on, key] of done) removeStaged(on, [...last, key], add);
}

/** Lists the steps that upgrade each etcd member to the patch version that etcd requires before its next minor version. */
function patchEtcd(view: View, after: StepKeys, add: AddStep): StepKeys {
  const version = etcdStop(view);
  if (version === null) return after;
  return careOrder(view)
    .filter(({ host }) => !isToJoin(view, host))
    .reduce((last, { host }) => [add(etcdPatched, host, last, 'one member at a time', { version })], after);
}

/**
 * Lists the steps that restart control plane components that already have the new version but do not work. The components restart with the current settings.
 */
function restartComponents(view: View, hop: VersionChange, after: StepKeys, add: AddStep): StepKeys {
  let last = after;
  for (const on of inOrder(view).filter((host) => isControlPlaneAt(view, host, hop)))
    for (const component of staticPodComponents.filter((name) => componentProblem(view, on, name) !== null))
      last = [add(controlPlaneComponent, on, last, 'it does not work with its new version', { component })];
  return last;
}

/** Splits a version change into hops, one for each minor version, because control planes must not skip a minor version. */
function hopsOf(view: View, { from, to }: VersionChange): readonly VersionChange[] {
  const stops = [
    from,
    ...intermediateMinors(view, { to }).flatMap((minor) => intermediateVersion(view, minor) ?? []),
    to,
  ];
  return stops.slice(1).map((stop, n) => ({ from: stops[n] ?? from, to: stop }));
}

/**
 * Lists the steps that update the cluster's settings to the version `hop.to` on the first control plane, and then the node settings of the other control
 * planes.
 */
function upgradeSettings(
  [first, ...others]: readonly HostId[],
  hop: VersionChange,
  after: StepKeys,
  add: AddStep,
): StepKeys {
  if (first === undefined) return after;
  const settled = [add(clusterSettingsUpgraded, first, after, 'all API servers understand the new settings now', hop)];
  return [...settled, ...others.map((on) => add(nodeSettingsUpgraded, on, settled, 'its kubelet is new already', hop))];
}

/**
 * Adds the steps that import the bundle's images. Returns a function that tells, for a machine, which steps later work must wait for.
 * Machines with an etcd member import one at a time, because an import keeps the disk busy. Writes to etcd would stall if a majority of the members had busy
 * disks.
 */
export function importInTurn(
  view: View,
  hosts: readonly HostId[],
  after: StepKeys,
  add: AddStep,
): (on: HostId) => StepKeys {
  const imported = new Map<HostId, StepKeys>();
  let turn = after;
  for (const on of hosts) {
    const isMember = view.desired.hosts.has(on);
    const last = importImages(view, on, isMember ? turn : after, add);
    if (isMember) turn = last;
    imported.set(on, last);
  }
  return (on) => imported.get(on) ?? after;
}

/**
 * Returns the control planes in upgrade order. Machines whose API server or etcd member is down come first, because their upgrade disturbs nobody. Machines
 * with another broken component follow, because no working control plane may stop while they are broken. Next is a machine that an interrupted run has
 * cordoned, so that no two are cordoned at once. The leader of etcd comes last, so that the leadership moves only once.
 */
function inOrder(view: View): readonly HostId[] {
  const down = new Set(unhealthyInstances(view, 'kube-apiserver').map(({ host }) => host));
  const leader = leaderOf(view);
  const isMember = (host: HostId): boolean => view.desired.members.some((member) => member.host === host);
  const rank = (host: HostId): number => {
    if (down.has(host) || (isMember(host) && memberHealth(view, host) !== null)) return 0;
    if (isBroken(view, host)) return 1;
    return isInMaintenance(view, host) ? 2 : host === leader ? 4 : 3;
  };
  return joinedControlPlanes(view)
    .map(({ host }) => host)
    .toSorted((a, b) => rank(a) - rank(b));
}
