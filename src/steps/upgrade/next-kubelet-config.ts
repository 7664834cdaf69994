import { patchedKubeletFields } from '../../config/fields/kubeadm-patches.ts';
import { isGateRefused } from '../../desired/kubernetes-versions.ts';
import { paths } from '../../desired/paths.ts';
import { parseTexts } from '../../facts/files.ts';
import type { View } from '../../facts/types.ts';
import { isMap } from '../../model/fields.ts';
import type { HostId } from '../../model/ids.ts';
import { runRead } from '../../ports/answer.ts';
import { readFiles } from '../../ports/commands/files/files.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { parsedFields, withFields } from '../../render/fields.ts';
import { factOf } from '../../state/fact.ts';
import { recordedKubelet } from '../../state/nodes/own-kubelet.ts';
import { needsManualInstall } from '../../state/software/awaited-programs.ts';
import { withKubeletSettings } from '../kubernetes/kubelet/kubelet-config.ts';
import { placeOwnSettings } from '../kubernetes/kubelet/own-settings.ts';
import { diffLines } from '../lib/diff.ts';
import { placeFiles } from '../lib/place-files.ts';
import type { Change } from '../lib/types.ts';
import { recordLastApplied } from '../vault/last-applied-settings.ts';

// A node keeps its kubelet's config.yaml through an upgrade, including patches and manual edits. The upgrade changes only the fields that decide whether the
// new kubelet starts. Other edits of `spec.kubelet` wait for the plan that follows the upgrade, because they may depend on that plan's steps. For example,
// `clusterDNS` may need an add-on.

const PATH = paths.nodeKubeletConfig;

/** Returns the node's config.yaml; null on a machine that is no node, and when the file is missing or damaged. */
export function presentKubeletConfig(view: View, on: HostId): string | null {
  const text = factOf(view, on, 'files').text.get(PATH);
  return text === undefined || parsedFields(text) === null ? null : text;
}

/** Returns the configuration with which the node's kubelet of version `to` will start; null when the node has none. */
export function nextKubeletConfig(view: View, on: HostId, to: string): string | null {
  const text = presentKubeletConfig(view, on);
  return text === null ? null : forVersion(view, on, to, text);
}

export function kubeletConfigChanges(view: View, on: HostId, to: string): readonly Change[] {
  const [present, next] = [presentKubeletConfig(view, on), nextKubeletConfig(view, on, to)];
  if (present === null || next === null || present === next) return [];
  return [{ summary: `change ${PATH}`, diff: diffLines(present, next) }];
}

/** Writes the configuration for the kubelet of version `to`. Call it just before that kubelet starts. */
export async function placeKubeletConfig(ctx: StepContext, view: View, on: HostId, to: string): Promise<void> {
  if (kubeletConfigChanges(view, on, to).length === 0) return;
  // The file is read again, because kubeadm may have added the runtime's socket since the step began.
  const text = parseTexts((await runRead(ctx.host, readFiles([PATH]), ctx.signal)).stdout).get(PATH);
  const file = factOf(view, on, 'files').at.get(PATH);
  if (text === undefined || file?.is !== 'file') return;
  await recordLastApplied(ctx, view);
  await placeOwnSettings(ctx, view, on, recordedKubelet(view, on));
  await placeFiles(ctx, view, on, [{ path: PATH, mode: file.mode, content: forVersion(view, on, to, text) }]);
}

function forVersion(view: View, on: HostId, to: string, text: string): string {
  const { config, files } = view.desired;
  // The feature gates in cluster.yaml are set only for the final version of the upgrade, because an older kubelet may not know them.
  const isFinal = to === config.spec.kubernetesVersion && !needsManualInstall(view, on, 'kubelet');
  const early = ['failCgroupV1', ...(isFinal ? ['featureGates'] : [])];
  const patched = patchedKubeletFields(files.patches[on] ?? []);
  const edited = withKubeletSettings(view, text, on, { has: (field) => patched.has(field) || !early.includes(field) });
  const gates = parsedFields(edited)?.featureGates;
  const refused = Object.entries(isMap(gates) ? gates : {}).filter(([name, value]) => isGateRefused(to, name, value));
  return withFields(
    edited,
    refused.map(([name]) => ({ path: ['featureGates', name], wanted: undefined })),
  );
}
