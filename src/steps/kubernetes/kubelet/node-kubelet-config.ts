import { patchedKubeletFields } from '../../../config/fields/kubeadm-patches.ts';
import { kubeletOf } from '../../../desired/kubelet.ts';
import type { Node } from '../../../desired/nodes.ts';
import { paths } from '../../../desired/paths.ts';
import { KUBELET } from '../../../desired/units.ts';
import type { View } from '../../../facts/types.ts';
import { KeelsonError } from '../../../model/errors.ts';
import type { Fields } from '../../../model/fields.ts';
import type { FileSpec } from '../../../model/file.ts';
import type { HostId } from '../../../model/ids.ts';
import { removePaths } from '../../../ports/commands/files/files.ts';
import { systemctl } from '../../../ports/commands/services.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { isBootstrapped } from '../../../ports/vault.ts';
import { parsedFields, sameValue, withFields } from '../../../render/fields.ts';
import { hasForeignKubelet } from '../../../state/adoption/adopted.ts';
import { desiredNode, liveCluster, liveNodeNamed } from '../../../state/cluster-view.ts';
import { isControlPlane } from '../../../state/control-plane/control-plane.ts';
import { factOf, newerThan } from '../../../state/fact.ts';
import { admissionSettings, shrinks } from '../../../state/nodes/admission.ts';
import { isClosedForKubelet, isInMaintenance } from '../../../state/nodes/cordoned.ts';
import { hasOtherThresholds } from '../../../state/nodes/eviction-thresholds.ts';
import { contradictedCheckpoints } from '../../../state/nodes/kubelet-checkpoints.ts';
import { flagsAsConfigured, runsOtherFlags, withOwnFlags } from '../../../state/nodes/kubelet-flags.ts';
import { recordedKubelet } from '../../../state/nodes/own-kubelet.ts';
import { restartReplacesPods } from '../../../state/nodes/pod-cgroup.ts';
import { keepsKubeletSettings } from '../../../state/unusable-settings.ts';
import {
  type Displaced,
  displacedByKubelet,
  displacedNow,
  drainChanges,
  liveNode,
  needsDrain,
  plannedPods,
  strandedPods,
} from '../../drain/displaced-pods.ts';
import { drainNode, returnNode } from '../../drain/drain-node.ts';
import { fileChanges, verdictFor } from '../../lib/compare.ts';
import { placeFiles } from '../../lib/place-files.ts';
import { runOrThrow } from '../../lib/run-or-throw.ts';
import { POLL_MS, STARTS_MS } from '../../lib/service.ts';
import { type Change, defineStep, type StepVerdict } from '../../lib/types.ts';
import { waitUntil } from '../../lib/wait.ts';
import { nodeToDrain } from '../../reboot/prepare-reboot.ts';
import { recordLastApplied } from '../../vault/last-applied-settings.ts';
import { withKubeletSettings } from './kubelet-config.ts';
import { kubeletReports } from './kubelet-reports.ts';
import { rollBackAtPressure } from './new-pressure.ts';
import { kubeconfigLost } from './node-kubeconfig.ts';
import { ownSettingsChanges, placeOwnSettings } from './own-settings.ts';
import { patchDifferences } from './patch-edits.ts';
import { restartKubelet } from './restart-kubelet.ts';

/**
 * Runs a node's kubelet with the settings and flags of cluster.yaml, and with its edited patches, one node at a time. kubeadm has created the kubelet's configuration from the cluster's
 * KubeletConfiguration. The step changes only the fields that cluster.yaml sets, because some other fields are specific to the machine.
 *
 * Containers keep running during the kubelet's restart, unless the new configuration changes the cgroups of the pods. The node is drained if the new kubelet
 * would reject a pod, or if the checkpoint file of its CPU manager or memory manager has to be removed, for example after a change of policy:
 * https://kubernetes.io/docs/tasks/administer-cluster/cpu-management-policies/#changing-the-cpu-manager-policy
 */
