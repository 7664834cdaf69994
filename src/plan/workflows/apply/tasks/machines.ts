import { hasKubelet } from '../../../../desired/needed-programs.ts';
import { paths } from '../../../../desired/paths.ts';
import type { Leaving } from '../../../../desired/types.ts';
import type { View } from '../../../../facts/types.ts';
import type { HostId } from '../../../../model/ids.ts';
import { isBootstrapped } from '../../../../ports/vault.ts';
import { keepsRuntime } from '../../../../state/adoption/adopted-software.ts';
import { desiredNode } from '../../../../state/cluster-view.ts';
import { factIfKnown, fileExists } from '../../../../state/fact.ts';
import { hasRepairableCertificates } from '../../../../state/keys/certificates.ts';
import { flagsWithNodeName, hasMoved, wrongNodeName } from '../../../../state/nodes/kubelet-flags.ts';
import { isUnreachable } from '../../../../state/nodes/leaving-machine.ts';
import { lostKubeletFiles } from '../../../../state/nodes/lost-kubelet-files.ts';
import { machineFacts } from '../../../../state/nodes/reboot.ts';
import { situationOf } from '../../../../state/situation.ts';
import { isContainerdDown, runsOtherContainerd } from '../../../../state/software/bundle-runtime.ts';
import { changeOn, hasOldKubelet, isUnfinished, workersBehind } from '../../../../state/software/workers-behind.ts';
import { etcdCertificates } from '../../../../steps/etcd/etcd-certificates.ts';
import { concernPatches, kubeadmPatches } from '../../../../steps/kubernetes/kubeadm/kubeadm-patches.ts';
import { kubeletCertificate } from '../../../../steps/kubernetes/kubelet/kubelet-certificate.ts';
import { kubeletFiles } from '../../../../steps/kubernetes/kubelet/kubelet-files.ts';
import { nodeAddress } from '../../../../steps/kubernetes/kubelet/node-address.ts';
import { nodeKubeconfig } from '../../../../steps/kubernetes/kubelet/node-kubeconfig.ts';
import { nodeKubelet } from '../../../../steps/kubernetes/kubelet/node-kubelet.ts';
import { nodeName } from '../../../../steps/kubernetes/kubelet/node-name.ts';
import { nodeRuntime } from '../../../../steps/kubernetes/kubelet/node-runtime.ts';
import {
  concernsDropIns,
  containerdSettings,
  mayRepairContainerd,
} from '../../../../steps/machine/containerd-settings.ts';
import { hostRecord } from '../../../../steps/machine/host-record.ts';
import { imageRegistries } from '../../../../steps/machine/image-registries.ts';
import { nodeSystem } from '../../../../steps/machine/node-system.ts';
import { packages } from '../../../../steps/machine/packages.ts';
import { podNetworkFile } from '../../../../steps/machine/pod-network-file.ts';
import { machineProxy } from '../../../../steps/machine/proxy.ts';
import { runtimeBesidePackages } from '../../../../steps/machine/runtime-beside-packages.ts';
import { bundleImages, bundlePrograms, containerRuntime, runtimePrograms } from '../../../../steps/machine/software.ts';
import type { AddStep, StepKey, StepKeys } from '../../../candidate.ts';
import { writeComponentFiles } from './component-files.ts';
import { runLocalBalancer } from './local-balancer.ts';

/**
 * Returns a function that adds the step `hostRecord` for a machine. That step writes host.json, which names the machine's cluster. A second call for the same
 * machine adds nothing.
 */
export function claims(after: StepKeys, add: AddStep): (on: HostId) => StepKey {
  const made = new Map<HostId, StepKey>();
  return (on) => {
    const claim = made.get(on) ?? add(hostRecord, on, after, 'written before anything else', { state: 'claim' });
    made.set(on, claim);
    return claim;
  };
}

/** Replaces damaged certificates before any member starts, because members cannot connect to a member with a damaged certificate. */
export function repairCertificates(
  view: View,
  hosts: readonly HostId[],
  claimOf: (on: HostId) => StepKey,
  add: AddStep,
): ReadonlyMap<HostId, StepKey> {
  const damaged = isBootstrapped(view.desired.cluster.phase)
    ? hosts.filter((on) => hasRepairableCertificates(view, on))
    : [];
  const why = 'damage that can stop members from reaching each other is repaired first';
  return new Map(damaged.map((on) => [on, add(etcdCertificates, on, [claimOf(on)], why)]));
}

