import { normalizeAddress } from '../../config/fields/address.ts';
import { ENCRYPTION_FLAG } from '../../desired/encryption.ts';
import { controlPlaneEndpoint } from '../../desired/kubeadm-cluster.ts';
import { paths } from '../../desired/paths.ts';
import { appliedInventory } from '../../facts/inventory.ts';
import type { View } from '../../facts/types.ts';
import { type Finding, finding, refusal } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { pathWord } from '../../model/shell-word.ts';
import { joinWords } from '../../model/text.ts';
import { nameOfKey } from '../../ports/history.ts';
import { recordedHosts } from '../../ports/vault.ts';
import { manifestCommand } from '../../render/manifest.ts';
import { componentProblem } from '../../state/control-plane/component-health.ts';
import { memberHealth } from '../../state/etcd/member-health.ts';
import { factIfKnown } from '../../state/fact.ts';
import { commandAfterTheft, keysInUse, namesOf } from '../../state/history.ts';
import { isAheadOfVault, stolenAfter } from '../../state/keys/backup-keys.ts';
import { hasOwnKeys } from '../../state/keys/encryption.ts';
import { isUnreachable } from '../../state/nodes/leaving-machine.ts';
import type { IntentOf } from '../types.ts';
import type { PlanRefusal } from './types.ts';

type RestoreRefusal = PlanRefusal<IntentOf<'restore'>>;

/** Refuses a restore if this copy of the vault predates a key rotation that the backup records. The cluster would run with the replaced keys again. */
const laterKeys: RestoreRefusal = (view, { backup }) => {
  if (!isAheadOfVault(view, backup)) return [];
  const message = `${backup.file} has keys that this copy of the vault does not know: they were rotated after the copy was made`;
  const action = `Use the newest copy of the vault directory. If there is none, move this one away, and run keelson restore ${pathWord(backup.file)}: the backup includes the vault as it was then.`;
  return [{ ...refusal('safety.vault-old', message), action }];
};

/** Refuses a backup whose objects no API server could decrypt with this cluster.yaml. */
const otherEncryption: RestoreRefusal = ({ desired }, { backup: { file, keys } }) => {
  const refuse = (message: string, action: string) => [{ ...refusal('change.encryption', message), action }];
  if (keys?.encryption === 'own' && !hasOwnKeys(desired))
    return refuse(
      `the objects in ${file} are encrypted with keys of your own, which cluster.yaml no longer names`,
      `Remove spec.encryption, add the argument ${ENCRYPTION_FLAG} again, and run the same command again. The backup has the keys, and keelson backup open writes its cluster.yaml.`,
    );
  if (keys?.encryption === 'vault' && hasOwnKeys(desired))
    return refuse(
      `the objects in ${file} are encrypted with the vault’s keys, which the file in ${ENCRYPTION_FLAG} does not have`,
      `Remove the argument ${ENCRYPTION_FLAG} from cluster.yaml, add encryption to spec.disable, and run the same command again. Add spec.encryption only after the restore.`,
    );
  return [];
};

/** Refuses a backup that is newer than the last apply and comes from a machine that the vault does not know. Such a backup shows that the vault is an outdated copy. */
const movedOn: RestoreRefusal = ({ facts }, { backup }) => {
  const vault = facts.vault.is === 'known' && facts.vault.value.is === 'open' ? facts.vault.value : null;
  const { member, createdAt, file } = backup;
  if (vault?.inventory === undefined || member === undefined) return [];
  const isKnown = recordedHosts(vault).some(({ name }) => name === member);
  if (isKnown || Date.parse(createdAt) < Date.parse(vault.inventory.appliedAt)) return [];
  return [
    refusal(
      'safety.vault-old',
      `${file} is a backup of ${member}, but the vault does not know a machine with this name`,
    ),
  ];
};

/**
 * Refuses a restore while an API server uses an etcd member that the vault does not know. That member would keep running, so two clusters would accept writes.
 */
