import { installerPaths, SET_ASIDE } from '../../desired/installers.ts';
import { paths } from '../../desired/paths.ts';
import { KUBELET } from '../../desired/units.ts';
import type { View } from '../../facts/types.ts';
import type { FileSpec } from '../../model/file.ts';
import { finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { setAside } from '../../ports/commands/conversion/conversion.ts';
import { systemctl } from '../../ports/commands/services.ts';
import { convertedKubelet, isKubeletToConvert } from '../../state/adoption/adopted-kubelet.ts';
import { factOf, fileExists, textOn } from '../../state/fact.ts';
import { isMarked } from '../../state/owner.ts';
import { kubeletUnit } from '../kubernetes/kubelet/restart-kubelet.ts';
import { fileChanges } from '../lib/compare.ts';
import { placeFiles } from '../lib/place-files.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { type PreviousFile, previousFiles, restartService } from '../lib/service.ts';
import { defineStep } from '../lib/types.ts';

/**
 * Moves the flags and the configuration of a running kubelet into kubeadm's files, and restarts it from there. Its settings stay the same, so containers keep
 * running. The owner's unit stays as it is, under kubeadm's drop-in.
 */
export const kubeletConverted = defineStep({
  kind: 'kubelet-converted',
  traits: { sparesEtcd: true },
  risk: 'disruptive',
  settleMs: 10_000,
  stops: () => [],
  title: (_params, on) => `start the kubelet of ${on} from kubeadm’s files`,
  reads: (_params, on) => [...(['files', 'units', 'traits'] as const).map((fact) => ({ on, fact })), 'kube', 'vault'],
  judge: (_params, view, on) => {
    if (!isKubeletToConvert(view, on)) return { is: 'satisfied' };
    const files = convertedKubelet(view, on);
    if (files === null) {
      const message = `the kubelet on ${on} has stopped or changed, so its flags cannot be moved to ${paths.kubeletFlags}`;
      const action = `Start ${KUBELET} there, and run the same command again.`;
      return { is: 'blocked', finding: finding('kubelet.ends', 'error', message, { host: on, action }) };
    }
    const changes = [
      ...overwritten(view, on, files).map((path) => ({ summary: `keep a copy of ${path} as ${path}${SET_ASIDE}` })),
      ...files.flatMap((file) => fileChanges(factOf(view, on, 'files'), file)),
      { summary: `restart ${KUBELET} (containers keep running)` },
    ];
    const effect = 'The kubelet keeps its flags and settings. If it does not stay up, it starts as before.';
    return { is: 'needed', changes, effect };
  },
  apply: async (_params, ctx, view, on) => {
    const files = convertedKubelet(view, on);
    if (files === null) return;
    await runOrThrow(ctx, setAside('copy', SET_ASIDE, overwritten(view, on, files)));
    await placeFiles(ctx, view, on, files);
    await runOrThrow(ctx, systemctl('daemon-reload'));
    await restartService(ctx, view, kubeletUnit, { previous: before(view, on, files) });
  },
});

/** Returns the files whose content is replaced. The package's drop-in is among them, because the next package replaces it. */
function overwritten(view: View, on: HostId, files: readonly FileSpec[]): readonly string[] {
  const replaced = previousFiles(view, on, files).flatMap((file) => (typeof file === 'string' ? [] : file.path));
  const hasPackaged = fileExists(factOf(view, on, 'files'), installerPaths.packagedDropIn);
  return hasPackaged ? [...replaced, installerPaths.packagedDropIn] : replaced;
}

/** Returns the files for a rollback. An interrupted run may have placed the drop-in already. The owner's is then in its copy, if there was one. */
function before(view: View, on: HostId, files: readonly FileSpec[]): readonly PreviousFile[] {
  const path = paths.kubeadmDropIn;
  const previous = previousFiles(view, on, files);
  if (!isMarked(factOf(view, on, 'files'), path)) return previous;
  const content = textOn(view, on, `${path}${SET_ASIDE}`);
  return [...previous, content === undefined ? path : { path, content, mode: '600' }];
}
