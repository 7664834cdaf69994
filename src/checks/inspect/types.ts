import type { InspectionFacts } from '../../facts/inspection.ts';
import type { LiveUse } from '../../facts/live-use.ts';
import type { Survey } from '../../facts/survey/types.ts';
import type { View } from '../../facts/types.ts';
import type { UpgradeFacts } from '../../facts/upgrade/types.ts';
import type { Unread } from '../../facts/upgrade/unread.ts';
import type { Finding } from '../../model/finding.ts';
import type { Symptom } from '../causes.ts';
import type { StatusInput } from '../status/types.ts';

export interface InspectInput extends InspectionFacts {
  survey: Survey;
  /** The hosts and SSH flags to put into the commands that findings suggest. They are already quoted for a shell. */
  login: { hosts: readonly string[]; flags: readonly string[] };
  /** `keelson inspect` reuses some checks that keelson runs on the clusters it manages. This is their input, or the reason why they cannot run. */
  managed: AsManaged | Unread;
  /** The input of the checks that `inspect` shares with `status`. It needs no API server. */
  status: StatusInput | Unread;
}

/** The cluster as keelson would see it after an adoption. */
export interface AsManaged {
  view: View;
  upgrade: UpgradeFacts;
  use: LiveUse | null;
}

/** A finding of `keelson inspect`, which can have extra lines of detail below its message. One finding covers all machines that have the same problem. */
export interface InspectedFinding extends Finding {
  /** Lines to show below the message, such as each setting that would be lost. */
  details?: readonly string[];
}

/** The answer to one question about the cluster. */
export interface Answer {
  /** The topic's result, in one line. */
  summary: string;
  findings: readonly (InspectedFinding & Symptom)[];
  /** The checks that could not run, each with the reason. */
  unchecked: readonly string[];
}

export type TopicId =
  'certificates' | 'availability' | 'access' | 'backups' | 'dropped' | 'upgrade' | 'production' | 'adoption';

/** A part of the report of `keelson inspect`. */
export interface Topic extends Answer {
  id: TopicId;
  findings: readonly InspectedFinding[];
  /** The worst severity among the findings. Without errors and warnings it is `unknown` if something was not checked, and `good` otherwise. */
  is: 'error' | 'warning' | 'unknown' | 'good';
}
