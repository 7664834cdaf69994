import { components } from '../../../desired/components.ts';
import type { View } from '../../../facts/types.ts';
import { type HostId, OPERATOR } from '../../../model/ids.ts';
import { compareVersions } from '../../../model/version.ts';
import { awaitedOn, isAwaited } from '../../../state/awaited-programs.ts';
import { isContainerdDown, runsOtherContainerd } from '../../../state/bundle-runtime.ts';
import { mendable } from '../../../state/certificates.ts';
import { clusterOf } from '../../../state/cluster-view.ts';
import { componentProblem, notAtWork } from '../../../state/components-at-work.ts';
import { isClosed } from '../../../state/cordoned.ts';
import { isKnown } from '../../../state/last-applied.ts';
import { lossOf } from '../../../state/lost-member.ts';
import { memberHealth } from '../../../state/member-health.ts';
import { leaderOf } from '../../../state/quorum.ts';
import {
  hasReached,
  hasToJoinAgain,
  isControlPlaneAt,
  kubeletVersion,
  minorsOnTheWay,
  standingControlPlanes,
  type VersionChange,
} from '../../../state/upgrade.ts';
import { workersAtOnce } from '../../../state/worker-budget.ts';
import { etcdCertificates } from '../../../steps/etcd/etcd-certificates.ts';
import { etcdMemberReplace } from '../../../steps/etcd/etcd-member-join.ts';
import { controlPlaneComponent } from '../../../steps/kubernetes/control-plane/control-plane-component.ts';
import { bundleImages, containerRuntime, runtimePrograms } from '../../../steps/machine/software.ts';
import { controlPlaneUpgraded } from '../../../steps/upgrade/control-plane-upgraded.ts';
import { versionOnTheWay } from '../../../steps/upgrade/new-programs.ts';
import { packagesUpgraded } from '../../../steps/upgrade/next-packages.ts';
import { clusterSettingsUpgraded, nodeSettingsUpgraded } from '../../../steps/upgrade/settings-upgraded.ts';
import { upgradePrepared } from '../../../steps/upgrade/upgrade-prepared.ts';
import { upgradeRemoved } from '../../../steps/upgrade/upgrade-removed.ts';
import { versionRecorded } from '../../../steps/upgrade/version-recorded.ts';
import { workerUpgraded } from '../../../steps/upgrade/worker-upgraded.ts';
import { type Add, type Candidate, candidateList } from '../../candidate.ts';
import { giveFiles } from './component-files.ts';
import { encryptionKeys } from './encryption.ts';
import { upgradeMembers } from './external-etcd.ts';
import { forgetDead } from './leaving.ts';
import { joinReplacements } from './replacements.ts';

/**
 * Lists the steps that change the Kubernetes version of an existing cluster. All other changes of cluster.yaml wait for the next plan.
 *
 * Nothing is stopped until the new programs have accepted the present settings on every machine. The engine ensures this: it runs all ready safe steps first,
 * and starts no disruptive step after a failure.
 *
 * Control planes are upgraded one by one, and then the cluster's settings. This repeats for each intermediate minor version. Workers come last, because a
 * kubelet must never be newer than an API server. Several workers change at once if their budget allows it. In a downgrade, workers come first.
 */