/** Lists the steps for the kubelet, kubeadm and the container runtime. Returns the keys of the last steps. */
export function installSoftware(view: View, on: HostId, claimed: StepKeys, add: AddStep): StepKeys {
  const begin = configureSources(view, on, claimed, add);
  // A worker with an older version gets its binaries during its upgrade. It needs the images earlier, for example for kube-proxy.
  if (workersBehind(view).has(on)) return importImages(view, on, begin, add);
  if (view.desired.software.source === 'bundle') {
    const programs = add(bundlePrograms, on, begin, 'spec.software.source is bundle');
    const runtime = keepsRuntime(view, on)
      ? programs
      : add(containerRuntime, on, [programs], 'the kubelet runs containers through it');
    return [add(bundleImages, on, [runtime], 'no registry is needed')];
  }
  if (view.desired.software.source !== 'packages') return begin;
  const installed = [add(packages, on, begin, 'spec.software.source is packages')];
  if (view.desired.software.runtime === undefined) return installed;
  return [add(runtimeBesidePackages, on, installed, 'spec.software.containerdFrom names it')];
}

/**
 * Returns a function that adds the step `packages` for a dedicated load balancer machine, and returns the keys that its load balancer must wait for. Other
 * machines get that step from {@link installSoftware}. A second call for the same machine adds nothing.
 */
export function balancerPackages(view: View, add: AddStep): (on: HostId, after: StepKeys) => StepKeys {
  const made = new Map<HostId, StepKey>();
  return (on, after) => {
    if (view.desired.software.source !== 'packages' || hasKubelet(view.desired, on)) return after;
    const key = made.get(on) ?? add(packages, on, after, 'spec.software.source is packages');
    made.set(on, key);
    return [key];
  };
}

/** Adds the step that imports the bundle's images to the plan. If containerd is not running, earlier steps replace it with the bundle's containerd. */
export function importImages(view: View, on: HostId, after: StepKeys, add: AddStep): StepKeys {
  if (view.desired.software.source !== 'bundle') return after;
  const begin =
    isContainerdDown(view, on) && !keepsRuntime(view, on)
      ? installRuntime(on, after, 'no image can be imported without it', add)
      : after;
  return [add(bundleImages, on, begin, 'no registry is needed')];
}

/** Lists the steps that install the bundle's containerd on a node before its kubelet changes, if the node runs a different containerd. */
export function upgradeRuntime(view: View, on: HostId, after: StepKeys, add: AddStep): StepKeys {
  const why = 'the new kubelet may need the new containerd';
  if (!needsNewRuntime(view, on)) return after;
  return view.desired.software.source === 'bundle'
    ? installRuntime(on, after, why, add)
    : [add(runtimeBesidePackages, on, after, why)];
}

/** Whether a node may need a different containerd. If containerd comes from a package, only the step that installs it can tell for certain. */
export function needsNewRuntime(view: View, on: HostId): boolean {
  const { software } = view.desired;
  return software.source === 'packages' ? software.runtime !== undefined : runsOtherContainerd(view, on);
}

function installRuntime(on: HostId, after: StepKeys, why: string, add: AddStep): StepKeys {
  return [add(containerRuntime, on, [add(runtimePrograms, on, after, why)], why)];
}

/** Lists the steps that give the machine access to packages and images. */
function configureSources(view: View, on: HostId, begin: StepKeys, add: AddStep): StepKeys {
  const { proxy, registries } = view.desired.config.spec;
  const files = factIfKnown(view.facts, on, 'files');
  const has = (path: string): boolean => files !== undefined && fileExists(files, path);
  const way =
    proxy !== undefined || has(paths.proxyDropIn)
      ? [
          add(
            machineProxy,
            on,
            begin,
            proxy === undefined ? 'cluster.yaml has no spec.proxy' : 'outgoing connections go through the proxy',
          ),
        ]
      : begin;
  if (registries === undefined && !has(paths.registries)) return way;
  const why = registries === undefined ? 'cluster.yaml has no spec.registries' : 'images come from there';
  return [add(imageRegistries, on, way, why)];
}

