import type { InspectionFacts } from '../../facts/inspection.ts';
import type { LiveGrant } from '../../facts/live-grants.ts';
import type { LiveUse } from '../../facts/live-use.ts';
import type { Survey } from '../../facts/survey/types.ts';
import type { View } from '../../facts/types.ts';
import type { UpgradeFacts } from '../../facts/upgrade/types.ts';
import type { Unread } from '../../facts/upgrade/unread.ts';
import type { Finding } from '../../model/finding.ts';

export interface InspectInput extends InspectionFacts {
  survey: Survey;
  /** The arguments with which suggested commands reach the cluster, as words of a shell. */
  login: { hosts: readonly string[]; flags: readonly string[] };
  /** The facts for the checks that managed clusters get too, or the reason why these checks cannot run. */
  managed: AsManaged | Unread;
}

/** The cluster as keelson would see it after an adoption. */
export interface AsManaged {
  view: View;
  upgrade: UpgradeFacts;
  use: LiveUse | null;
  grants: readonly LiveGrant[] | null;
}

/** A finding of `keelson inspect`. One finding covers all machines that have the same problem. */
export interface InspectedFinding extends Finding {
  /** The items that the message announces, one for each line. */
  details?: readonly string[];
}

/** The answer to one question about the cluster. */
export interface Answer {
  /** The topic's result, in one line. */
  summary: string;
  findings: readonly InspectedFinding[];
  /** The checks that could not run, each with the reason. */
  unchecked: readonly string[];
}

export type TopicId = 'certificates' | 'availability' | 'backups' | 'dropped' | 'upgrade' | 'production' | 'adoption';

/** A part of the report of `keelson inspect`. */
export interface Topic extends Answer {
  id: TopicId;
  /** The worst severity among the findings. Without errors and warnings it is `unknown` if something was not checked, and `good` otherwise. */
  is: 'error' | 'warning' | 'unknown' | 'good';
}
