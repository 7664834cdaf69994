import { programOf } from '../../../desired/bundle.ts';
import { paths } from '../../../desired/paths.ts';
import { KUBELET } from '../../../desired/units.ts';
import type { View } from '../../../facts/types.ts';
import type { FileSpec } from '../../../model/file.ts';
import type { HostId } from '../../../model/ids.ts';
import { systemctl } from '../../../ports/commands/services.ts';
import { kubeadmDropIn, kubeletWithoutProxy } from '../../../render/systemd.ts';
import { hasEditedDropIn } from '../../../state/adoption/adopted-kubelet.ts';
import { factOf, fileExists } from '../../../state/fact.ts';
import { flagsAsConfigured } from '../../../state/nodes/kubelet-flags.ts';
import { recordedKubelet } from '../../../state/nodes/own-kubelet.ts';
import { restartReplacesPods } from '../../../state/nodes/pod-cgroup.ts';
import { hasOldKubelet } from '../../../state/software/workers-behind.ts';
import { fileChanges, restartRisk, verdictFor } from '../../lib/compare.ts';
import { placeFiles } from '../../lib/place-files.ts';
import { runOrThrow } from '../../lib/run-or-throw.ts';
import { type Change, defineStep } from '../../lib/types.ts';
import { recordLastApplied } from '../../vault/last-applied-settings.ts';
import { kubeconfigLost } from './node-kubeconfig.ts';
import { kubeletFile, staleCheckpoints } from './node-kubelet-config.ts';
import { placeOwnSettings } from './own-settings.ts';
import { recordOfPatchEdit } from './patch-edits.ts';
import { restartKubelet } from './restart-kubelet.ts';

/**
 * Prepares a node's kubelet as kubeadm expects it: enabled, with the drop-in that the packages install. kubeadm itself configures and starts the kubelet. If
 * the kubelet was stopped later, this step starts it again.
 */
export const nodeKubelet = defineStep({
  kind: 'node-kubelet',
  traits: { putsBack: true },
  risk: 'safe',
  attempts: 2,
  settleMs: 60_000,
  title: (_params, on) => `prepare the kubelet of ${on} for kubeadm`,
  reads: (_params, on) => [{ on, fact: 'files' }, { on, fact: 'units' }, { on, fact: 'node' }, 'vault'],
  judge: (_params, view, on) => {
    const files = factOf(view, on, 'files');
    const unit = factOf(view, on, 'units').get(KUBELET);
    const changes: Change[] = filesOf(view, on).flatMap((spec) => fileChanges(files, spec));
    if (unit?.enabled !== true) changes.push({ summary: `enable ${KUBELET}` });
    if (!isStopped(view, on)) return verdictFor(changes);
    const replaces = restartReplacesPods(view, on, runningConfig(view, on));
    changes.push({ summary: `start ${KUBELET}${replaces ? ', which replaces the containers of its pods' : ''}` });
    return verdictFor(changes, replaces ? restartRisk(view, on) : 'safe');
  },
  apply: async (_params, ctx, view, on) => {
    await recordLastApplied(ctx, view);
    if (isStopped(view, on))
      await placeOwnSettings(ctx, view, on, recordOfPatchEdit(view, on) ?? recordedKubelet(view, on));
    await placeFiles(ctx, view, on, filesOf(view, on));
    if (factOf(view, on, 'units').get(KUBELET)?.enabled !== true) await runOrThrow(ctx, systemctl('enable', [KUBELET]));
    await runOrThrow(ctx, systemctl('daemon-reload'));
    if (!isStopped(view, on)) return;
    await restartKubelet(ctx, view, on, runningConfig(view, on));
  },
});

/** Returns the configuration with which the kubelet starts. */
export function runningConfig(view: View, on: HostId): string {
  return kubeletFile(view, on)?.content ?? factOf(view, on, 'files').text.get(paths.nodeKubeletConfig) ?? '';
}

/**
 * Whether the kubelet was stopped after kubeadm had configured it. A stop during a kubeadm run does not count, because kubeadm itself stops the kubelet for a
 * moment.
 */
function isStopped(view: View, on: HostId): boolean {
  const node = factOf(view, on, 'node');
  // The kubelet needs kubelet.conf. If only that file is missing (`kubeconfigLost`), an earlier step recreates it, so it counts as present.
  const known = node?.kubeconfigs.has('kubelet') === true || kubeconfigLost(view, on);
  const made = known && node?.kubeletConfigured === true && node.kubeadmPids.length === 0;
  return made && factOf(view, on, 'units').get(KUBELET)?.active !== 'active';
}

/**
 * Returns the kubelet's files to write. A stopped kubelet also gets its new configuration before it starts, because the current configuration may have a
 * setting that makes the kubelet exit at each start. There are two exceptions. A worker's kubelet with an older version may not understand the new
 * configuration. A configuration that contradicts a kubelet checkpoint is left for the step that drains the node.
 */
function filesOf(view: View, on: HostId): FileSpec[] {
  const config = isStopped(view, on) && !hasOldKubelet(view, on) ? kubeletFile(view, on) : null;
  if (config === null || staleCheckpoints(view, on, config).length > 0) return nodeKubeletFiles(view, on);
  const flags = flagsAsConfigured(view, on);
  return [...nodeKubeletFiles(view, on), config, ...(flags === null ? [] : [flags])];
}

/**
 * Returns the kubelet's systemd drop-ins. kubeadm's drop-in is included only if the software comes from an offline bundle. Otherwise the Kubernetes packages
 * install it. A second drop-in unsets the kubelet's HTTP proxy variables. It is added only on new nodes, so that the files of a working node do not change.
 */
export function nodeKubeletFiles(view: View, on: HostId): FileSpec[] {
  const { software, config } = view.desired;
  const facts = view.facts.hosts.get(on);
  const node = facts?.node.is === 'known' ? facts.node.value : null;
  const hasDropIn = facts?.files.is === 'known' && fileExists(facts.files.value, paths.kubeletEnvironment);
  const isNew = node?.kubeconfigs.has('kubelet') !== true;
  const environment =
    hasDropIn || (isNew && node?.proxied === true)
      ? [{ path: paths.kubeletEnvironment, mode: '644', content: kubeletWithoutProxy }]
      : [];
  // Only the conversion replaces a node's edited drop-in, because it keeps the edits.
  if (software.source !== 'bundle' || hasEditedDropIn(view, on)) return environment;
  const program = programOf(software.bundle.manifest, 'kubelet')?.install ?? '/usr/local/bin/kubelet';
  const mode = config.spec.hardening === undefined ? '644' : '600';
  return [{ path: paths.kubeadmDropIn, mode, content: kubeadmDropIn(program) }, ...environment];
}
