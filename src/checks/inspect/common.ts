import { serverVersion } from '../../adoption/draft.ts';
import { seenIn } from '../../facts/survey/cluster.ts';
import type { Survey, SurveyedMachine } from '../../facts/survey/types.ts';
import type { Finding } from '../../model/finding.ts';
import { compareVersions } from '../../model/version.ts';
import { joinWords } from '../text.ts';
import type { Answer } from './types.ts';

export const DAY_MS = 86_400_000;

export function notChecked(why: string): Answer {
  return { summary: `not checked: ${why}`, findings: [], unchecked: [why] };
}

/** Returns a line for the report's list of skipped checks (`unchecked`). It names the machines with these roles that could not be read, if there are any. */
export function unseenIn({ machines }: Survey, ...roles: readonly SurveyedMachine['role'][]): readonly string[] {
  const unseen = machines.filter(({ seen, role }) => seen.is === 'unknown' && roles.includes(role));
  return unseen.length === 0 ? [] : [`${hostsOf(unseen)} (not seen)`];
}

/** Whether a finding only says that something could not be read. The report lists these under `unchecked`. */
export function isUnchecked({ code, severity }: Finding): boolean {
  return code === 'check.unknown' && severity === 'info';
}

export function asWarning<T extends Finding>(found: T): T {
  return { ...found, severity: 'warning' };
}

export function hostsOf(machines: readonly { id: string }[]): string {
  return joinWords([...new Set(machines.map(({ id }) => id))]);
}

/** Returns the versions of the API servers' images, the oldest first. */
export function serverVersions(survey: Survey): readonly string[] {
  return [...new Set(seenIn(survey, 'control-plane').flatMap((one) => serverVersion(one) ?? []))].sort(compareVersions);
}

export function fileName(path: string): string {
  return path.replace(/^\/etc\/kubernetes\/(?:pki\/|manifests\/)?|^\/var\/lib\/kubelet\/pki\//, '');
}
