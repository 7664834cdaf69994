import { patchedKubeletFields } from '../../../config/fields/kubeadm-patches.ts';
import type { Node } from '../../../desired/nodes.ts';
import { paths } from '../../../desired/paths.ts';
import { KUBELET } from '../../../desired/units.ts';
import type { View } from '../../../facts/types.ts';
import { KeelsonError } from '../../../model/errors.ts';
import type { FileSpec } from '../../../model/file.ts';
import type { HostId } from '../../../model/ids.ts';
import { isBootstrapped } from '../../../ports/vault.ts';
import type { World } from '../../../ports/world.ts';
import { clusterOf, nodeFactOf, nodeOf } from '../../../state/cluster-view.ts';
import { isControlPlane } from '../../../state/control-plane.ts';
import { factOf, newerThan } from '../../../state/fact.ts';
import { restartReplacesPods } from '../../../state/pod-cgroup.ts';
import { fileChanges } from '../../lib/compare.ts';
import { noParams } from '../../lib/params.ts';
import { placeFiles } from '../../lib/place-files.ts';
import { POLL_MS, STARTS_MS } from '../../lib/service.ts';
import { type Change, type Check, defineStep } from '../../lib/types.ts';
import { waitUntil } from '../../lib/wait.ts';
import { recordTold } from '../../vault/last-applied-settings.ts';
import { withKubeletSettings } from './kubelet-config.ts';
import { kubeletReports } from './kubelet-reports.ts';
import { kubeconfigLost } from './node-kubeconfig.ts';
import { restartKubelet } from './restart-kubelet.ts';

/**
 * Runs a node's kubelet with the settings of spec.kubelet, one node at a time. kubeadm has created the kubelet's configuration from the cluster's
 * KubeletConfiguration. The step changes only the fields that cluster.yaml sets, because some other fields are specific to the machine. Containers keep running
 * during the kubelet's restart, unless the new configuration changes the cgroups of the pods.
 */
export const nodeKubeletConfig = defineStep({
  kind: 'node-kubelet-config',
  traits: { sparesEtcd: (view, on) => !nodeRestartReplacesPods(view, on), seenByApi: true },
  risk: 'disruptive',
  attempts: 1,
  settleMs: 10_000,
  parse: noParams,
  stops: (_params, view, on) =>
    view.desired.controlPlanes.has(on) && nodeRestartReplacesPods(view, on) ? ['kube-apiserver'] : [],
  title: (_params, on) => `run the kubelet of ${on} as configured`,
  reads: (_params, on) => [{ on, fact: 'files' }, { on, fact: 'units' }, { on, fact: 'node' }, 'kube', 'vault'],
  judge: (_params, view, on): Check => {
    const file = wantedFile(view, on);
    if (file === null) return { is: 'satisfied' };
    const files = factOf(view, on, 'files');
    const changes: Change[] = fileChanges(files, file);
    const unit = factOf(view, on, 'units').get(KUBELET);
    const old = unit?.active === 'active' && newerThan(files, file.path, unit.startedAt);
    if (changes.length === 0 && !old) return { is: 'satisfied' };
    changes.push({
      summary: restartReplacesPods(view, on, file.content)
        ? `restart ${KUBELET}, which replaces the containers of its pods`
        : `restart ${KUBELET} (containers keep running)`,
    });
    return { is: 'needed', changes, risk: isBootstrapped(view.desired.cluster.phase) ? 'disruptive' : 'safe' };
  },
  apply: async (_params, world, view, on) => {
    const file = wantedFile(view, on);
    if (file === null) return;
    await othersStay(world, view, on);
    await recordTold(world, view);
    await placeFiles(world, view, on, [file]);
    await restartKubelet(world, view, on, file.content, [file]);
  },
});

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
  const there = nodeFactOf(view, nodeOf(view, on).name) !== undefined || isControlPlane(view, on);
  return there ? kubeletFile(view, on) : null;
}

/** Returns the kubelet's configuration with the wanted settings; null until kubeadm has created it, and while kubeadm runs. */
export function kubeletFile(view: View, on: HostId): TextFile | null {
  const node = factOf(view, on, 'node');
  if (node?.kubeletConfigured !== true) return null;
  // A node with a lost kubeconfig counts as joined, because an earlier step recreates the kubeconfig.
  const joined = node.kubeconfigs.has('kubelet') || kubeconfigLost(view, on);
  if (!joined || node.kubeadmPids.length > 0) return null;
  const files = factOf(view, on, 'files');
  const text = files.text.get(paths.nodeKubeletConfig);
  const fact = files.at.get(paths.nodeKubeletConfig);
  if (text === undefined || fact?.is !== 'file') return null;
  const patched = patchedKubeletFields(view.desired.files.patches[on] ?? []);
  return { path: paths.nodeKubeletConfig, content: withKubeletSettings(view, text, patched), mode: fact.mode };
}

/**
 * Rejects when a kubelet on another node already has the new settings and has stopped reporting. A setting that crashes kubelets therefore affects only one
 * node. The check uses the API and not systemd, because a crash-looping kubelet looks healthy to systemd for a moment after each start.
 */
async function othersStay(world: World, view: View, on: HostId): Promise<void> {
  const cluster = clusterOf(view);
  const down = view.desired.nodes.filter((node) => node.host !== on && isDownWithIt(view, node));
  if (cluster === null) return;
  const call = { on: cluster.through, signal: world.signal };
  // The wait may be interrupted, because nothing has changed yet.
  const wait = { withinMs: STARTS_MS, everyMs: POLL_MS, mayStop: true };
  for (const { host, name } of down) {
    const late = await waitUntil(world, wait, async () =>
      (await kubeletReports(world.kube, call, name)) === null ? 'it reports no more' : null,
    );
    if (late === null) continue;
    const message = `the kubelet on ${host}, which already has the new settings, no longer reports`;
    throw new KeelsonError('kubelet.ends', message, { host });
  }
}

function isDownWithIt(view: View, { host, name }: Node): boolean {
  const facts = view.facts.hosts.get(host);
  if (nodeFactOf(view, name)?.silent !== true || facts?.files.is !== 'known' || facts.node.is !== 'known') return false;
  const file = kubeletFile(view, host);
  return file !== null && fileChanges(facts.files.value, file).length === 0;
}
