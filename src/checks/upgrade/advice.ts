import { finding } from '../../model/finding.ts';
import { minorsUpTo } from '../../model/kubernetes/minors.ts';
import { minorOf } from '../../model/version.ts';
import type { UpgradeCheck } from './types.ts';

/** Reports the urgent upgrade notes of each minor version that the upgrade passes through, including the target version. */
export const advice: UpgradeCheck = ({ view, change: { from, to } }) =>
  minorsUpTo(to)
    .filter(({ release }) => view.desired.nodes.length > 0 && minorOf(release) > minorOf(from))
    .flatMap(({ release, advice: notes = [] }) =>
      notes
        .filter(({ ifSet }) => ifSet?.test(JSON.stringify(view.desired.config.spec)) !== false)
        .map(({ note }) =>
          finding('upgrade.setting', 'warning', `Kubernetes’ notes for v1.${minorOf(release)} say: ${note}`, {
            action: `If this concerns your cluster, read “Urgent Upgrade Notes” in CHANGELOG-1.${minorOf(release)}.md first.`,
          }),
        ),
    );
