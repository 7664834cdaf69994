import { packagedKubeletUnits } from '../../../desired/hardening.ts';
import { paths } from '../../../desired/paths.ts';
import type { View } from '../../../facts/types.ts';
import type { HostId } from '../../../model/ids.ts';
import { closeFile } from '../../../ports/commands/files/files.ts';
import { factOf, fileExists } from '../../../state/fact.ts';
import { verdictFor } from '../../lib/compare.ts';
import { runOrThrow } from '../../lib/run-or-throw.ts';
import { defineStep } from '../../lib/types.ts';

/**
 * Gives the kubelet's configuration and systemd files mode 600, for `spec.hardening`. kubeadm and the packages write them with 644, so the step is needed
 * again after a package upgrade. The kubelet does not restart.
 */
export const kubeletFilesClosed = defineStep({
  kind: 'kubelet-files-closed',
  traits: { besideEtcd: true, mayWait: true },
  risk: 'safe',
  attempts: 2,
  title: (_params, on) => `let only root read the kubelet’s files on ${on}`,
  reads: (_params, on) => [{ on, fact: 'files' }],
  judge: (_params, view, on) =>
    verdictFor(
      fileExists(factOf(view, on, 'files'), paths.nodeKubeletConfig)
        ? openFiles(view, on).map(({ path, mode }) => ({ summary: `mode of ${path} ${mode} -> 600` }))
        : [{ summary: `mode 600 for ${paths.nodeKubeletConfig} and the kubelet’s systemd files, after the join` }],
    ),
  apply: async (_params, ctx, view, on) => {
    for (const { path } of openFiles(view, on)) await runOrThrow(ctx, closeFile(path));
  },
});

function openFiles(view: View, on: HostId): readonly { path: string; mode: string }[] {
  // With a bundle, kubeadm's drop-in is left out here, because the step `node-kubelet` writes it and sets its mode.
  const dropIn = view.desired.software.source === 'bundle' ? [] : [paths.kubeadmDropIn];
  return [paths.nodeKubeletConfig, ...dropIn, ...packagedKubeletUnits].flatMap((path) => {
    const fact = factOf(view, on, 'files').at.get(path);
    return fact?.is === 'file' && !fact.mode.endsWith('00') ? [{ path, mode: fact.mode }] : [];
  });
}
