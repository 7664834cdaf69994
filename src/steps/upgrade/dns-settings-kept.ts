import { DNS } from '../../facts/kube-dns.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { KubeCall, KubeRef } from '../../ports/kube-api.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { DNS_PATCH_FILE, DNS_SERVICE_KEPT, dnsUpgradePatch } from '../../render/dns.ts';
import type { Change } from '../lib/types.ts';
import type { Patches } from './kubeadm-upgrade.ts';

const SERVICE: KubeRef = { apiVersion: 'v1', kind: 'Service', namespace: 'kube-system', name: 'kube-dns' };

/** The plan's lines for what the phase `addon/coredns` of `kubeadm upgrade` changes. */
export const dnsChanges: readonly Change[] = [
  { summary: 'replace Deployment kube-system/coredns; its replicas, placement, resources, arguments and volumes stay' },
  { summary: 'update ConfigMap kube-system/coredns; your changes of the Corefile stay' },
  { summary: 'replace Service kube-system/kube-dns, and restore its settings' },
  {
    summary:
      'reset ServiceAccount kube-system/coredns, ClusterRole system:coredns and ClusterRoleBinding system:coredns',
  },
];

/** Returns CoreDNS's Deployment; null when the cluster has none. */
export async function dnsDeployment(ctx: StepContext, call: KubeCall): Promise<KubeObject | null> {
  return read(ctx, call, DNS);
}

/**
 * Returns the current settings of CoreDNS as a patch for `kubeadm upgrade`. kubeadm applies the patch before it writes the
 * Deployment, so no interruption can lose the settings, and no pod starts without them.
 */
export async function dnsPatches(ctx: StepContext, call: KubeCall, deployment: KubeObject | null): Promise<Patches> {
  const content = deployment === null ? null : dnsUpgradePatch(deployment, await read(ctx, call, SERVICE));
  return content === null ? {} : { [DNS_PATCH_FILE]: content };
}

/** Restores the settings of CoreDNS's Service after kubeadm has replaced it. They were saved in an annotation of CoreDNS's Deployment. */
export async function restoreDnsService(ctx: StepContext, call: KubeCall): Promise<void> {
  const kept = (await read(ctx, call, DNS))?.metadata.annotations?.[DNS_SERVICE_KEPT];
  if (kept === undefined) return;
  const patches = [
    [SERVICE, JSON.parse(kept) as Record<string, unknown>],
    [DNS, { metadata: { annotations: { [DNS_SERVICE_KEPT]: null } } }],
  ] as const;
  for (const [ref, patch] of patches) {
    const patched = await ctx.kube.mergePatch(call, ref, patch);
    if (patched.is !== 'ok' && patched.is !== 'absent') throw refused('change', ref, patched.message);
  }
}

async function read(ctx: StepContext, call: KubeCall, ref: KubeRef): Promise<KubeObject | null> {
  const got = await ctx.kube.get(call, ref);
  if (got.is === 'absent') return null;
  if (got.is !== 'ok') throw refused('return', ref, got.message);
  return got.object;
}

function refused(verb: string, { kind, name }: KubeRef, why: string): KeelsonError {
  return new KeelsonError('kube.refused', `the API server refused to ${verb} ${kind} kube-system/${name}: ${why}`);
}
