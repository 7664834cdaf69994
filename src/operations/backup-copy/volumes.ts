import { at, bare, drop, type Stored } from './stored.ts';

/** A PersistentVolume as the live cluster has it now. */
export type LiveVolume = Stored | 'absent' | 'unknown';

/**
 * Returns a bound claim, after the objects that make its volume bind to it again, and a note for the user. `saved` is the volume in the backup. The live volume
 * decides, because a change of its claimRef would take it from whichever claim has it now.
 */
export function withVolume(
  stored: Stored,
  saved: Stored | undefined,
  live: LiveVolume,
): { objects: readonly Stored[]; note: string } {
  const claim = bare(stored);
  const { name, namespace } = claim.metadata;
  const spec = at(claim, 'spec');
  const { volumeName } = spec;
  const result = (says: string, ...before: readonly Stored[]) => ({
    objects: [...before, claim],
    note: `The volume ${volumeName} of the claim ${name} ${says}`,
  });
  const holder = at(live, 'spec', 'claimRef');
  if (holder.name !== undefined && (holder.name !== name || holder.namespace !== namespace))
    return result(`now belongs to ${holder.namespace}/${holder.name}. It is left out, so the claim will stay pending.`);
  const { phase } = at(live, 'status');
  if (phase === 'Bound')
    return result('is still bound, and is left out. If the claim is deleted before you apply the file, export again.');

  const volume = typeof live === 'string' ? saved : live;
  const policy = at(volume, 'spec').persistentVolumeReclaimPolicy;
  if (volume === undefined || (live === 'absent' && policy !== 'Retain')) {
    drop(spec, 'volumeName');
    return result('was not retained. The claim asks for a new volume, without the old data.');
  }
  // A volume whose deletion has failed still has its data.
  if (policy !== 'Retain' && phase !== 'Available' && phase !== 'Failed')
    return result(`has the reclaim policy ${policy}, and is left out. Export again when it is gone, or is retained.`);

  // A claim without a class would get the default one, which the volume may not have.
  spec.storageClassName ??= at(volume, 'spec').storageClassName ?? '';
  const claimRef = { apiVersion: 'v1', kind: 'PersistentVolumeClaim', namespace, name };
  const reserved = { ...bare(volume), spec: { ...at(volume, 'spec'), claimRef } };
  if (live === 'unknown')
    return result('is left out, because no live API server answers. The claim will stay pending: export again later.');
  if (live === 'absent') return result('is created again. It has the data that its disk has now.', reserved);
  const binds = 'binds again, with the data that it has now.';
  if (holder.uid === undefined) return result(binds, reserved);

  // The first object clears the deleted claim's uid. Its resourceVersion lets that happen only once: without its uid on the volume, a bound claim is Lost.
  // The second takes the uid out of kubectl's last-applied configuration, or the next apply of any manifest for this volume would clear it again.
  const freed = {
    ...reserved,
    metadata: { ...reserved.metadata, resourceVersion: live.metadata.resourceVersion },
    spec: { ...reserved.spec, claimRef: { ...claimRef, uid: '', resourceVersion: '' } },
  };
  return result(binds, freed, reserved);
}
