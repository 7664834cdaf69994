import { asWritten } from '../../config/defaults.ts';
import { backupTargets } from '../../desired/backup.ts';
import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { hasOtherRuntime } from '../adoption/adopted.ts';
import { factIfKnown, fileExists } from '../fact.ts';
import { addRepositories, lackingPrograms, packageManagerOf, toInstallByHand } from './lacking-programs.ts';

/**
 * Whether keelson installs the programs of backups on a machine. Red Hat's family has age only in EPEL. A cluster that has asked for no target must not fail
 * for want of that repository.
 */
export function installsBackupPrograms(view: View, on: HostId): boolean {
  const { software, config } = view.desired;
  if (software.source !== 'packages') return false;
  const [machine, files] = [factIfKnown(view.facts, on, 'machine'), factIfKnown(view.facts, on, 'files')];
  if (machine === undefined || files === undefined || backupTargets(config).length > 0) return true;
  const needsEpel = packageManagerOf(view, on) === 'dnf' && addRepositories(machine.os, ['age']).length > 0;
  return !needsEpel || fileExists(files, paths.epelSource);
}

/** Returns what keeps a machine without a backup timer from getting one; null if nothing, or if that is unknown. */
export function whyUnscheduled(view: View, on: HostId): Finding | null {
  const [machine, files] = [factIfKnown(view.facts, on, 'machine'), factIfKnown(view.facts, on, 'files')];
  if (machine === undefined || files === undefined || fileExists(files, paths.backupTimer)) return null;
  return backupObstacle(view, on, false);
}

/** Whether a machine's first backups wait for packages that keelson installs, and only the defaults ask for backups. The machine may be unable to get them. */
export function awaitsDefaultPackages(view: View, on: HostId): boolean {
  const [machine, files] = [factIfKnown(view.facts, on, 'machine'), factIfKnown(view.facts, on, 'files')];
  if (machine === undefined || files === undefined || fileExists(files, paths.backupTimer)) return false;
  const isDefault = asWritten(view.desired.config).spec.backup === undefined;
  return isDefault && installsBackupPrograms(view, on) && lackingPrograms(view, on, 'backups').length > 0;
}

/** Returns a warning for each machine that has no backup timer because it lacks a program. */
export function unscheduledBackups(view: View): readonly Finding[] {
  if (view.desired.config.spec.backup === undefined) return [];
  return view.desired.members.flatMap(({ host }): Finding[] => {
    const found = whyUnscheduled(view, host) ?? whyNotInstalled(view, host);
    return found === null ? [] : [{ ...found, severity: 'warning' }];
  });
}

function whyNotInstalled(view: View, on: HostId): Finding | null {
  if (!awaitsDefaultPackages(view, on)) return null;
  const found = toInstallByHand('backup.program', view, on, lackingPrograms(view, on, 'backups'));
  return {
    ...found,
    action: `Each keelson apply tries the installation. You can also do it yourself. ${found.action}`,
  };
}

/** Returns what the user must do before a machine can make backups; null if nothing. A schedule that runs is kept up to date as long as it can encrypt. */
export function backupObstacle(view: View, on: HostId, isScheduled: boolean): Finding | null {
  if (!isScheduled && hasOtherRuntime(view, on))
    return finding('backup.program', 'error', `${on} has no containerd, whose ctr backups need`, {
      host: on,
      action: `Move ${on} to containerd. Until then, make backups with keelson backup create.`,
    });
  const lacking = installsBackupPrograms(view, on) ? [] : lackingPrograms(view, on, 'backups');
  const stops = lacking.some(({ program }) => program === 'age' || !isScheduled);
  return stops ? toInstallByHand('backup.program', view, on, lacking) : null;
}
