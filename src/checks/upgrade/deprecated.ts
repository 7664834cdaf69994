import { finding } from '../../model/finding.ts';
import { minorOf } from '../../model/version.ts';
import type { KubeWritten } from '../../ports/kube-api.ts';
import { joinWords, sanitizedLine } from '../text.ts';
import type { UpgradeCheck } from './types.ts';

/** Finds APIs that clients use, and that the new version no longer serves. */
export const deprecated: UpgradeCheck = ({ facts, change }) => {
  if (facts.deprecated === 'not-asked') return [];
  if (facts.deprecated === 'unread') {
    const message =
      'keelson cannot tell whether clients use APIs that the new version no longer serves: an API server did not return its metrics';
    return [finding('check.unknown', 'warning', message)];
  }
  const gone = facts.deprecated.filter(({ removedIn }) => minorOf(`${removedIn}.0`) <= minorOf(change.to));
  // Groups the reports by API, because several API servers may report the same one.
  const found = new Map<string, readonly KubeWritten[]>();
  for (const { apiVersion, resource, removedIn, written = [] } of gone) {
    const name = `${sanitizedLine(resource)} of ${sanitizedLine(apiVersion)}, which v${sanitizedLine(removedIn)} no longer serves`;
    found.set(name, [...(found.get(name) ?? []), ...written]);
  }
  return [...found.keys()]
    .toSorted()
    .map((name) => finding('upgrade.api', 'warning', `clients still use ${name}${writers(found.get(name) ?? [])}`));
};

/** Returns the end of the message: which client has written which objects. */
function writers(written: readonly KubeWritten[]): string {
  const told = [...new Set(written.map(({ manager }) => manager))].map((name) => {
    const objects = new Set(
      written.filter(({ manager }) => manager === name).map(({ object }) => sanitizedLine(object)),
    );
    return `${sanitizedLine(name)} has written ${joinWords([...objects])}`;
  });
  return told.length === 0 ? '' : `: ${told.join('; ')}`;
}
