import { isDeepStrictEqual } from 'node:util';
import { textAt } from '../../render/fields.ts';
import { bare, drop, mapAt, type Stored } from './stored.ts';

/** The PersistentVolumes that the live cluster has now. */
export type LiveVolumes = readonly Stored[] | 'unknown';

/**
 * Returns a bound claim, after the objects that make its volume bind to it again, and a note for the user. `saved` is the volume in the backup. The live volume
 * decides, because a change of its claimRef would take it from whichever claim has it now.
 */
export function withVolume(
  stored: Stored,
  saved: Stored | undefined,
  all: LiveVolumes,
): { objects: readonly Stored[]; note: string } {
  const claim = bare(stored);
  const { name, namespace } = claim.metadata;
  const spec = mapAt(claim, 'spec');
  const volumeName = textAt(spec, ['volumeName']);
  const live = all === 'unknown' ? all : (all.find(({ metadata }) => metadata.name === volumeName) ?? 'absent');
  const result = (says: string, ...before: readonly Stored[]) => ({
    objects: [...before, claim],
    note: `The volume ${volumeName} of the claim ${name} ${says}`,
  });
  const holder = mapAt(live, 'spec', 'claimRef');
  if (holder.name !== undefined && (holder.name !== name || holder.namespace !== namespace))
    return result(
      `now belongs to ${textAt(holder, ['namespace'])}/${textAt(holder, ['name'])}. It is left out, so the claim will stay pending.`,
    );
  const { phase } = mapAt(live, 'status');
  if (phase === 'Bound')
    return result('is still bound, and is left out. If the claim is deleted before you apply the file, export again.');

  const volume = typeof live === 'string' ? saved : live;
  const policy = textAt(volume, ['spec', 'persistentVolumeReclaimPolicy']);
  if (volume === undefined || (live === 'absent' && policy !== 'Retain')) {
    // Only a new volume is filled from the source, which may be gone or outdated. The other claims keep the fields, because they cannot change in a live claim.
    drop(spec, 'volumeName', 'dataSource', 'dataSourceRef');
    const source = sourceOf(stored);
    const loses = source === null ? '' : ` It loses its data source, the ${source}.`;
    return result(`was not retained. The claim asks for a new volume, without the old data.${loses}`);
  }
  // A volume whose deletion has failed still has its data.
  if (policy !== 'Retain' && phase !== 'Available' && phase !== 'Failed')
    return result(`has the reclaim policy ${policy}, and is left out. Export again when it is gone, or is retained.`);

  // A claim without a class would get the default one, which the volume may not have.
  spec.storageClassName ??= mapAt(volume, 'spec').storageClassName ?? '';
  const claimRef = { apiVersion: 'v1', kind: 'PersistentVolumeClaim', namespace, name };
  const reserved = {
    ...bare(volume),
    spec: { ...mapAt(volume, 'spec'), claimRef, persistentVolumeReclaimPolicy: 'Retain' },
  };
  if (all === 'unknown')
    return result('is left out, because no live API server answers. The claim will stay pending: export again later.');
  if (typeof live === 'string') {
    const twin = all.find((one) => isDeepStrictEqual(diskOf(one), diskOf(volume)));
    return twin === undefined
      ? result('is created again. It has the data that its disk has now.', reserved)
      : result(`is left out, because the volume ${twin.metadata.name} has the same disk. The claim will stay pending.`);
  }

  // kubectl goes on after a conflict, so an entry without the resourceVersion could take the volume from a claim that has bound it since the export.
  const guarded = { ...reserved, metadata: { ...reserved.metadata, resourceVersion: live.metadata.resourceVersion } };
  const binds = `binds again, with the data that it has now${policy === 'Retain' ? '' : ', and gets the reclaim policy Retain'}.`;
  if (holder.uid === undefined) return result(binds, guarded);

  // The empty uid frees the volume from the deleted claim. kubectl remembers the field, and would clear it again: without its uid, a bound claim is Lost.
  return result(
    `${binds} Before you apply another manifest of this volume, run: kubectl annotate pv ${volumeName} kubectl.kubernetes.io/last-applied-configuration-`,
    { ...guarded, spec: { ...guarded.spec, claimRef: { ...claimRef, uid: '', resourceVersion: '' } } },
  );
}

/** Returns the kind and name of the snapshot, claim or populator that fills the claim's new volume; null if the volume starts empty. */
export function sourceOf(claim: Stored): string | null {
  const { dataSourceRef, dataSource } = mapAt(claim, 'spec');
  const source = dataSourceRef ?? dataSource;
  return source ? `${textAt(source, ['kind'])} ${textAt(source, ['name'])}` : null;
}

/** Returns the note that says where the data of a snapshot is. Source: client/apis of kubernetes-csi/external-snapshotter. */
export function snapshotNote(snapshot: Stored): string {
  const { kind, metadata } = snapshot;
  const content =
    textAt(snapshot, ['status', `bound${kind}ContentName`]) ??
    textAt(snapshot, ['spec', 'source', `v${kind.slice(1)}ContentName`]);
  const data =
    content === undefined ? 'It had no data yet' : `Its data is in the ${kind}Content ${content}, if that was retained`;
  return `The ${kind} ${metadata.name} is left out, because applying it would not bring the old snapshot back. ${data}.`;
}

/** Returns what identifies a volume's storage. A volume with another kind of source equals only itself. */
function diskOf(volume: Stored): readonly unknown[] {
  const { csi, nfs, iscsi, fc, local, hostPath, nodeAffinity } = mapAt(volume, 'spec');
  const pathOf = (source: unknown) => String(mapAt(source).path).replace(/\/+$/, '');
  if (csi) return ['csi', mapAt(csi).driver, mapAt(csi).volumeHandle];
  if (nfs) return ['nfs', mapAt(nfs).server, pathOf(nfs)];
  if (iscsi) return ['iscsi', mapAt(iscsi).iqn, mapAt(iscsi).lun];
  if (fc) return ['fc', mapAt(fc).targetWWNs, mapAt(fc).lun, mapAt(fc).wwids];
  return local || hostPath ? ['local', pathOf(local ?? hostPath), nodeAffinity] : [volume.metadata.name];
}
