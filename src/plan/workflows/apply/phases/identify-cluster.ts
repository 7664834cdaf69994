import { OPERATOR } from '../../../../model/ids.ts';
import { unstoredSerial } from '../../../../state/vault/marks.ts';
import { clusterIdentity } from '../../../../steps/etcd/cluster-identity.ts';
import { vaultStored } from '../../../../steps/vault/vault-stored.ts';
import type { StepKey } from '../../../candidate.ts';
import type { ModeInput } from '../modes.ts';
import { clearEtcdAlarms } from '../tasks/etcd-space.ts';
import { revokeRights } from '../tasks/revocation.ts';

/** Lists the steps that give the cluster its identity in the vault, and those that must wait for no machine. */
export function identifyCluster({ view, after, add }: ModeInput): StepKey {
  const identified = add(clusterIdentity, OPERATOR, after, 'everything else refers to the cluster’s identity');
  const [writable = identified] = clearEtcdAlarms(view, [identified], add);
  revokeRights(view, [writable], add);
  const serial = unstoredSerial(view);
  if (serial !== undefined)
    add(vaultStored, OPERATOR, after, 'colleagues fetch the vault from the machines', { after: String(serial) });
  return writable;
}