export const nodeKubeletConfig = defineStep({
  kind: 'node-kubelet-config',
  traits: { sparesEtcd: (view, on) => !nodeRestartReplacesPods(view, on), seenByApi: true },
  risk: 'disruptive',
  settleMs: 10_000,
  stops: (_params, view, on) =>
    view.desired.controlPlanes.has(on) && nodeRestartReplacesPods(view, on) ? ['kube-apiserver'] : [],
  title: (_params, on) => `run the kubelet of ${on} as configured`,
  reads: (_params, on) => [{ on, fact: 'files' }, { on, fact: 'units' }, { on, fact: 'node' }, 'kube', 'vault'],
  judge: (_params, view, on): StepVerdict => {
    const file = wantedFile(view, on);
    const returned = isLeftToReturn(view, on) ? [{ summary: 'uncordon it, and wait for its pods' }] : [];
    if (file === null) return verdictFor(hasForeignKubelet(view, on) ? returned : [], 'safe');
    const recorded = ownSettingsChanges(view, on);
    if (!needsRestart(view, on, file)) return verdictFor([...recorded, ...returned], 'safe');
    const displaced = displacedInPlan(view, on, file);
    const stranded = strandedPods(view, on, displaced);
    if (stranded !== null) return { is: 'blocked', finding: stranded, waits: 'alone' };
    const drains = drainsForKubelet(view, on);
    const changes: Change[] = [
      ...drainChanges(displaced, drains, mayDisplace(view, on, file)),
      ...filesOf(view, on, file).flatMap((one) => fileChanges(factOf(view, on, 'files'), one)),
      ...recorded.map(({ summary }) => ({ summary })),
      ...staleCheckpoints(view, on, file).map((path) => ({ summary: `remove ${path}, which has the former policy` })),
      {
        summary: restartReplacesPods(view, on, file.content)
          ? `restart ${KUBELET}, which replaces the containers of its pods`
          : `restart ${KUBELET}${displaced.length > 0 ? '' : ' (containers keep running)'}`,
      },
      ...returned,
    ];
    const isInUse = isBootstrapped(view.desired.cluster.phase) || drains;
    return { is: 'needed', changes, risk: isInUse ? 'disruptive' : 'safe' };
  },
  apply: async (_params, ctx, view, on) => {
    const file = wantedFile(view, on);
    if (file === null) return isLeftToReturn(view, on) ? returnNode(ctx, view, on) : undefined;
    if (needsRestart(view, on, file)) {
      await othersStay(ctx, view, on);
      await recordLastApplied(ctx, view);
      await placeOwnSettings(ctx, view, on, recordedKubelet(view, on));
      await restartWith(ctx, view, on, file);
    }
    if (isLeftToReturn(view, on)) await returnNode(ctx, view, on);
    await placeOwnSettings(ctx, view, on);
  },
});

/** Whether an earlier run has drained the node, and this run does not drain it again. */
function isLeftToReturn(view: View, on: HostId): boolean {
  return isClosedForKubelet(view, on) && !drainsForKubelet(view, on);
}

function filesOf(view: View, on: HostId, config: TextFile): readonly FileSpec[] {
  const flags = flagsAsConfigured(view, on);
  return flags === null ? [config] : [config, flags];
}

function needsRestart(view: View, on: HostId, config: TextFile): boolean {
  const files = factOf(view, on, 'files');
  const unit = factOf(view, on, 'units').get(KUBELET);
  if (filesOf(view, on, config).some((one) => fileChanges(files, one).length > 0)) return true;
  return unit?.active === 'active' && (newerThan(files, config.path, unit.startedAt) || runsOtherFlags(view, on));
}

/** Returns the checkpoint files of the kubelet's CPU and memory managers that conflict with `config`. The kubelet exits if it starts with such a file. */
export function staleCheckpoints(view: View, on: HostId, config: TextFile | null): readonly string[] {
  if (config === null) return [];
  return contradictedCheckpoints(factOf(view, on, 'files'), config.path, parsedFields(config.content));
}

