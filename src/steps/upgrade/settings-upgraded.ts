import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { joinWords } from '../../model/text.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { factOf } from '../../state/fact.ts';
import { hasReached } from '../../state/software/upgrade.ts';
import { skipsDns } from '../../state/software/upgrade-images.ts';
import { retryWhenApiReady } from '../kubernetes/control-plane/api-server.ts';
import { type Change, defineStep } from '../lib/types.ts';
import { dnsRolledOut } from './dns-rolled-out.ts';
import { dnsChanges, dnsDeployment, dnsPatches, restoreDnsService } from './dns-settings-kept.ts';
import { hopParams, type StoredHop } from './hop.ts';
import { isRecordedVersion } from './joins-with-version.ts';
import { kubeletFileChanges, upgradeWithKubeadm } from './kubeadm-upgrade.ts';
import { disableProxy, proxyChanges, upgradeProxy } from './proxy-upgraded.ts';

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
  traits: { besideEtcd: true },
  risk: 'safe',
  attempts: 2,
  settleMs: 30_000,
  parse: hopParams,
  title: ({ to }) => titleOf(to, true, true),
  reads: (_params, on) => [{ on, fact: 'files' }, 'kube'],
  judge: (hop, view, on) =>
    isSettled(view, on, hop) && isRecordedVersion(view, hop)
      ? { is: 'satisfied' }
      : {
          is: 'needed',
          changes: clusterChanges(view, on, hop.to),
          title: titleOf(hop.to, !skipsDns(view), liveCluster(view)?.kubeProxy !== null),
        },
  apply: async ({ to }, ctx, view, on) => {
    const cluster = liveCluster(view);
    if (cluster === null) return retryWhenApiReady(ctx, view);
    const call = { on: cluster.through, signal: ctx.signal };
    const dns = skipsDns(view) ? null : await dnsDeployment(ctx, call);
    await disableProxy(ctx, view, call);
    await upgradeWithKubeadm(ctx, view, on, {
      part: 'apply',
      version: to,
      patches: await dnsPatches(ctx, call, dns),
    });
    await restoreDnsService(ctx, call);
    if (dns !== null) await dnsRolledOut(ctx, view, call, dns);
    await upgradeProxy(ctx, view, to);
    await markSettled(ctx, to);
  },
});

function titleOf(to: string, hasDns: boolean, hasProxy: boolean): string {
  const addons = [...(hasDns ? ['CoreDNS'] : []), ...(hasProxy ? ['kube-proxy'] : [])];
  return `update ${joinWords(['the cluster’s settings', ...addons])} to Kubernetes ${to}`;
}

function clusterChanges(view: View, on: HostId, to: string): readonly Change[] {
  return [
    { summary: `kubeadm upgrade apply ${to}, without the static pods` },
    {
      summary:
        'rewrite ConfigMap kube-system/kubeadm-config and ConfigMap kube-system/kubelet-config; their settings stay',
    },
    { summary: 'reset kubeadm’s own RBAC objects (kubeadm:*)' },
    ...(skipsDns(view) ? [] : dnsChanges),
    ...proxyChanges(view, to),
    ...kubeletFileChanges(view, on, to),
  ];
}

/** Updates a control plane's kubelet settings with the new kubeadm. */
export const nodeSettingsUpgraded = defineStep<{ from: string; to: string }, StoredHop>({
  kind: 'node-settings-upgraded',
  traits: { besideEtcd: true },
  risk: 'safe',
  attempts: 2,
  settleMs: 30_000,
  parse: hopParams,
  title: ({ to }, on) => `update the kubelet’s settings on ${on} to Kubernetes ${to}`,
  reads: (_params, on) => [{ on, fact: 'files' }, 'kube'],
  judge: (hop, view, on) =>
    isSettled(view, on, hop)
      ? { is: 'satisfied' }
      : {
          is: 'needed',
          changes: [
            { summary: 'kubeadm upgrade node, without the static pods' },
            ...kubeletFileChanges(view, on, hop.to),
          ],
        },
  apply: async ({ to }, ctx, view, on) => settleNode(ctx, view, on, to),
});

/** Updates a machine's kubelet settings with the new kubeadm. */
export async function settleNode(ctx: StepContext, view: View, on: HostId, version: string): Promise<void> {
  await upgradeWithKubeadm(ctx, view, on, { part: 'node', version });
  await markSettled(ctx, version);
}

async function markSettled(ctx: StepContext, version: string): Promise<void> {
  const file = { path: paths.upgradeSettled, mode: '600', content: `${version}\n` };
  await ctx.host.putFiles([file], ctx.signal);
}
