import { finding } from '../../model/finding.ts';
import { moment } from '../../model/text.ts';
import { compareVersions, isSameMinor } from '../../model/version.ts';
import { isDowngrade, versionChangeOf } from '../../state/software/upgrade.ts';
import { lastRehearsal } from '../status/drill.ts';
import { sanitizedLine } from '../text.ts';
import type { UpgradeCheck } from './types.ts';

/** Reports a failed rehearsal until another one passes. It counts for each upgrade to its minor version or beyond, because another patch reads the same data. */
export const rehearsal: UpgradeCheck = ({ view, change }) => {
  const { version, at, failure } = lastRehearsal(view) ?? {};
  if (version === undefined || at === undefined || failure === undefined) return [];
  const reaches = isSameMinor(change.to, version) || compareVersions(change.to, version) > 0;
  if (versionChangeOf(view) === null || isDowngrade(change) || !reaches || compareVersions(change.from, version) >= 0)
    return [];
  const message = sanitizedLine(`the rehearsal of ${version} failed at ${moment(at)}: ${failure}`);
  const action = `Repair that, and run keelson prepare until its rehearsal passes. Or upgrade anyway with --ignore-rehearsal ${version}.`;
  return [
    {
      ...finding('upgrade.rehearsal-failed', 'warning', message, { action }),
      consent: { risk: 'rehearsal', name: version },
    },
  ];
};