const unknownServers: RestoreRefusal = (view, { destroyed }) => {
  const { desired, facts } = view;
  const vault = facts.vault.is === 'known' && facts.vault.value.is === 'open' ? facts.vault.value : {};
  if (desired.config.spec.etcd.topology !== 'external' || appliedInventory(view) === undefined) return [];
  const known = [...[...desired.members, ...recordedHosts(vault)].map(({ address }) => address), ...destroyed];
  for (const on of desired.controlPlanes.keys()) {
    const manifest = factIfKnown(facts, on, 'files')?.text.get(paths.apiServerManifest) ?? '';
    const urls = manifestCommand(manifest).findLast((word) => word.startsWith('--etcd-servers=')) ?? '';
    const addresses = [...urls.matchAll(/https:\/\/\[?([^,\]]+)\]?:\d+/g)].flatMap(
      ([, host = '']) => normalizeAddress(host) ?? [],
    );
    const unknown = addresses.filter((address) => !known.includes(address));
    if (unknown.length === 0) continue;
    const message = `the API server on ${on} uses etcd at ${joinWords(unknown)}, which neither cluster.yaml nor this copy of the vault knows`;
    const action = `Use the newest cluster.yaml and vault directory. If these machines are permanently lost, add ${unknown.map((address) => `--destroyed ${address}`).join(' ')}.`;
    return [{ ...refusal('safety.vault-old', message, on), action }];
  }
  return [];
};

/**
 * Refuses a restore if a ready API server answers at the control plane endpoint, although no known control plane works. That server must run on a control plane
 * that was added after this copy of the vault was made. The check applies only to stacked etcd. There, the files on the older control planes do not mention a
 * newer one, so keelson has to ask the endpoint.
 */
const unknownControlPlanes: RestoreRefusal = (view) => {
  const { desired, facts } = view;
  if (desired.config.spec.etcd.topology !== 'stacked' || desired.leaving.some(({ member }) => member !== null))
    return [];
  const hosts = [...desired.controlPlanes.keys()];
  const isDown = (on: HostId): boolean =>
    !isUnreachable(view, on) &&
    memberHealth(view, on) !== null &&
    componentProblem(view, on, 'kube-apiserver') !== null;
  const on = hosts.find((host) => {
    const seen = factIfKnown(facts, host, 'endpoint');
    return seen?.is === 'answers' && seen.denied !== true;
  });
  if (on === undefined || !hosts.every(isDown)) return [];
  const message = `an API server of this cluster is ready at ${controlPlaneEndpoint(desired.config)}, but it runs on a machine that neither cluster.yaml nor this copy of the vault knows`;
  const action = 'Use the newest cluster.yaml and vault directory. The cluster may need no restore.';
  return [{ ...refusal('safety.vault-old', message, on), action }];
};

/**
 * Refuses a restore if the backup needs retired encryption keys and a machine is down. Only `apply` can give these keys to the API servers, and `apply` cannot
 * run without that machine.
 */
export const retiredKeys: RestoreRefusal = (view, { backup, destroyed }) => {
  const present = keysInUse(view.desired);
  if (!backup.keys?.inUse.some((id) => nameOfKey(id) === 'encryption-key' && !present.includes(id))) return [];
  return view.desired.machines
    .filter(({ id, role }) => role !== 'worker' && isUnreachable(view, id))
    .map(({ id }) => ({
      ...refusal(
        'host.unreachable',
        `${id} does not answer, and without it the API servers cannot get the encryption keys of ${backup.file}`,
        id,
      ),
      action: `${destroyed.includes(id) ? `Remove ${id}` : `Bring ${id} back, or remove it`} from cluster.yaml. Then run the same command again.`,
    }));
};

/** The reasons why a backup does not fit the vault or cluster.yaml. They apply to restores on the same machines and on new ones. */
export const backupRefusals: readonly RestoreRefusal[] = [
  laterKeys,
  otherEncryption,
  movedOn,
  unknownServers,
  unknownControlPlanes,
];

/** Warns that the restored cluster will trust keys that were stolen. */
export function theftWarnings(view: View, { backup }: IntentOf<'restore'>): readonly Finding[] {
  const stolen = stolenAfter(view, backup);
  if (stolen.length === 0) return [];
  const message = `${backup.file} was made while the cluster still trusted keys that are stolen: ${joinWords(namesOf(stolen))}. The restored cluster will trust these keys too`;
  const action = `Restore a later backup if there is one. Otherwise run ${commandAfterTheft(stolen)} right after the restore. keelson status fails until then.`;
  return [finding('restore.stolen', 'warning', message, { action })];
}
