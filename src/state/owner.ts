import type { FilesFact, View } from '../facts/types.ts';
import type { HostId } from '../model/ids.ts';
import { hasMark } from '../model/mark.ts';
import { factIfKnown, factOf } from './fact.ts';

/**
 * Returns who has set up one part of a machine. `part` lists the paths of that part's configuration files.
 * - `keelson`: keelson has written one of the files.
 * - `adopted`: somebody else set the part up before `keelson adopt`. keelson may remove the cluster's data and keys from it, but not the software.
 * - `foreign`: somebody else has set the part up, or nobody has.
 */
export function ownerOf(view: View, on: HostId, ...part: readonly string[]): 'keelson' | 'adopted' | 'foreign' {
  if (part.some((path) => isMarked(factOf(view, on, 'files'), path))) return 'keelson';
  return view.desired.cluster.adoptedAt !== undefined && hasOurRecord(view, on) ? 'adopted' : 'foreign';
}

/** Whether keelson has written this file. */
export function isMarked(files: FilesFact, path: string): boolean {
  return hasMark(files.text.get(path));
}

/** Whether the machine answers, and its /etc/keelson/host.json says that it belongs to this cluster. */
export function hasOurRecord({ desired, facts }: View, host: HostId): boolean {
  const record = factIfKnown(facts, host, 'record');
  return record?.is === 'record' && record.record.clusterUid === desired.cluster.uid;
}
