import type { FilesFact, View } from '../facts/types.ts';
import type { HostId } from '../model/ids.ts';
import { hasMark } from '../model/mark.ts';
import { factOf } from './fact.ts';

/**
 * Returns who has set up the part of a machine that these files configure:
 * - `keelson`: keelson has written one of the files.
 * - `adopted`: somebody else has, before `keelson adopt`. The cluster's data and keys there are keelson's to remove, but the software is not.
 * - `foreign`: somebody else has, or nobody.
 */
export function ownerOf(view: View, on: HostId, ...part: readonly string[]): 'keelson' | 'adopted' | 'foreign' {
  if (part.some((path) => isMarked(factOf(view, on, 'files'), path))) return 'keelson';
  return view.desired.cluster.adoptedAt !== undefined && hasOurRecord(view, on) ? 'adopted' : 'foreign';
}

/** Whether keelson has written this file. */
export function isMarked(files: FilesFact, path: string): boolean {
  return hasMark(files.text.get(path));
}

/** Whether the machine answers, and has the cluster's record. */
export function hasOurRecord({ desired, facts }: View, host: HostId): boolean {
  const record = facts.hosts.get(host)?.record;
  return (
    record?.is === 'known' && record.value.is === 'record' && record.value.record.clusterUid === desired.cluster.uid
  );
}
