import { paths } from '../../desired/paths.ts';
import { errorIn } from '../../diagnosis/kubeadm-failure.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { type KubeadmPart, kubeadmUpgrade } from '../../ports/commands/other-version.ts';
import type { World } from '../../ports/world.ts';
import { factOf } from '../../state/fact.ts';
import { hasReached } from '../../state/upgrade.ts';
import { defineStep } from '../lib/types.ts';
import { dnsRolledOut } from './dns-rolled-out.ts';
import { keepDnsSettings } from './dns-settings-kept.ts';
import { hopParams, type StoredHop } from './hop.ts';
import { isToldVersion } from './joins-with-version.ts';
import { folderOf } from './new-manifests.ts';
import { whenUpgraded } from './when-upgraded.ts';

/** Whether kubeadm has already upgraded this machine's settings to the version `hop.to` or a later one. */
export function isSettled(view: View, on: HostId, hop: { from: string; to: string }): boolean {
  const settled = factOf(view, on, 'files').text.get(paths.upgradeSettled)?.trim();
  return settled !== undefined && hasReached(settled, hop);
}

/**
 * Updates kubeadm's ConfigMaps, CoreDNS, kube-proxy and this machine's kubelet settings with the new kubeadm. This step comes after the upgrade of all control
 * planes, for two reasons: an older control plane would not understand the new settings, and kubeadm updates the add-ons only when all API servers have the
 * same version.
 */
export const clusterSettingsUpgraded = defineStep<{ from: string; to: string }, StoredHop>({
  kind: 'cluster-settings-upgraded',
  traits: { besideEtcd: true, later: whenUpgraded },
  risk: 'safe',
  attempts: 2,
  settleMs: 30_000,
  parse: hopParams,
  title: ({ to }) => `bring the cluster’s settings, CoreDNS and kube-proxy to Kubernetes ${to}`,
  reads: (_params, on) => [{ on, fact: 'files' }, 'kube'],
  judge: (hop, view, on) =>
    isSettled(view, on, hop) && isToldVersion(view, hop)
      ? { is: 'satisfied' }
      : { is: 'needed', changes: [{ summary: `kubeadm upgrade apply ${hop.to}, without the static pods` }] },
  apply: async ({ to }, world, view, on) => {
    await runKubeadm(world, view, on, 'apply', to);
    await dnsRolledOut(world, view);
    await runKubeadm(world, view, on, 'proxy', to);
    await markSettled(world, to);
  },
});

/** Updates a control plane's kubelet settings with the new kubeadm. */
export const nodeSettingsUpgraded = defineStep<{ from: string; to: string }, StoredHop>({
  kind: 'node-settings-upgraded',
  traits: { besideEtcd: true, later: whenUpgraded },
  risk: 'safe',
  attempts: 2,
  settleMs: 30_000,
  parse: hopParams,
  title: ({ to }, on) => `bring the kubelet’s settings on ${on} to Kubernetes ${to}`,
  reads: (_params, on) => [{ on, fact: 'files' }, 'kube'],
  judge: (hop, view, on) =>
    isSettled(view, on, hop)
      ? { is: 'satisfied' }
      : { is: 'needed', changes: [{ summary: `kubeadm upgrade node, without the static pods` }] },
  apply: async ({ to }, world, view, on) => settleNode(world, view, on, to),
});

/** Updates a machine's kubelet settings with the new kubeadm. */
export async function settleNode(world: World, view: View, on: HostId, version: string): Promise<void> {
  await runKubeadm(world, view, on, 'node', version);
  await markSettled(world, version);
}

async function runKubeadm(world: World, view: View, on: HostId, part: KubeadmPart, version: string): Promise<void> {
  const { ignorePreflightErrors } = view.desired.config.spec.kubeadm;
  const patches = part === 'apply' ? await keepDnsSettings(world, view, on, version) : null;
  const command = kubeadmUpgrade(part, folderOf(version), version, ignorePreflightErrors, patches);
  const result = await world.host.run(command, world.signal);
  world.output(result.stdout);
  if (result.exitCode === 0) return;
  const verb = part === 'node' ? 'node' : 'apply';
  throw new KeelsonError('upgrade.kubeadm', `kubeadm upgrade ${verb} on ${on} has failed: ${errorIn(result.stdout)}`, {
    host: on,
    output: `${result.stdout}\n${result.stderr}`.trim(),
  });
}

async function markSettled(world: World, version: string): Promise<void> {
  const file = { path: paths.upgradeSettled, mode: '600', content: `${version}\n` };
  await world.host.putFiles([file], world.signal);
}
