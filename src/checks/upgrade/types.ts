import type { View } from '../../facts/types.ts';
import type { UpgradeFacts } from '../../facts/upgrade/types.ts';
import type { Finding } from '../../model/finding.ts';
import type { VersionChange } from '../../state/software/upgrade.ts';

export interface UpgradeInput {
  view: View;
  change: VersionChange;
  facts: UpgradeFacts;
  /** The current time, in milliseconds since 1970. */
  now: number;
}

/** A condition that must hold before a Kubernetes upgrade. An error stops the upgrade before it begins. */
export type UpgradeCheck = (input: UpgradeInput) => readonly Finding[];
