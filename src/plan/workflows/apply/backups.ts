import { BACKUP_SSH_KEY, backupTargets } from '../../../desired/backup.ts';
import { paths } from '../../../desired/paths.ts';
import type { View } from '../../../facts/types.ts';
import { type HostId, OPERATOR } from '../../../model/ids.ts';
import { factIfKnown } from '../../../state/fact.ts';
import { backupKey } from '../../../steps/backup/backup-key.ts';
import { backupSchedule } from '../../../steps/backup/backup-schedule.ts';
import { packages } from '../../../steps/machine/packages.ts';
import type { Add } from '../../candidate.ts';

/** Lists the steps that enable or disable scheduled backups on the etcd machines. */
export function scheduleBackups(view: View, after: readonly string[], add: Add): void {
  const { members, config } = view.desired;
  const wanted = config.spec.backup !== undefined;
  const hosts = members.map(({ host }) => host).filter((host) => wanted || hasTimer(view, host));

  const why = wanted ? 'spec.backup sets the schedule and the targets' : 'cluster.yaml has no spec.backup';
  const installs = wanted && view.desired.software.source === 'packages';
  for (const on of hosts)
    add(backupSchedule, on, installs ? [add(packages, on, after, why, { for: 'backups' })] : after, why);
}

export function makeBackupKey({ desired }: View, after: readonly string[], add: Add): readonly string[] {
  const isNeeded = backupTargets(desired.config).some(({ access }) => access === BACKUP_SSH_KEY);
  return isNeeded ? [add(backupKey, OPERATOR, after, 'machines log in to the targets with it')] : [];
}

function hasTimer({ facts }: View, host: HostId): boolean {
  return factIfKnown(facts, host, 'files')?.at.has(paths.backupTimer) === true;
}
