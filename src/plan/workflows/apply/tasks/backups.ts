import { BACKUP_SSH_KEY, backupTargets } from '../../../../desired/backup.ts';
import { paths } from '../../../../desired/paths.ts';
import type { View } from '../../../../facts/types.ts';
import { type HostId, OPERATOR } from '../../../../model/ids.ts';
import { furtherImage, memberImage, restoresOn } from '../../../../state/etcd/restore-image.ts';
import { factIfKnown } from '../../../../state/fact.ts';
import { installsBackupPrograms, whyUnscheduled } from '../../../../state/software/backup-obstacle.ts';
import { backupKey } from '../../../../steps/backup/backup-key.ts';
import { backupSchedule } from '../../../../steps/backup/backup-schedule.ts';
import { restoreImage } from '../../../../steps/etcd/restore-image.ts';
import { packages } from '../../../../steps/machine/packages.ts';
import { isOptional } from '../../../../steps/registry.ts';
import type { AddStep, StepKeys } from '../../../candidate.ts';
import type { Stage } from '../../../stage.ts';

/** Lists the steps that enable or disable scheduled backups on the etcd machines, and that fetch the image for restores. */
export function scheduleBackups(view: View, after: StepKeys, add: AddStep): void {
  const { members, config } = view.desired;
  const wanted = config.spec.backup !== undefined;
  const why = wanted ? whyScheduled(view) : 'cluster.yaml has no spec.backup';
  for (const { host: on } of members) {
    const fetched = needsPull(view, on) ? [add(restoreImage, on, after, 'etcd’s image has no etcdutl')] : [];
    if (!wanted && !hasTimer(view, on)) continue;
    // Backups that nobody has asked for must not fail an apply. `status` says what the machine lacks.
    if (wanted && backupTargets(config).length === 0 && whyUnscheduled(view, on) !== null) continue;
    const installed =
      wanted && installsBackupPrograms(view, on) ? [add(packages, on, after, why, { for: 'backups' })] : after;
    add(backupSchedule, on, [...installed, ...fetched], why);
  }
}

function whyScheduled({ desired }: View): string {
  return backupTargets(desired.config).length > 0
    ? 'spec.backup sets the schedule and the targets'
    : 'each machine of etcd keeps a few backups';
}

function needsPull(view: View, on: HostId): boolean {
  return (
    view.desired.software.source !== 'bundle' && restoresOn(view, on) && furtherImage(memberImage(view, on)) !== null
  );
}

/** Leaves the image for restores and the optional steps to `apply`. A registry or a mirror that lacks something must not stop a renewal or a rotation. */
export function withoutDownloads(stages: readonly Stage[]): readonly Stage[] {
  // A step may need one of an earlier stage.
  const left = new Set(
    stages.flatMap(({ view, candidates }) =>
      candidates.filter((one) => one.kind === restoreImage.kind || isOptional(one, view)).map(({ key }) => key),
    ),
  );
  return stages.map(({ view, candidates }) => ({
    view,
    candidates: candidates
      .filter(({ key }) => !left.has(key))
      .map((one) => ({ ...one, needs: one.needs.filter((key) => !left.has(key)) })),
  }));
}

export function makeBackupKey({ desired }: View, after: StepKeys, add: AddStep): StepKeys {
  const isNeeded = backupTargets(desired.config).some(({ access }) => access === BACKUP_SSH_KEY);
  return isNeeded ? [add(backupKey, OPERATOR, after, 'machines log in to the targets with it')] : [];
}

function hasTimer({ facts }: View, host: HostId): boolean {
  return factIfKnown(facts, host, 'files')?.at.has(paths.backupTimer) === true;
}
