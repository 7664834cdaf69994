import type { View } from '../../facts/types.ts';
import { type History, isRenewal, keyIds, type PastRotation, withTheft } from '../../ports/history.ts';
import { historyOn } from '../../state/history.ts';
import type { RecoveredVault, VaultRemains } from '../../vault/recover.ts';

/** Returns the new vault with the key history from the machines and the old vault. All records of stolen keys are kept. */
export function withHistory(vault: RecoveredVault, view: View, remains: VaultRemains): RecoveredVault {
  const own = remains.identity?.clusterUid === vault.identity.clusterUid ? remains.identity.history : undefined;
  const copies = [own, ...vault.inventory.hosts.map(({ name }) => historyOn(view, name))].flatMap((one) => one ?? []);
  const [latest] = copies.toSorted((a, b) => b.serial - a.serial);
  if (latest === undefined) return vault;
  const present = [
    ...keyIds('etcd-ca', vault.etcdCa.certificate),
    ...[...vault.clusterKeys].flatMap(([name, pair]) => keyIds(name, pair.public)),
  ];
  const rotations = latest.rotations
    // A key rotation that is still in progress is left out of the history, because the new vault records it separately.
    .filter(({ begunAt }) => begunAt !== vault.keyRotation?.begunAt)
    // Any other rotation is recorded as ended. The keys that the machines now sign with show whether it was completed or undone.
    .map(({ back, ...rotation }): PastRotation => {
      if (isRenewal(rotation)) return { ...rotation, ended: true };
      const isUndone =
        rotation.from.some((id) => present.includes(id)) ||
        (back === true && !rotation.to.some((id) => present.includes(id)));
      return { ...rotation, ...(isUndone ? { back: true } : {}), ended: true };
    });
  const merged = copies
    .flatMap(({ thefts }) => thefts)
    .reduce((all, theft) => withTheft(all, theft), { ...latest, rotations } as History);
  return { ...vault, identity: { ...vault.identity, history: merged } };
}
