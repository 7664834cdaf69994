import { posix } from 'node:path';
import { FIRST_WITH_LOCAL_SOCKET, FIRST_WITHOUT_SOCKET_ANNOTATION } from '../../desired/kubernetes-versions.ts';
import { paths } from '../../desired/paths.ts';
import { errorIn } from '../../diagnosis/kubeadm-failure.ts';
import { preflightFailure } from '../../diagnosis/kubeadm-preflight.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { minorOf } from '../../model/version.ts';
import { makeDirectory } from '../../ports/commands/files/files.ts';
import { type KubeadmPart, kubeadmUpgrade } from '../../ports/commands/upgrade/other-version.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { parsedFields } from '../../render/fields.ts';
import { KUBELET_PATCH_FILE, kubeletUpgradePatch } from '../../render/kubelet-patch.ts';
import { desiredNode, liveNodeNamed } from '../../state/cluster-view.ts';
import { ownKubeletFiles } from '../../state/nodes/own-kubelet.ts';
import { skipsDns } from '../../state/software/upgrade-images.ts';
import { annotateSocket, SOCKET_ANNOTATION } from '../kubernetes/kubeadm/socket-annotation.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import type { Change } from '../lib/types.ts';
import { folderOf } from './new-manifests.ts';
import { presentKubeletConfig } from './next-kubelet-config.ts';

/** The contents of kubeadm's patches, by file name. */
export type Patches = Readonly<Record<string, string>>;

/**
 * Runs `kubeadm upgrade apply` or `kubeadm upgrade node` with the new kubeadm. kubeadm's phase `kubelet-config` would lose the node's own settings, because it
 * overwrites the kubelet's config.yaml with the cluster's ConfigMap. So this phase runs only if kubeadm has to change the kubelet's files. In that case, a
 * patch preserves the node's own settings.
 */
export async function upgradeWithKubeadm(
  ctx: StepContext,
  view: View,
  on: HostId,
  { part, version, patches = {} }: { part: 'apply' | 'node'; version: string; patches?: Patches },
): Promise<void> {
  const rewrites = kubeletFileChanges(view, on, version).length > 0;
  const all = Object.entries({ ...patches, ...(rewrites ? kubeletPatches(view, on) : {}) });
  const folder = `${folderOf(version)}/patches`;
  if (all.length > 0) {
    await runOrThrow(ctx, makeDirectory(folder, '700'));
    const files = all.map(([name, content]) => ({ path: `${folder}/${name}`, mode: '600', content }));
    await ctx.host.putFiles(files, ctx.signal);
  }
  // A control plane runs the preflight checks separately, because only then can kubeadm be told to pull no images.
  const checksFirst = part === 'node' && view.desired.controlPlanes.has(on);
  if (checksFirst) await runKubeadmUpgrade(ctx, view, on, { part: 'node-preflight', version });
  const skipped = [
    ...(checksFirst ? ['preflight'] : []),
    ...(rewrites ? [] : ['kubelet-config']),
    ...(part === 'apply' && skipsDns(view) ? ['addon/coredns'] : []),
  ];
  await runKubeadmUpgrade(ctx, view, on, { part, version, patches: all.length > 0 ? folder : null, skipped });
}

/** Returns the changes that kubeadm makes to the kubelet's files. Most upgrades make none. */
export function kubeletFileChanges(view: View, on: HostId, version: string): readonly Change[] {
  if (presentKubeletConfig(view, on) === null)
    return [{ summary: `write ${paths.nodeKubeletConfig} from ConfigMap kube-system/kubelet-config and the patches` }];
  if (minorOf(version) < FIRST_WITH_LOCAL_SOCKET) return [];
  const files = `${paths.kubeletInstanceConfig} and ${paths.nodeKubeletConfig}`;
  if (minorOf(version) >= FIRST_WITHOUT_SOCKET_ANNOTATION)
    return namesSocket(view, on) ? [] : [{ summary: `write the runtime’s socket to ${files}` }];
  const isAnnotated = liveNodeNamed(view, desiredNode(view, on).name)?.annotations[SOCKET_ANNOTATION] !== undefined;
  if (namesSocket(view, on) && !isAnnotated) return [];
  return [{ summary: `move the runtime’s socket from /var/lib/kubelet/kubeadm-flags.env and the Node to ${files}` }];
}

function namesSocket(view: View, on: HostId): boolean {
  const socket = parsedFields(presentKubeletConfig(view, on) ?? '')?.containerRuntimeEndpoint;
  return typeof socket === 'string' && socket !== '';
}

/**
 * Returns the kubeadm patches that preserve the node's kubelet settings in an upgrade. They are made from the node's current config.yaml. If that file is
 * missing or damaged, they come from cluster.yaml: the node's patches, and the kubelet fields of the node and of its group.
 */
function kubeletPatches(view: View, on: HostId): Patches {
  const text = presentKubeletConfig(view, on);
  if (text !== null) return { [KUBELET_PATCH_FILE]: kubeletUpgradePatch(text) };
  const own = (view.desired.files.patches[on] ?? []).filter(({ name }) => name.startsWith('kubeletconfiguration'));
  const fields = ownKubeletFiles(view, on).map(({ path, content }) => ({ name: posix.basename(path), content }));
  return Object.fromEntries([...own, ...fields].map(({ name, content }) => [name, content]));
}

interface KubeadmRun {
  part: KubeadmPart;
  version: string;
  /** The preflight checks whose errors are ignored, in addition to those that cluster.yaml lists. */
  ignored?: readonly string[];
  patches?: string | null;
  skipped?: readonly string[];
}

/** Runs a part of `kubeadm upgrade`. If preflight checks fail, the error names them, with advice for each. */
export async function runKubeadmUpgrade(ctx: StepContext, view: View, on: HostId, run: KubeadmRun): Promise<void> {
  const { part, version, ignored = [], patches = null, skipped = [] } = run;
  if (minorOf(version) < FIRST_WITHOUT_SOCKET_ANNOTATION && !namesSocket(view, on)) await annotateSocket(ctx, view, on);
  const checks = [...new Set([...view.desired.config.spec.kubeadm.ignorePreflightErrors, ...ignored])];
  const command = kubeadmUpgrade(part, folderOf(version), version, checks, patches, skipped);
  const { exitCode, stdout, stderr } = await ctx.host.run(command, ctx.signal);
  ctx.output(stdout);
  if (exitCode === 0) return;
  const refused = preflightFailure(stdout, on);
  const what = part.endsWith('preflight')
    ? `kubeadm ${version} on ${on} refuses the upgrade`
    : `kubeadm upgrade ${part} on ${on} has failed`;
  throw new KeelsonError('upgrade.kubeadm', `${what}: ${refused?.message ?? errorIn(stdout)}`, {
    host: on,
    output: `${stdout}\n${stderr}`.trim(),
    ...(refused === null ? {} : { action: refused.action }),
  });
}
