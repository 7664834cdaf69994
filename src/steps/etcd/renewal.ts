import { paths } from '../../desired/paths.ts';
import type { ManifestFact, View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { manifestVersion } from '../../render/manifest.ts';
import { factOf } from '../../state/fact.ts';

export type RestartCause = 'the new kubelet' | 'new arguments' | 'other trusted CAs';

/** Returns the title of the step that restarts a member. `version` is the result of {@link versionDifference}. */
export function renewalTitle(on: HostId, version: string | null, cause: RestartCause): string {
  if (version !== null) return `change etcd on ${on} from ${version.replace('->', 'to')}`;
  return `restart etcd on ${on} with ${cause}`;
}

/**
 * Returns the change of etcd's version from the current manifest to the wanted one, for example `3.6.6 -> 3.6.8`. Returns null when the versions are equal or
 * unknown.
 */
export function versionDifference(view: View, on: HostId, wanted: ManifestFact): string | null {
  const present = factOf(view, on, 'files').text.get(paths.manifest);
  const [from, to] = [present, wanted.is === 'made' ? wanted.text : undefined].map((text) =>
    manifestVersion(text ?? ''),
  );
  return !from || !to || from === to ? null : `${from} -> ${to}`;
}