export function upgradeCandidates(view: View, change: VersionChange): readonly Candidate[] {
  const { found, add } = candidateList();
  const hops = hopsOf(view, change);
  const hop = hops.at(-1) ?? change;
  // A member with a damaged or expired certificate counts as unhealthy, and would not start again after its upgrade.
  const damaged = view.desired.members.map(({ host }) => host).filter((on) => mendable(view, on));
  const mended = new Map(damaged.map((on) => [on, add(etcdCertificates, on, [], 'etcd would not start again')]));
  const repaired = [...mended.values()];
  const cleared = clusterOf(view) === null ? repaired : forgetDead(view, repaired, add);
  const servers = inOrder(view);
  // Machines that have yet to join are not included, because they join later with the new version.
  const workers = view.desired.nodes
    .filter(({ host, role }) => role === 'worker' && isKnown(view, host) && !hasToJoinAgain(view, host))
    .map(({ host }) => host);
  const imported = importInTurn(view, [...servers, ...workers], cleared, add);
  // After a restore, etcd's data may need encryption keys that the control planes no longer have.
  const encryption = encryptionKeys(view, () => [], add);
  const keyed = encryption.begin(cleared);
  const filesOf = (on: HostId) => giveFiles(view, on, [...(imported.get(on) ?? cleared), ...keyed], add);
  const prepared = new Map([
    ...servers.map((on) => [on, prepare(on, hops, filesOf(on), add)] as const),
    ...workers.map((on) => [on, prepare(on, [hop], imported.get(on) ?? cleared, add)] as const),
  ]);

  // The preparation of workers is left out here: with a thousand workers, the `needs` of each later step would list all of them.
  let last: readonly string[] = [...repaired, ...servers.flatMap((on) => prepared.get(on) ?? [])];
  // Members with lost or damaged data are replaced first, because no other member may restart while they are unhealthy.
  if (view.desired.config.spec.etcd.topology === 'stacked')
    for (const on of servers.filter((host) => lossOf(view, host) !== null))
      last = [add(etcdMemberReplace, on, last, 'it counts against the quorum')];
  last = joinReplacements(view, hop, last, add);
  // If a control plane already has the new version but does not work, its components are restarted with the present settings of cluster.yaml.
  for (const on of servers.filter((host) => isControlPlaneAt(view, host, hop)))
    for (const component of components.filter((name) => componentProblem(view, on, name) !== null))
      last = [add(controlPlaneComponent, on, last, 'it does not work with its new version', { component })];
  const isWayBack = compareVersions(hop.to, hop.from) < 0;
  // In a downgrade, the kubelet changes first, and containerd changes in the next plan.
  const withRuntime = (on: HostId, after: readonly string[]) =>
    isWayBack ? after : renewRuntime(view, on, after, add);
  const upgraded = new Map<HostId, string>();
  const bringWorkers = (): void => {
    const ready = workers.filter((host) => !isAwaited(view, host, 'kubelet') && !isBeyond(view, host, hop));
    if (ready.length === 0) return;
    const why = 'a kubelet must not be newer than an API server';
    const begin = last;
    const atOnce = workersAtOnce(view);
    // The steps for containerd are not limited by the budget. Each waits for an earlier worker instead, so that a faulty containerd does not reach all workers.
    const renewed: string[] = [];
    last = ready.map((on) => {
      const isRenewed = !isWayBack && runsOtherContainerd(view, on);
      const turn = isRenewed ? (renewed[renewed.length - atOnce] ?? []) : [];
      const key = add(workerUpgraded, on, withRuntime(on, [prepared.get(on) ?? '', ...begin].concat(turn)), why, hop);
      upgraded.set(on, key);
      if (isRenewed) renewed.push(key);
      return key;
    });
  };
  if (isWayBack) bringWorkers();
  for (const one of hops) {
    // Each control plane gets containerd in its own turn: one that is down has to work again before another one is disturbed.
    for (const on of servers) {
      const begin = one === hops[0] ? withRuntime(on, last) : last;
      const key = add(controlPlaneUpgraded, on, begin, 'one control plane at a time', one);
      upgraded.set(on, key);
      last = [key];
    }
    last = bringSettings(servers, one, last, add);
    if (one !== hop) last = [add(versionRecorded, OPERATOR, last, 'an interrupted upgrade goes on from there', one)];
  }
  if (!isWayBack) bringWorkers();
  if (view.desired.software.source === 'packages')
    last = [
      ...last,
      ...[...upgraded].map(([on, key]) =>
        add(packagesUpgraded, on, [key], 'the machine runs their programs by then', hop),
      ),
    ];
  last = upgradeMembers(view, last, mended, add);
  if (awaitedOn(view, 'kubelet').length === 0) {
    const recorded = add(versionRecorded, OPERATOR, last, 'later changes are measured against it', hop);
    for (const on of [...servers, ...workers]) add(upgradeRemoved, on, [recorded], 'the disk may need the room');
  }
  return found;
}

/**
 * Whether a worker has to change in the other direction than the control planes, as when they go back to a version that it has not reached yet. The next plan
 * changes such a worker.
 */
