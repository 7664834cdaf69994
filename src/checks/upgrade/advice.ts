import { type Finding, finding } from '../../model/finding.ts';
import { minorsUpTo } from '../../model/kubernetes/minors.ts';
import { minorOf } from '../../model/version.ts';
import type { UpgradeCheck } from './types.ts';

/** Reports the urgent upgrade notes of each minor version that the upgrade passes through, including the target version. */
export const advice: UpgradeCheck = ({ view: { desired }, change }) =>
  desired.nodes.length === 0 ? [] : upgradeNotes(change, JSON.stringify(desired.config.spec));

/** Returns Kubernetes' "Urgent Upgrade Notes" that concern this cluster. `settings` is the cluster's configuration as JSON. */
export function upgradeNotes({ from, to }: { from: string; to: string }, settings: string): readonly Finding[] {
  return minorsUpTo(to)
    .filter(({ release }) => minorOf(release) > minorOf(from))
    .flatMap(({ release, advice: notes = [] }) =>
      notes
        .filter(({ ifSet }) => ifSet?.test(settings) !== false)
        .map(({ note }) =>
          finding('upgrade.setting', 'warning', `Kubernetes’ notes for v1.${minorOf(release)} say: ${note}`, {
            action: `If this concerns your cluster, read “Urgent Upgrade Notes” in CHANGELOG-1.${minorOf(release)}.md first.`,
          }),
        ),
    );
}