/** Whether the step drains the node. The only node of a cluster is not drained, because its pods could run nowhere else. */
export function drainsForKubelet(view: View, on: HostId): boolean {
  const { files, node } = view.facts.hosts.get(on) ?? {};
  if (files?.is !== 'known' || node?.is !== 'known') return false;
  const file = wantedFile(view, on);
  return file !== null && drainsWith(view, on, file, displacedInPlan(view, on, file));
}

function drainsWith(view: View, on: HostId, config: TextFile, displaced: readonly Displaced[]): boolean {
  return (
    (needsDrain(displaced) || staleCheckpoints(view, on, config).length > 0) && nodeToDrain(view, on) !== undefined
  );
}

function displacedInPlan(view: View, on: HostId, config: TextFile): readonly Displaced[] {
  const pods = plannedPods(view, on) ?? [];
  if (pods.length === 0 || view.facts.hosts.get(on)?.units.is !== 'known' || !needsRestart(view, on, config)) return [];
  return displacedByKubelet(view, on, pods, settingsOf(view, on, config));
}

/** Whether the new kubelet may reject pods that the plan does not know, such as those that the drain of another node moves here. */
function mayDisplace(view: View, on: HostId, config: TextFile): boolean {
  const node = liveNode(view, on);
  if (node === undefined || nodeToDrain(view, on) === undefined) return false;
  return plannedPods(view, on) === null || shrinks(node, settingsOf(view, on, config).next);
}

/** Returns the kubelet's present and next settings if their eviction thresholds differ; otherwise null. */
export function newThresholds(view: View, on: HostId): { present: Fields; next: Fields } | null {
  const { files, node, units } = view.facts.hosts.get(on) ?? {};
  const file = [files, node, units].every((fact) => fact?.is === 'known') ? wantedFile(view, on) : null;
  const settings = file === null ? null : settingsOf(view, on, file);
  return settings !== null && hasOtherThresholds(settings) ? settings : null;
}

function settingsOf(view: View, on: HostId, config: TextFile) {
  const { argv = [] } = factOf(view, on, 'units').get(KUBELET) ?? {};
  return {
    present: admissionSettings(parsedFields(factOf(view, on, 'files').text.get(config.path) ?? '') ?? {}, argv),
    next: admissionSettings(parsedFields(config.content) ?? {}, withOwnFlags(view, on, argv)),
  };
}

async function restartWith(ctx: StepContext, view: View, on: HostId, config: TextFile): Promise<void> {
  const [files, checkpoints] = [filesOf(view, on, config), staleCheckpoints(view, on, config)];
  const displaced = await displacedNow(ctx, view, on, (pods) =>
    displacedByKubelet(view, on, pods, settingsOf(view, on, config)),
  );
  const evicts = drainsWith(view, on, config, displaced);
  // The node's pods must be ready afterwards even without a drain, because some rules of admission cannot be foreseen, such as the topology manager's.
  const isWatched = evicts || (liveNode(view, on)?.ready === true && !isInMaintenance(view, on));
  if (isWatched) await drainNode(ctx, view, on, { purpose: 'kubelet', evicts });
  if (checkpoints.length > 0) {
    // The kubelet is stopped first, because it would write the checkpoints again.
    await runOrThrow(ctx, systemctl('stop', [KUBELET]));
    await runOrThrow(ctx, removePaths(checkpoints));
  }
  await placeFiles(ctx, view, on, files);
  // The checkpoint files of the CPU and memory managers are listed too, so that a rollback restores them. The failed kubelet may have written new ones before
  // it exited.
  const written = [...files, ...checkpoints.map((path) => ({ path, mode: '600', content: '' }))];
  try {
    await restartKubelet(ctx, view, on, config.content, written);
    if (newThresholds(view, on) !== null) await rollBackAtPressure(ctx, view, on, written);
  } catch (error) {
    const isRolledBack = error instanceof KeelsonError && error.code === 'kubelet.ends';
    if (isWatched && isRolledBack) await returnNode(ctx, view, on).catch(() => undefined);
    throw error;
  }
  if (isWatched) await returnNode(ctx, view, on);
}

