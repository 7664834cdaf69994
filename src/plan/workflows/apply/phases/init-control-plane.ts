import type { Node } from '../../../../desired/nodes.ts';
import type { View } from '../../../../facts/types.ts';
import { type HostId, OPERATOR } from '../../../../model/ids.ts';
import { liveNodeNamed } from '../../../../state/cluster-view.ts';
import { lacksControlPlanes, wasCleared } from '../../../../state/control-plane/control-plane.ts';
import { factIfKnown } from '../../../../state/fact.ts';
import { possibleServers } from '../../../../state/keys/encrypting-servers.ts';
import { hasExpiredServer } from '../../../../state/keys/expired-server.ts';
import { isKnown } from '../../../../state/last-applied.ts';
import { endpointChange } from '../../../../state/network/endpoint-change.ts';
import { situationOf } from '../../../../state/situation.ts';
import { etcdHandover } from '../../../../steps/etcd/etcd-cluster.ts';
import { keepsAdoptedManifest } from '../../../../steps/etcd/etcd-member.ts';
import { apiServersBack } from '../../../../steps/kubernetes/control-plane/api-servers-back.ts';
import { superAdminRemoved } from '../../../../steps/kubernetes/control-plane/super-admin.ts';
import { kubeadmConfigExisting } from '../../../../steps/kubernetes/kubeadm/kubeadm-config-existing.ts';
import { kubeadmConfigSettings } from '../../../../steps/kubernetes/kubeadm/kubeadm-config-settings.ts';
import { kubeadmInit } from '../../../../steps/kubernetes/kubeadm/kubeadm-init.ts';
import { dnsSpread } from '../../../../steps/kubernetes/node/dns-spread.ts';
import { podNetwork } from '../../../../steps/objects/pod-network.ts';
import { rightsGiven } from '../../../../steps/objects/rights-given.ts';
import { clusterInfo } from '../../../../steps/rotation/cluster-info.ts';
import type { AddStep } from '../../../candidate.ts';
import { removeUnusedFiles } from '../tasks/component-files.ts';
import { uploadConfig } from '../tasks/control-plane-maintenance.ts';
import { changeEndpoint, endEndpointChange, leaveProxies, removeProxies } from '../tasks/endpoint.ts';
import { clearFormerKeys, publishKeys } from '../tasks/key-rotation.ts';
import { signKubelets } from '../tasks/kubelet-serving.ts';
import {
  balancerLosesMachine,
  hasLeavingPeer,
  installBalancer,
  removeFromBalancer,
  verifyEndpoint,
} from '../tasks/load-balancer.ts';
import { putBackObjects } from '../tasks/lost-objects.ts';
import { storeSecretKeys } from '../tasks/secret-keys.ts';
import { bootstrapMembers, setInitialClusterExisting } from '../tasks/stacked-etcd.ts';
import { joinNodes, verifyNodes } from './configure-nodes.ts';
import { joinControlPlanes } from './join-control-planes.ts';
import { type PlanContext, prepareHosts } from './prepare-hosts.ts';
import { removeMachines } from './remove-machines.ts';

/**
 * Lists the steps for control planes and workers, in the order of the page "Creating Highly Available Clusters with kubeadm". They wait for the last steps that
 * set up an external etcd, whose step keys are in `etcd`. Returns the keys of the last steps for the cluster.
 */
