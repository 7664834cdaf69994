import { nodeKubeletSettings } from '../../desired/hardening.ts';
import type { View } from '../../facts/types.ts';
import type { Fields } from '../../model/fields.ts';
import { withoutSecretFields } from '../../model/redact.ts';
import type { StepContext } from '../../ports/step-context.ts';
import type { Vault } from '../../ports/vault.ts';
import { at, leavesOf } from '../../render/fields.ts';
import { merge } from '../../render/merge.ts';
import { unrecordedFlags } from '../../state/adoption/security-flags.ts';
import { appliedSince, possiblyApplied } from '../../state/last-applied.ts';

/**
 * Records the kubelet and kube-proxy settings in the vault before any node gets them. cluster.yaml may change before the next apply, so only this record shows
 * which fields keelson has set.
 */
export async function recordLastApplied(ctx: StepContext, view: View): Promise<void> {
  const kubelet = nodeKubeletSettings(view.desired.config);
  const { kubeProxy } = view.desired.config.spec;
  const known = possiblyApplied(view);
  if (namesAll(known.kubelet, kubelet) && namesAll(known.kubeProxy, kubeProxy)) return;
  const since = appliedSince(view);
  await ctx.vault.saveTold({
    ...since,
    kubelet: merge(since?.kubelet ?? {}, withoutSecretFields(kubelet)),
    kubeProxy: merge(since?.kubeProxy ?? {}, withoutSecretFields(kubeProxy)),
  });
}

/**
 * Records in the vault which security flags of the static pods this run adds or removes, for example `--audit-log-path`. The next run can then tell keelson's
 * flags from those that somebody else has added. Returns the view with the updated vault.
 */
export async function recordSecurityFlags(vault: Pick<Vault, 'saveTold'>, view: View): Promise<View> {
  const { facts } = view;
  const flags = unrecordedFlags(view);
  if (flags.length === 0 || facts.vault.is !== 'known' || facts.vault.value.is !== 'open') return view;
  const since = appliedSince(view) ?? { kubelet: {}, kubeProxy: {} };
  const told = { ...since, flags: [...(since.flags ?? []), ...flags] };
  await vault.saveTold(told);
  return { ...view, facts: { ...facts, vault: { ...facts.vault, value: { ...facts.vault.value, told } } } };
}

function namesAll(known: Fields, fields: Fields): boolean {
  return leavesOf(fields).every((path) => at(known, path) !== undefined);
}
