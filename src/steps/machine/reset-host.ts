import { balancerImages } from '../../desired/load-balancer.ts';
import { paths, socketPath } from '../../desired/paths.ts';
import { CONTAINERD, KUBELET } from '../../desired/units.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import type { WriteCommand } from '../../ports/command.ts';
import { makeDirectory, removePaths } from '../../ports/commands/files/files.ts';
import {
  endStaticPod,
  forgetMachine,
  removeArtefacts,
  removePod,
  removeState,
  sweepFolders,
} from '../../ports/commands/reset/reset.ts';
import {
  endPods,
  type PodNetwork,
  removeKubeletTraces,
  removePodNetwork,
} from '../../ports/commands/reset/reset-node.ts';
import { systemctl } from '../../ports/commands/services.ts';
import type { CommandResult } from '../../ports/host.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { hasLostRecord } from '../../state/nodes/known-machine.ts';
import type { NodeRemains } from '../../state/nodes/node-remains.ts';
import { type Remains, remainsOf } from '../../state/nodes/reset-inventory.ts';
import { ownerOf } from '../../state/owner.ts';
import { replacedSettings } from '../../state/software/containerd-additions.ts';
import { registryFolders } from '../../state/software/registry-files.ts';
import { endTimers } from '../lib/end-timers.ts';
import { wordParam } from '../lib/params.ts';
import { outputOrThrow, runOrThrow } from '../lib/run-or-throw.ts';
import { containerdService, restartService } from '../lib/service.ts';
import { type Change, defineStep } from '../lib/types.ts';
import { servesOthers } from '../load-balancer/balancer-owner.ts';
import { closeSockets } from '../monitoring/metrics-ports.ts';
import { markPackages } from './apt.ts';
import { mergeSettings } from './containerd-settings.ts';
import { recordAgain } from './host-record.ts';
import { previousSysctls, restoreSysctls } from './node-system.ts';
import { othersContainers } from './other-containers.ts';
import { dataLines, removeMemberData } from './reset-data.ts';
import { hasOnlyVault, isLeftAlone, type ResetScope, resetProblem } from './reset-problem.ts';

type Params = { scope: ResetScope };

/** The serial goes last, because only it tells a plan that the machine has a copy. */
const VAULT_FILES = [paths.vaultCopy, paths.vaultSerial];

/**
 * Removes what keelson has created or adopted on a machine, and nothing else. `kubeadm reset` is not used, because it also removes what others have created,
 * and leaves the pod network behind.
 * The file host.json marks the machine as keelson's. It is removed last, so that keelson can recognise and continue an interrupted reset. A machine without
 * host.json loses only its copy of the vault. The exception is a machine that has merely lost the file: the vault knows the machine, and the machine still has the cluster's
 * CA.
 */
export const resetHost = defineStep<Params, Params>({
  kind: 'reset-host',
  traits: { endsMember: true },
  risk: 'destructive',
  attempts: 2,
  settleMs: 10_000,
  parse: (params) => ({ scope: wordParam(params, 'scope', ['cluster', 'host', 'leaving']) }),
  stops: () => [],
  title: (_params, on) => `remove what keelson set up on ${on}`,
  reads: ({ scope }, on) => [
    { on, fact: 'record' },
    { on, fact: 'machine' },
    { on, fact: 'files' },
    { on, fact: 'units' },
    { on, fact: 'etcdData' },
    { on, fact: 'etcdProcess' },
    { on, fact: 'artefacts' },
    { on, fact: 'node' },
    { on, fact: 'balancerUse' },
    'vault',
    ...(scope === 'host' ? (['etcd', 'kube'] as const) : []),
  ],
  judge: ({ scope }, view, on) => {
    if (hasOnlyVault(view, on))
      return { is: 'needed', changes: VAULT_FILES.map((path) => ({ summary: `remove ${path}` })) };
    if (isLeftAlone(view, on, scope)) return { is: 'satisfied' };
    const remains = remainsOf(view, on);
    const stopped = remains.balancer
      .filter(({ stop, disable }) => stop || disable)
      .flatMap(({ program }) => program ?? []);
    const finding = resetProblem(view, on, scope) ?? servesOthers(view, on, stopped);
    if (finding !== null) return { is: 'blocked', finding };
    const changes = changesOf(remains, view, dataLines(view, on, scope), on);
    const isAdopted = ownerOf(view, on, paths.nodeSysctls, paths.kubeletDropIn) === 'adopted';
    return { is: 'needed', changes, ...(isAdopted && { title: `remove the cluster’s data and keys from ${on}` }) };
  },
  apply: async ({ scope }, ctx, view, on) => {
    if (hasOnlyVault(view, on)) return runOrThrow(ctx, removePaths(VAULT_FILES));
    const remains = remainsOf(view, on);
    const clear = () => removeMemberData(ctx, view, on, scope);
    if (hasLostRecord(view, on)) await recordAgain(ctx, view, on);
    await endTimers(ctx, remains.timers);
    await closeSockets(ctx, remains.sockets);
    await endBalancer(ctx, remains.balancer);
    await (remains.node === null
      ? endMember(ctx, view, remains, clear)
      : endNode(ctx, view, remains, remains.node, clear));
    await restoreSysctls(ctx, previousSysctls(view, on));
    if (keepsDropIns(view, on, remains)) await mergeSettings(ctx, view, on, []);
    await removeSoftware(ctx, view, remains, socketPath(view.desired.criSocket));
    await runOrThrow(ctx, sweepFolders(['/etc/kubernetes', ...sweptFolders], ownFolders(remains)));
    await runOrThrow(ctx, forgetMachine(paths.record, paths.stateDirectory, ['/var/lib', '/usr', remains.dataDir]));
    if (remains.foreign.length > 0)
      ctx.note(`left in place, not keelson’s: ${remains.foreign.join(', ')}`, 'important');
  },
});