export function makeCluster(view: View, identity: string, etcd: readonly string[], add: AddStep): readonly string[] {
  const context = prepareHosts(view, identity, add);
  const controlPlanes = inOrder(context);
  const [first] = controlPlanes;
  if (first === undefined) return [...etcd, ...context.cleared];

  const begun = initControlPlane(context, first, [...etcd, ...context.repaired.values(), ...context.cleared]);
  if (situationOf(view).api === 'silent') return [repairApiServers(context, begun)];
  const whole = putBackObjects(view, begun, add);
  const open = configureCluster(context, first, [...whole, ...signKubelets(view, 'first', whole, add)]);
  const control = joinControlPlanes(context, controlPlanes, open);
  removeUnusedFiles(view, [...control.joined, ...control.hardened], add);
  const direct = leaveProxies(context, [...control.joined, ...control.hardened, ...control.carried]);
  const joined = joinNodes(context, open, { ...control, joined: [...control.joined, ...direct] });
  const network = joinsFirst(context)
    ? [add(podNetwork, OPERATOR, joined.settings, 'its failure must stop no join')]
    : [];
  const kept = endEndpointChange(view, [...joined.kept, ...network], add);
  const seen = verifyNodes(context, clearFormerKeys(view, [...joined.settings, ...control.carried, ...kept], add));
  removeProxies(context, seen.reached);
  const away = initHosts(view, first).map((on) =>
    add(superAdminRemoved, on, [seen.ready], 'nothing needs it any more'),
  );
  const moved = balancerLosesMachine(view) ? removeFromBalancer(context, seen.reached) : [];
  const left = removeMachines(view, [...publishKeys(view, seen.reached, add), ...moved, ...away], add);
  const last = control.hardensLast ? setInitialClusterExisting(context, view.desired.members, left) : left;
  // No step waits for `rightsGiven`, because it can fail for hours. It creates role bindings and resource quotas, and a namespace refuses them while it is
  // being deleted.
  add(rightsGiven, OPERATOR, seen.reached, 'users need their permissions to work with the cluster');
  if (!context.stacked || view.desired.cluster.phase === 'handed-over') return [...last, ...spreadDns(context, left)];
  const handed = add(etcdHandover, OPERATOR, seen.reached, 'from now on an empty data directory means lost data');
  return [handed, ...spreadDns(context, [handed]), ...away];
}

/**
 * Returns the machines on which `kubeadm init` may have run. One is `first`, the control plane that this plan handles first. The other is the control plane at
 * the top of cluster.yaml's list. They are the same machine, unless the control plane at the top is damaged.
 */
function initHosts({ desired, facts }: View, first: Node): readonly HostId[] {
  // The caller removes super-admin.conf from these machines, but an adopted cluster keeps that file.
  if (desired.cluster.adoptedAt !== undefined) return [];
  const [listed = first.host] = desired.controlPlanes.keys();
  const hasFile = factIfKnown(facts, listed, 'node')?.kubeconfigs.has('super-admin') === true;
  return hasFile && listed !== first.host ? [first.host, listed] : [first.host];
}

/**
 * Returns the control planes in the order of their steps. An existing control plane comes first if there is one, because keelson reads the cluster's state from
 * the first control plane, and the others join through it.
 */
function inOrder({ view, made, standing }: PlanContext): readonly Node[] {
  const controlPlanes = view.desired.nodes.filter((node) => node.role === 'control-plane');
  if (!made) return controlPlanes;
  const stands = ({ host }: Node): boolean => isKnown(view, host) && standing.some((node) => node.host === host);
  // Control planes from the last apply normally come before new ones. While no API server answers, old and new ones rank the same. In that case the plan only
  // tries to get an API server running, and no machine joins through the first control plane.
  const others = situationOf(view).api === 'silent' ? () => 1 : ({ host }: Node) => (isKnown(view, host) ? 1 : 2);
  const rank = (node: Node): number => (stands(node) ? 0 : others(node));
  return controlPlanes.toSorted((a, b) => rank(a) - rank(b));
}

/**
 * Whether this apply replaces all control planes at once. That means that every existing control plane leaves the cluster, and that each control plane in
 * cluster.yaml is a new machine or was cleared with `kubeadm reset`.
 */
export function replacesAllControlPlanes({ view, made }: PlanContext, first: Node): boolean {
  return made && (!isKnown(view, first.host) || (situationOf(view).api === 'answers' && wasCleared(view, first.host)));
}

/** Lists the steps for the first control plane, and for the load balancer that it needs. */
function initControlPlane(context: PlanContext, first: Node, before: readonly string[]): readonly string[] {
  const { view, add, place, begin, keys } = context;
  if (replacesAllControlPlanes(context, first) && !lacksControlPlanes(view))
    return [...before, ...context.encryption.begin([keys, ...before])];
  const own = place(first.host);
  // The load balancer is not set up yet if old control planes are still to be removed. They keep the virtual IP until the new ones can take over.
  const balanced = hasLeavingPeer(view) ? [] : installBalancer(view, first.host, begin, keys, add);
  const founded = bootstrapMembers(context, own);
  const served = [...own, ...founded, ...before];
  const encrypted = context.encryption.begin(served);
  const keyed = [
    ...storeSecretKeys(context, first.host, served),
    ...encrypted,
    ...context.encryption.give(first.host, encrypted),
  ];
  return [
    add(kubeadmInit, first.host, [...own, ...founded, ...keyed, ...balanced, ...before], 'the cluster begins here'),
  ];
}

/**
 * Lists the steps for the case that no API server answers, so that the cluster's state is unknown. The steps repair the machines as far as possible, and then
 * wait for an API server.
 */