function isBeyond(view: View, on: HostId, hop: VersionChange): boolean {
  const present = view.desired.software.source === 'preinstalled' ? null : kubeletVersion(view, on);
  return present !== null && compareVersions(present, hop.to) !== 0 && hasReached(present, hop);
}

/** Splits a version change into hops, one for each minor version, because control planes must not skip a minor version. */
function hopsOf(view: View, { from, to }: VersionChange): readonly VersionChange[] {
  const stops = [from, ...minorsOnTheWay(view, { to }).flatMap((minor) => versionOnTheWay(view, minor) ?? []), to];
  return stops.slice(1).map((stop, n) => ({ from: stops[n] ?? from, to: stop }));
}

/** Lists the steps that bring the cluster's settings, and then those of the other control planes, to the version `hop.to`. */
function bringSettings(
  [first, ...others]: readonly HostId[],
  hop: VersionChange,
  after: readonly string[],
  add: Add,
): readonly string[] {
  if (first === undefined) return after;
  const settled = [add(clusterSettingsUpgraded, first, after, 'all API servers understand the new settings now', hop)];
  return [...settled, ...others.map((on) => add(nodeSettingsUpgraded, on, settled, 'its kubelet is new already', hop))];
}

/** Lists the steps that install the bundle's containerd on a node before its kubelet changes. Adds nothing if the node already runs that containerd. */
function renewRuntime(view: View, on: HostId, after: readonly string[], add: Add): readonly string[] {
  return runsOtherContainerd(view, on)
    ? bringRuntime(on, after, 'the new kubelet may need the new containerd', add)
    : after;
}

function bringRuntime(on: HostId, after: readonly string[], why: string, add: Add): readonly string[] {
  return [add(containerRuntime, on, [add(runtimePrograms, on, after, why)], why)];
}

/**
 * Imports the bundle's images, and returns each machine's step. Machines with an etcd member take turns: an import keeps the disk busy, and writes to etcd wait
 * when that happens on a majority of the members. A containerd that does not run is replaced by the bundle's and started first.
 */
function importInTurn(
  view: View,
  hosts: readonly HostId[],
  after: readonly string[],
  add: Add,
): ReadonlyMap<HostId, readonly string[]> {
  if (view.desired.software.source !== 'bundle') return new Map();
  const started = hosts
    .filter((on) => isContainerdDown(view, on))
    .flatMap((on) => bringRuntime(on, after, 'no image can be imported without it', add));
  const begin = [...after, ...started];
  let turn: readonly string[] = begin;
  return new Map(
    hosts.map((on) => {
      const isMember = view.desired.hosts.has(on);
      const step = [add(bundleImages, on, isMember ? turn : begin, 'no registry is needed')];
      if (isMember) turn = step;
      return [on, step];
    }),
  );
}

/** Lists the steps that prepare a machine for the version of each hop. Returns the key of the last step. */
function prepare(on: HostId, hops: readonly VersionChange[], after: readonly string[], add: Add): string {
  const [last = ''] = hops.reduce(
    (before, hop) => [
      add(upgradePrepared, on, before, 'what the new programs refuse is found before anything ends', hop),
    ],
    after,
  );
  return last;
}

/**
 * Returns the control planes in upgrade order. Machines whose API server or etcd member is down come first, because their upgrade disturbs nobody. Machines
 * with another broken component follow, because no working one may stop before. Next is a machine that an interrupted run has cordoned, so that no two are
 * cordoned at once. The leader of etcd comes last, so that the leadership moves only once.
 */
function inOrder(view: View): readonly HostId[] {
  const down = new Set(notAtWork(view, 'kube-apiserver').map(({ host }) => host));
  const leader = leaderOf(view);
  const isMember = (host: HostId): boolean => view.desired.members.some((member) => member.host === host);
  const rank = (host: HostId): number => {
    if (down.has(host) || (isMember(host) && memberHealth(view, host) !== null)) return 0;
    if (components.some((name) => componentProblem(view, host, name) !== null)) return 1;
    return isClosed(view, host) ? 2 : host === leader ? 4 : 3;
  };
  return standingControlPlanes(view)
    .map(({ host }) => host)
    .toSorted((a, b) => rank(a) - rank(b));
}