/** Whether containerd's config.toml stays on the machine after the reset and has settings from drop-ins. The reset must then undo those settings. */
function keepsDropIns(view: View, on: HostId, { files }: Remains): boolean {
  return replacedSettings(view, on).length > 0 && !files.includes(paths.containerdConfig);
}

/** Directories that may contain partial uploads, including keys. */
export const sweptFolders = [
  paths.manifestDirectory,
  paths.pkiDirectory,
  paths.etcdPkiDirectory,
  paths.kubeletDropInDirectory,
  '/etc/containerd',
  '/etc/systemd/system',
  '/etc/modules-load.d',
  '/etc/sysctl.d',
  '/etc/apt/sources.list.d',
  '/etc/apt/keyrings',
  '/etc/yum.repos.d',
  '/etc/pki/rpm-gpg',
  '/etc/haproxy',
  '/etc/keepalived',
  '/usr/local/bin',
  '/usr/local/sbin',
  '/opt/cni/bin',
];

/** Returns the directories that keelson or its installed programs have created, deepest first. A directory is removed only when it is empty. */
function ownFolders({ containerd, kubelet, files }: Remains): string[] {
  const programs = [...(containerd === null ? [] : containerdFolders), ...(kubelet.state ? kubeletFolders : [])];
  return [
    paths.manifestDirectory,
    paths.etcdPkiDirectory,
    paths.pkiDirectory,
    '/etc/kubernetes',
    paths.kubeletDropInDirectory,
    ...(files.some((path) => path.startsWith(paths.containerdDropIns)) ? [paths.containerdDropIns] : []),
    ...registryFolders(files),
    ...programs,
  ];
}
const containerdFolders = [
  '/etc/containerd',
  '/etc/cni/net.d',
  '/etc/cni',
  '/opt/cni/bin',
  '/opt/cni',
  '/opt/containerd/bin',
  '/opt/containerd/lib',
  '/opt/containerd',
];
const kubeletFolders = [
  '/usr/libexec/kubernetes/kubelet-plugins/volume/exec',
  '/usr/libexec/kubernetes/kubelet-plugins/volume',
  '/usr/libexec/kubernetes/kubelet-plugins',
  '/usr/libexec/kubernetes',
  '/var/log/containers',
  '/var/log/pods',
];
const containerdState = ['/var/lib/containerd', '/run/containerd', '/run/nri'];
const kubeletState = ['/var/lib/kubelet'];
/** The logs of all pods. A reset removes them only on a node, where every pod belongs to the cluster. */
const podLogs = ['/var/log/pods', '/var/log/containers'];
const heldPackages = ['kubelet', 'kubeadm', 'containerd'];

/** Returns the state folders that are removed with all their content. */
function stateFolders({ containerd, kubelet, node }: Remains): string[] {
  return [
    ...(containerd === null ? [] : containerdState),
    ...(kubelet.state ? kubeletState : []),
    ...(node === null ? [] : podLogs),
  ];
}

/**
 * Stops everything on a node. The manifests are removed first, so that a restarted kubelet does not start the control plane again. This function does not use
 * the API, because the API server may not exist any more.
 */