function repairApiServers(context: PlanContext, begun: readonly string[]): string {
  const { view, add, stacked, upkeep } = context;
  const known = view.desired.members.filter(({ host }: { host: HostId }) => isKnown(view, host));
  // All API servers get their certificates before anything restarts. A kubelet that has not reached its API server since its start stops no static pod.
  // An adopted member is the exception: it keeps its manifest only until an API server answers, so a later step would restart it unplanned.
  const hardensFirst = known.some(({ host }) => keepsAdoptedManifest(view, host));
  const harden = (after: readonly string[]) => (stacked ? setInitialClusterExisting(context, known, after) : after);
  const hard = hardensFirst ? upkeep.issue(harden(begun)) : harden(upkeep.issue(begun));
  // A leaving member keeps its expired certificates, and no component may restart beside it. The next plan removes that member first.
  const onlyIssues = situationOf(view).etcd === 'stopped' && known.some(({ host }) => hasExpiredServer(view, host));
  const kept = onlyIssues ? upkeep.start(hard) : upkeep.keep(hard);
  return add(apiServersBack, OPERATOR, kept, 'the cluster’s objects cannot be read until then');
}

/** The steps for the whole cluster that must be finished before a machine can join. */
export interface OpenCluster {
  /** The keys of the steps that a join must wait for. These steps install the pod network, and ensure that the control plane endpoint answers. */
  readonly reached: readonly string[];
  /** Whether the cluster existed before this plan, at least in part. cluster.yaml may have changed since. */
  readonly upkept: boolean;
  readonly replaced: boolean;
}

/** Lists the steps that update kubeadm's ConfigMaps, install the pod network, and make sure that the endpoint answers. */
function configureCluster(context: PlanContext, first: Node, begun: readonly string[]): OpenCluster {
  const { view, add, made, stacked } = context;
  const replaced = replacesAllControlPlanes(context, first);
  const upkept = made || situationOf(view).api === 'answers';
  const told = upkept
    ? [...uploadConfig(begun, add), add(clusterInfo, OPERATOR, begun, 'kubeadm join reads it')]
    : replaceRestoredSettings(view, begun, add);
  const why = 'a wiped control plane would bootstrap a cluster of its own';
  const safe = stacked ? [add(kubeadmConfigExisting, OPERATOR, begun, why)] : [];
  // If the control plane endpoint changes, the pod network is applied afterwards, because it may refer to the endpoint.
  const changed =
    endpointChange(view) === null ? null : changeEndpoint(context, first.host, [...begun, ...safe, ...told]);
  const before = changed ?? [...begun, ...safe, ...told];
  const network = joinsFirst(context) ? before : [add(podNetwork, OPERATOR, before, 'nodes are Ready only with it')];
  const answers = replaced || changed !== null ? [] : verifyEndpoint(view, first.host, [...begun, ...safe], add);
  return { reached: [...network, ...answers], upkept, replaced };
}

/** Whether new workers join before the pod network changes. They can use the present one, on which all other nodes are Ready. */
function joinsFirst({ view, made }: PlanContext): boolean {
  const { nodes, cluster, leaving } = view.desired;
  const joining = nodes.filter(({ host }) => !isKnown(view, host));
  return (
    made &&
    (cluster.seed ?? endpointChange(view)) === null &&
    joining.length > 0 &&
    [...joining, ...leaving].every(({ role }) => role === 'worker') &&
    nodes.every((node) => joining.includes(node) || liveNodeNamed(view, node.name)?.ready === true)
  );
}

/**
 * Lists the step that updates kubeadm's ConfigMap after a restore, if only etcd was lost. The restored ConfigMap has the backup's version and settings, and
 * `kubeadm init` does not run again to replace them. Without this step, new control planes would join with those old values.
 */
function replaceRestoredSettings(view: View, after: readonly string[], add: AddStep): readonly string[] {
  const { cluster, controlPlanes } = view.desired;
  if (cluster.seed === null || controlPlanes.size < 2 || possibleServers(view).length === 0) return [];
  return [add(kubeadmConfigSettings, OPERATOR, after, 'new control planes need these settings to join')];
}

function spreadDns({ view, add }: PlanContext, after: readonly string[]): readonly string[] {
  const { nodes } = view.desired;
  return nodes.length > 1 && view.desired.podNetwork.isInstalled
    ? [add(dnsSpread, OPERATOR, after, 'DNS lookups keep working when any one machine is lost')]
    : [];
}
