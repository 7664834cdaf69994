import { paths } from '../../../desired/paths.ts';
import { CONTAINERD } from '../../../desired/units.ts';
import { readContainerdConfig } from '../../../facts/containerd-config.ts';
import type { View } from '../../../facts/types.ts';
import type { FileSpec } from '../../../model/file.ts';
import type { HostId } from '../../../model/ids.ts';
import { systemctl } from '../../../ports/commands/services.ts';
import { settingIn } from '../../../render/cluster-configuration.ts';
import { packagedContainerdConfig } from '../../../render/containerd-config.ts';
import { isAdoptedMachine } from '../../../state/adoption/adopted.ts';
import { liveCluster } from '../../../state/cluster-view.ts';
import { factOf, newerThan } from '../../../state/fact.ts';
import { isKnownMachine } from '../../../state/nodes/known-machine.ts';
import { withAdditions } from '../../../state/software/containerd-additions.ts';
import { containerdLacks, unfitContainerd } from '../../../state/software/containerd-needs.ts';
import { isKeelsonsToWrite, isSomebodysConfig } from '../../../state/software/containerd-owner.ts';
import { fileChanges, restartRisk, verdictFor } from '../../lib/compare.ts';
import { placeFiles } from '../../lib/place-files.ts';
import { runOrThrow } from '../../lib/run-or-throw.ts';
import { containerdService, previousFiles, restartService } from '../../lib/service.ts';
import { type Change, defineStep } from '../../lib/types.ts';

/**
 * Configures a distribution's containerd for a node. The defaults of some distributions do not work: containerd looks for CNI plug-ins in the wrong folder, or
 * does not serve a kubelet. keelson does not change a configuration that somebody else has written. If a node cannot work with that configuration, the step is
 * blocked, and names the settings to add.
 */
export const nodeRuntime = defineStep({
  kind: 'node-runtime',
  traits: { sparesEtcd: true },
  risk: 'safe',
  attempts: 2,
  settleMs: 60_000,
  title: (_params, on) => `configure containerd on ${on} for Kubernetes`,
  reads: (_params, on) => [
    { on, fact: 'machine' },
    { on, fact: 'files' },
    { on, fact: 'units' },
    { on, fact: 'runtime' },
    'vault',
  ],
  judge: (_params, view, on) => {
    const files = factOf(view, on, 'files');
    const unit = factOf(view, on, 'units').get(CONTAINERD);
    const stands = isKnownMachine(view, on);
    const kept = keepsContainerdConfig(view, on);
    const lacks = kept && !stands ? containerdLacks(view, on) : [];
    if (lacks.length > 0) return { is: 'blocked', finding: unfitContainerd(on, lacks, MOVE_AWAY) };
    const changes: Change[] = kept ? [] : fileChanges(files, runtimeConfig(view, on));
    // keelson keeps the existing configuration, but cannot check it yet: containerd is not installed, so its defaults are unknown. The entry below keeps this
    // step in the plan, so that the check happens before the machine becomes a node.
    if (kept && !stands && factOf(view, on, 'runtime').is === 'absent')
      changes.push({ summary: `see that ${paths.containerdConfig}, which stays as it is, suits a node` });
    // This step enables and starts containerd. If somebody else has configured containerd, the step that installs the packages starts containerd instead.
    if (!isSomebodysConfig(files.text.get(paths.containerdConfig))) {
      if (unit?.enabled !== true) changes.push({ summary: `enable ${CONTAINERD}` });
      if (unit?.active !== 'active') changes.push({ summary: `start ${CONTAINERD}` });
    }
    const isNewer = newerThan(files, paths.containerdConfig, unit?.startedAt ?? 0) && !(kept && stands);
    if (unit?.active === 'active' && (changes.length > 0 || isNewer))
      changes.push({ summary: `restart ${CONTAINERD} (containers keep running)` });
    return verdictFor(changes, restartRisk(view, on));
  },
  apply: async (_params, ctx, view, on) => {
    const files = keepsContainerdConfig(view, on) ? [] : [runtimeConfig(view, on)];
    if (files.length > 0) await placeFiles(ctx, view, on, files);
    if (factOf(view, on, 'units').get(CONTAINERD)?.enabled !== true)
      await runOrThrow(ctx, systemctl('enable', [CONTAINERD]));
    await restartService(ctx, view, containerdService, { previous: previousFiles(view, on, files) });
  },
});

const MOVE_AWAY = ', or move that file away: keelson then writes its own';

/**
 * Whether keelson leaves containerd's configuration unchanged. It does so in three cases: somebody else has changed the configuration, the configuration has
 * everything that a node needs, or an earlier apply has already set up a working node with it.
 */
export function keepsContainerdConfig(view: View, on: HostId): boolean {
  const text = factOf(view, on, 'files').text.get(paths.containerdConfig);
  // An adopted node may run with containerd's defaults, so its empty or missing file is left as it is.
  if (isAdoptedMachine(view, on) && readContainerdConfig(text ?? '')?.settings.length === 0) return true;
  if (isKeelsonsToWrite(text)) return false;
  if (isKnownMachine(view, on) || isSomebodysConfig(text)) return true;
  // No package's own configuration syncs pulls.
  if (view.desired.config.spec.runtime.syncImagePulls === true) return false;
  const runtime = factOf(view, on, 'runtime');
  if (runtime.is !== 'containerd' || runtime.cgroupDriver !== cgroupDriver(view, on)) return false;
  return runtime.cniPlugins?.includes(paths.cniPlugins) === true && containerdLacks(view, on).length === 0;
}

function runtimeConfig(view: View, on: HostId): FileSpec {
  return { path: paths.containerdConfig, mode: '644', content: ourConfig(view, on, cgroupDriver(view, on)) };
}

function ourConfig(view: View, on: HostId, driver: 'systemd' | 'cgroupfs'): string {
  const { mayLowerOomScore } = factOf(view, on, 'machine');
  const text = factOf(view, on, 'files').text.get(paths.containerdConfig) ?? '';
  const readsDropIns = readContainerdConfig(text)?.readsDropIns === true;
  const syncsPulls = view.desired.config.spec.runtime.syncImagePulls;
  const base = packagedContainerdConfig({ cgroupDriver: driver, mayLowerOomScore, readsDropIns, syncsPulls });
  return withAdditions(view, on, base);
}

/**
 * Returns the cgroup driver for containerd. Unless cluster.yaml sets it, the driver comes from the kubelet's configuration on the machine, or else from the
 * cluster's KubeletConfiguration.
 */
function cgroupDriver(view: View, on: HostId): 'systemd' | 'cgroupfs' {
  const asked = view.desired.config.spec.runtime.cgroupDriver;
  if (asked !== undefined) return asked;
  const { text } = factOf(view, on, 'files');
  // If containerd already has keelson's configuration with the cgroup driver `systemd`, keelson keeps `systemd`. It does not matter if the kubelet's
  // configuration says `cgroupfs`, because the kubelet asks containerd 2 which driver to use.
  if (text.get(paths.containerdConfig) === ourConfig(view, on, 'systemd')) return 'systemd';
  const told = text.get(paths.nodeKubeletConfig) ?? liveCluster(view)?.kubeletConfig ?? '';
  return settingIn(told, ['cgroupDriver']) === 'cgroupfs' ? 'cgroupfs' : 'systemd';
}