async function endNode(
  ctx: StepContext,
  view: View,
  remains: Remains,
  node: NodeRemains,
  clear: () => Promise<void>,
): Promise<void> {
  const { member, kubelet, containerd } = remains;
  const socket = socketPath(view.desired.criSocket);
  await refuseOthersContainers(ctx, view);
  ctx.note('ending all pods');
  if (node.manifests.length > 0) await runOrThrow(ctx, removePaths(node.manifests));
  await endService(ctx, KUBELET, kubelet);
  await runOrThrow(ctx, endPods(socket));
  // `containerd` is null if the reset leaves containerd in place, so the pods must be removed from it here. Otherwise they are deleted later, along with
  // containerd's state.
  if (containerd === null) await runOrThrow(ctx, removePod(socket, 'all'));
  if (member?.data) await clear();
  await removeFromKernel(ctx, removePodNetwork(podNetworkOf(view, containerd !== null)));
}

/** Returns the pod network whose traces are removed from a node. */
export function podNetworkOf(view: View, onlyCni: boolean): PodNetwork {
  const flannel = view.desired.podNetwork.isFlannel;
  const flannelPlugin = flannel && view.desired.software.source !== 'bundle';
  return { flannel, flannelPlugin, cilium: mayBeCilium(view), onlyCni, virtualIp: carriedByPod(view) };
}

export async function removeFromKernel(ctx: StepContext, command: WriteCommand): Promise<void> {
  for (const what of told(await outputOrThrow(ctx, command), 'left'))
    ctx.note(`left until the next boot: ${what}`, 'important');
}

/** Returns the virtual IP if the load balancer runs in pods; otherwise null. The reset has to remove this address, because a killed pod does not release it. */
function carriedByPod({ desired: { loadBalancer } }: View): string | null {
  return balancerImages(loadBalancer).length === 0 ? null : (loadBalancer?.virtualIp ?? null);
}

/** Whether the pod network may be Cilium: keelson has installed it, and it is not flannel. */
function mayBeCilium({ desired: { podNetwork } }: View): boolean {
  return podNetwork.isInstalled && !podNetwork.isFlannel;
}

/**
 * Stops the services of the load balancer. Each configuration is removed only after its service has stopped, because an interrupted reset continues only with
 * services whose configuration still exists.
 */
export async function endBalancer(ctx: StepContext, balancer: Remains['balancer']): Promise<void> {
  for (const { unit, files, socket, ...service } of balancer) {
    await endService(ctx, unit, service);
    await runOrThrow(ctx, removePaths(socket === undefined ? files : [socket, ...files]));
  }
}

export function balancerLines(balancer: Remains['balancer']): readonly string[] {
  return balancer.flatMap(({ unit, files, ...service }) => [
    ...serviceLines(unit, service),
    ...files.map((path) => `remove ${path}`),
  ]);
}

/** Stops the etcd member on a machine that is no node. The manifest is removed first, because a running kubelet then stops etcd. */
async function endMember(
  ctx: StepContext,
  view: View,
  { member, kubelet, dataDir }: Remains,
  clear: () => Promise<void>,
): Promise<void> {
  const socket = socketPath(view.desired.criSocket);
  await refuseOthersContainers(ctx, view);
  if (member !== null) {
    ctx.note('ending etcd');
    await runOrThrow(ctx, endStaticPod(paths.manifest, dataDir));
  }
  await endService(ctx, KUBELET, kubelet);
  if (member !== null) await runOrThrow(ctx, removePod(socket, 'etcd'));
  if (member?.data) await clear();
  if (kubelet.ran) await removeFromKernel(ctx, removeKubeletTraces());
}

/**
 * Removes the software that keelson has installed. The systemd unit files are deleted only after the services are stopped and their state is deleted. If the
 * reset is interrupted, the next run needs the unit files to recognise the programs as keelson's.
 */
async function removeSoftware(ctx: StepContext, view: View, remains: Remains, socket: string): Promise<void> {
  const { containerd, files, packages, pki } = remains;
  if (containerd !== null) {
    // This directory records that the reset has already checked for other users' containers. An interrupted reset needs this record, because the check is
    // impossible once containerd has stopped.
    await runOrThrow(ctx, makeDirectory(paths.containerdSeen, '700'));
    await endService(ctx, CONTAINERD, containerd);
  }
  const state = stateFolders(remains);
  if (state.length > 0) {
    ctx.note(`removing ${state.join(', ')}`);
    const removed = await outputOrThrow(ctx, removeState(state, containerd === null ? undefined : socket));
    for (const path of told(removed, 'kept'))
      ctx.note(`left in place, neither the kubelet’s nor containerd’s: ${path}`, 'important');
  }
  if (packages) await markPackages(ctx, 'unhold', heldPackages);
  if (pki.length + files.length > 0) await runOrThrow(ctx, removePaths([...pki, ...files]));
  await runOrThrow(ctx, systemctl('daemon-reload'));
  const placed = await ctx.host.run(removeArtefacts(paths.artefactStamps), ctx.signal);
  if (placed.exitCode !== 0)
    throw new KeelsonError('host.command-failed', 'the bundle’s binaries could not be removed', {
      host: ctx.host.id,
      output: placed.stderr,
    });
  for (const path of told(placed, 'kept'))
    ctx.note(`left in place, changed since keelson placed it: ${path}`, 'important');
  // The bundle's containerd was removed, so the service is restarted with the distribution's containerd.
  if (containerd === null && files.includes(paths.runtimeDropIn)) await restartService(ctx, view, containerdService);
}