/** The keys of the steps that prepare a machine as a node. */
export interface PreparedNode {
  software: StepKeys;
  /** The keys of the last of these steps. After them kubeadm may run. */
  ready: StepKeys;
}

export function prepareNode(view: View, on: HostId, begin: StepKeys, claim: StepKey, add: AddStep): PreparedNode {
  const install = (after: StepKeys) => configuredRuntime(view, on, installSoftware(view, on, after, add), add);
  const merge = (after: StepKeys) =>
    concernsDropIns(view, on)
      ? [add(containerdSettings, on, after, 'the field containerd in cluster.yaml decides them')]
      : after;
  const software = mayRepairContainerd(view, on) ? install(merge(begin)) : merge(install(begin));
  const kubeconfig = add(nodeKubeconfig, on, [claim], 'it tells the kubelet how to reach the API server');
  const system = add(nodeSystem, on, [claim], 'kubeadm refuses a machine without IP forwarding');
  const network = add(podNetworkFile, on, [claim], 'pods take the first network that they find');
  const own = add(
    kubeletCertificate,
    on,
    putBackKubeletFiles(view, on, [...software, system, network, kubeconfig], add),
    'a kubelet without a valid certificate exits at each start',
  );
  // On a half-upgraded node the kubelet is not started here: the old kubelet may reject the new configuration. The rest of the node's upgrade repairs it.
  const isHalfUpgraded = isUnfinished(view, on) && hasOldKubelet(view, on);
  const balanced = runLocalBalancer(view, on, software, workersBehind(view).has(on), add);
  const named = [own, ...balanced, ...pinNodeName(view, on, own, add)];
  const started = isHalfUpgraded ? named : [add(nodeKubelet, on, named, 'kubeadm configures and starts it')];
  // In a rebuild, `joinWorkers` lists this step, because the node's flannel needs the new control plane.
  const isLater = view.desired.cluster.seed !== null && !view.desired.controlPlanes.has(on);
  const kubelet =
    hasMoved(view, on) && !isLater
      ? [add(nodeAddress, on, started, 'its address has changed in cluster.yaml')]
      : started;
  const why = 'kubeadm reads them each time that it runs';
  const patched = concernPatches(view, on) ? [add(kubeadmPatches, on, kubelet, why)] : kubelet;
  return { software, ready: writeComponentFiles(view, on, patched, add) };
}

/** Lists the step that puts back kubeadm's files for the kubelet, if the node has lost one. */
export function putBackKubeletFiles(view: View, on: HostId, after: StepKeys, add: AddStep): StepKeys {
  if (lostKubeletFiles(view, on).length === 0) return after;
  return [add(kubeletFiles, on, after, 'they are missing or damaged')];
}

/**
 * Adds a step to the plan that pins the node's name in the kubelet's flags. Returns the step's key only if later steps must wait for it. They need not wait if
 * the host name equals the node's name and no other step writes the kubelet's flags.
 * A plan that an older keelson has saved may lack this step. Such a plan can still run if no other step waits for this one.
 */
function pinNodeName(view: View, on: HostId, after: StepKey, add: AddStep): StepKeys {
  if (flagsWithNodeName(view, on) === null && wrongNodeName(view, on) === null) return [];
  const key = add(nodeName, on, [after], 'a host name can change at any boot');
  const isNamedRight = machineFacts(view, on)?.hostname.toLowerCase() === desiredNode(view, on).name;
  return isNamedRight && changeOn(view, on) === null && !hasMoved(view, on) ? [] : [key];
}

/** Configures containerd if it comes from a package. A containerd from a bundle is already configured. */
function configuredRuntime(view: View, on: HostId, installed: StepKeys, add: AddStep): StepKeys {
  if (view.desired.software.source !== 'packages') return installed;
  return [add(nodeRuntime, on, installed, 'the package does not configure containerd for Kubernetes')];
}

/** Returns the machines that are to be removed from the cluster and are still reachable. New machines join before these machines leave. */
export function reachableLeavers(view: View): readonly Leaving[] {
  if (situationOf(view).etcd === 'stopped') return [];
  const order: readonly Leaving['role'][] = ['worker', 'control-plane', 'load-balancer', 'etcd'];
  const rank = ({ role }: Leaving): number => order.indexOf(role);
  return view.desired.leaving.filter(({ host }) => !isUnreachable(view, host)).toSorted((a, b) => rank(a) - rank(b));
}
