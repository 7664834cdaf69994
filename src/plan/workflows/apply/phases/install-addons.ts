import { OPERATOR } from '../../../../model/ids.ts';
import { situationOf } from '../../../../state/situation.ts';
import { kubeletFilesClosed } from '../../../../steps/kubernetes/kubelet/kubelet-file-modes.ts';
import { addonsApplied } from '../../../../steps/objects/addons-applied.ts';
import { rightsGiven } from '../../../../steps/objects/rights-given.ts';
import { addonsReadable, someAddonsWait } from '../../../../steps/objects/some-addons.ts';
import { vaultCopied, vaultCopyHosts } from '../../../../steps/vault/vault-copied.ts';
import type { StepKey } from '../../../candidate.ts';
import type { ModeInput } from '../modes.ts';
import { scheduleBackups } from '../tasks/backups.ts';
import { completePass } from '../tasks/encryption.ts';
import { retireEndpoint } from '../tasks/endpoint.ts';
import { signKubelets } from '../tasks/kubelet-serving.ts';
import { openMetrics } from '../tasks/monitoring.ts';

/** Lists add-ons, backups and all else without which the cluster is complete. They wait for the inventory's step, `recorded`, whose key is returned. */
export function installAddons({ view, add, listed }: ModeInput, recorded: StepKey): StepKey {
  const { config, nodes } = view.desired;
  const keysOf = ({ kind }: { kind: string }) => listed.filter((one) => one.kind === kind).map(({ key }) => key);
  completePass(view, [recorded], add);
  // Enabling scheduled backups starts the first backup at once. That backup must include the new inventory, so the vault is copied to the machines first.
  const copied = vaultCopyHosts(view).map((on) =>
    add(vaultCopied, on, [recorded], 'the vault may be lost, or an old copy of it used', { after: 'inventory' }),
  );
  scheduleBackups(view, [recorded, ...copied], add);
  if (situationOf(view).api !== 'silent') {
    openMetrics(view, [recorded], add);
    signKubelets(view, 'last', [recorded], add);
    if (config.spec.hardening !== undefined)
      for (const { host } of nodes) add(kubeletFilesClosed, host, [recorded], 'spec.hardening asks for it');
    // Add-ons wait for the step that creates `spec.namespaces`, because an add-on may use such a namespace and its default resource requests.
    if (nodes.length > 0)
      for (const step of someAddonsWait(view) ? [addonsReadable, addonsApplied] : [addonsApplied])
        add(step, OPERATOR, [recorded, ...keysOf(rightsGiven)], 'they need a cluster that works');
  }
  retireEndpoint(view, [recorded, ...copied, ...keysOf(addonsApplied)], add);
  return recorded;
}