/** Returns the values of all output lines in the form `WORD|value`. */
function told({ stdout }: CommandResult, word: string): string[] {
  return stdout.split('\n').flatMap((line) => (line.startsWith(`${word}|`) ? [line.slice(word.length + 1)] : []));
}

async function endService(ctx: StepContext, name: string, what: { stop: boolean; disable: boolean }): Promise<void> {
  // An enabled service may be about to start, for example during boot. Stopping it cancels that start.
  if (what.stop || what.disable) await runOrThrow(ctx, systemctl('stop', [name]));
  if (what.disable) await runOrThrow(ctx, systemctl('disable', [name]));
}

async function refuseOthersContainers(ctx: StepContext, view: View): Promise<void> {
  const found = await othersContainers(ctx.host, view, ctx.signal);
  if (found !== null) throw found;
}

/** Returns the changes that the user has to confirm, with every path that is removed. */
function changesOf(remains: Remains, view: View, ofData: readonly string[], on: HostId): Change[] {
  const { member, node, kubelet, containerd, balancer, timers, packages, pki, files, programs, dataDir } = remains;
  const lines = [
    ...timers.flatMap(({ timer }) => serviceLines(timer, { stop: true, disable: true })),
    ...remains.sockets.flatMap(({ socket }) => serviceLines(socket, { stop: true, disable: true })),
    ...balancerLines(balancer),
    ...(node === null ? [] : node.manifests.map((path) => `remove ${path}`)),
    ...(node !== null || member === null ? [] : memberLines(member, dataDir)),
    ...serviceLines(KUBELET, kubelet),
    ...(node !== null ? nodeLines(view) : kubelet.ran ? ['remove the firewall’s chains of the kubelet'] : []),
    ...(node !== null || member === null ? [] : [`remove the containers and logs of etcd’s pod`]),
    ...(member?.data ? ofData : []),
    ...previousSysctls(view, on).map(([name, value]) => `set ${name} = ${value}`),
    ...(keepsDropIns(view, on, remains)
      ? [`remove the drop-ins’ settings from ${paths.containerdConfig}, and restart ${CONTAINERD}`]
      : []),
    ...(containerd === null ? [] : serviceLines(CONTAINERD, containerd)),
    ...stateFolders(remains).map((path) => `remove ${path}`),
    ...(packages ? [`release the hold on ${heldPackages.join(', ')} (they stay installed)`] : []),
    ...[...pki, ...files, ...programs].map((path) => `remove ${path}`),
    `remove ${paths.stateDirectory}, except the fencing number that keeps old runs out`,
    `remove /etc/keelson with ${paths.record}, last: ${view.desired.cluster.name} then knows nothing of this machine`,
  ];
  return lines.map((summary) => ({ summary }));
}

function serviceLines(name: string, { stop, disable }: { stop: boolean; disable: boolean }): string[] {
  return [...(stop ? [`stop ${name}`] : []), ...(disable ? [`disable ${name}`] : [])];
}

function memberLines({ manifest, process }: NonNullable<Remains['member']>, dataDir: string): string[] {
  return [
    ...(manifest ? [`remove ${paths.manifest}`] : []),
    ...(manifest || process ? [`end etcd, which uses ${dataDir}`] : []),
  ];
}

function nodeLines(view: View): string[] {
  return [
    'stop all pods',
    `remove the firewall’s chains and tables of kube-proxy${view.desired.podNetwork.isFlannel ? ', flannel and its CNI plug-ins' : ''}`,
    ...(view.desired.podNetwork.isFlannel
      ? ['remove the interfaces cni0 and flannel.1, and the state files of flannel and its CNI plug-ins']
      : []),
    ...(mayBeCilium(view)
      ? ['remove the eBPF programs, interfaces, chains and files of Cilium, if it has run here']
      : []),
  ];
}