/** Whether this step would replace the containers of the machine's pods. */
function nodeRestartReplacesPods(view: View, on: HostId): boolean {
  const file = wantedFile(view, on);
  return file !== null && restartReplacesPods(view, on, file.content);
}

type TextFile = FileSpec & { content: string };

/** Returns the kubelet's wanted configuration. Returns null while the machine is no node yet, because kubeadm writes the configuration at the join. */
function wantedFile(view: View, on: HostId): TextFile | null {
  // If the Node was deleted, only a control plane needs the file: its kubelet registers again with its current configuration. A worker joins again instead, and
  // gets a new configuration from kubeadm.
  const there = liveNodeNamed(view, desiredNode(view, on).name) !== undefined || isControlPlane(view, on);
  return there ? kubeletFile(view, on) : null;
}

/** Returns the kubelet's configuration with the wanted settings; null until kubeadm has created it, while kubeadm runs, and if the kubelet does not read it. */
export function kubeletFile(view: View, on: HostId): TextFile | null {
  if (keepsKubeletSettings(view)) return null;
  const node = factOf(view, on, 'node');
  if (node?.kubeletConfigured !== true || hasForeignKubelet(view, on)) return null;
  // A node with a lost kubeconfig counts as joined, because an earlier step recreates the kubeconfig.
  const joined = node.kubeconfigs.has('kubelet') || kubeconfigLost(view, on);
  if (!joined || node.kubeadmPids.length > 0) return null;
  const files = factOf(view, on, 'files');
  const text = files.text.get(paths.nodeKubeletConfig);
  const fact = files.at.get(paths.nodeKubeletConfig);
  if (text === undefined || fact?.is !== 'file') return null;
  const patched = patchedKubeletFields(view.desired.files.patches[on] ?? []);
  const content = withKubeletSettings(view, withFields(text, patchDifferences(view, on)), on, patched);
  return { path: paths.nodeKubeletConfig, content, mode: fact.mode };
}

/**
 * Rejects when a kubelet on another node already has the new settings and has stopped reporting. A setting that crashes kubelets therefore affects only one
 * node. The check uses the API and not systemd, because a crash-looping kubelet looks healthy to systemd for a moment after each start.
 */
async function othersStay(ctx: StepContext, view: View, on: HostId): Promise<void> {
  const cluster = liveCluster(view);
  const isAlike = ({ host }: Node): boolean => sameValue(kubeletOf(view.desired, host), kubeletOf(view.desired, on));
  const down = view.desired.nodes.filter((node) => node.host !== on && isDownWithIt(view, node) && isAlike(node));
  if (cluster === null) return;
  const call = { on: cluster.through, signal: ctx.signal };
  // The wait may be interrupted, because nothing has changed yet.
  const wait = { withinMs: STARTS_MS, everyMs: POLL_MS, mayStop: true };
  for (const { host, name } of down) {
    const late = await waitUntil(ctx, wait, async () =>
      (await kubeletReports(ctx.kube, call, name)) === null ? 'it reports no more' : null,
    );
    if (late === null) continue;
    const message = `the kubelet on ${host}, which already has the new settings, no longer reports to the API server, so keelson does not apply them to ${on}`;
    const action = 'If a new setting is the cause, correct it in cluster.yaml. Then run keelson apply again.';
    throw new KeelsonError('kubelet.ends', message, { host, action });
  }
}

function isDownWithIt(view: View, { host, name }: Node): boolean {
  const facts = view.facts.hosts.get(host);
  if (liveNodeNamed(view, name)?.silent !== true || facts?.files.is !== 'known' || facts.node.is !== 'known')
    return false;
  const file = kubeletFile(view, host);
  return file !== null && fileChanges(facts.files.value, file).length === 0;
}
