import { parseSchedule } from '../../config/fields/schedule.ts';
import {
  accessFilesOf,
  accessPath,
  accessPaths,
  BACKUP_SSH_KEY,
  backupTargets,
  TARGET_HOST_KEYS,
} from '../../desired/backup.ts';
import { ownTimer } from '../../desired/own-timers.ts';
import { paths, socketPath } from '../../desired/paths.ts';
import { BACKUP_SERVICE, BACKUP_TIMER } from '../../desired/units.ts';
import type { View } from '../../facts/types.ts';
import type { FileSpec } from '../../model/file.ts';
import type { HostId } from '../../model/ids.ts';
import { makeDirectory, removePaths } from '../../ports/commands/files/files.ts';
import { systemctl } from '../../ports/commands/services.ts';
import { backupSettings } from '../../render/backup-files.ts';
import { BACKUP_JOB } from '../../render/backup-job.ts';
import { jobService, jobTimer } from '../../render/timer.ts';
import { factOf, fileExists } from '../../state/fact.ts';
import { awaitsDefaultPackages, backupObstacle } from '../../state/software/backup-obstacle.ts';
import { fileChanges, verdictFor } from '../lib/compare.ts';
import { endTimers } from '../lib/end-timers.ts';
import { placeFiles } from '../lib/place-files.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { type Change, defineStep } from '../lib/types.ts';
import { carriedChanges, carriedToPlace } from './carried-files.ts';

const DESCRIPTION = 'Back up etcd';
/** The file with the host keys of SSH backup targets. A key is recorded at the first connection, from the user's computer or from the machine. */
const HOST_KEYS = `${paths.backupState}/known_hosts`;
/** What the job has recorded. The backups that the machine keeps are not among it: they stay when the schedule ends. */
const STATE_FILES = [
  HOST_KEYS,
  paths.backupDone,
  paths.backupFailed,
  `${paths.backupState}/mounts`,
  `${paths.backupState}/work`,
];

/** Enables or disables scheduled backups on a machine with an etcd member. */
export const backupSchedule = defineStep({
  kind: 'backup-schedule',
  traits: { besideEtcd: true, mayWait: true, optional: awaitsDefaultPackages },
  risk: 'safe',
  attempts: 2,
  settleMs: 5_000,
  title: (_params, on) => `schedule backups on ${on}`,
  reads: (_params, on) => [{ on, fact: 'files' }, { on, fact: 'units' }, { on, fact: 'machine' }, 'vault'],
  judge: (_params, view, on) => {
    const files = factOf(view, on, 'files');
    if (view.desired.config.spec.backup === undefined)
      return {
        ...verdictFor(leftovers(view, on).map((path) => ({ summary: `remove ${path}` }))),
        title: `stop scheduled backups on ${on}`,
      };
    const timer = factOf(view, on, 'units').get(BACKUP_TIMER);
    const obstacle = backupObstacle(view, on, timer?.enabled === true);
    if (obstacle !== null) return { is: 'blocked', finding: obstacle, waits: 'alone' };
    const changes: Change[] = [
      ...carriedChanges(view, on),
      // The copy of cluster.yaml gets no diff, because it may hold passwords, and other steps show what changes in it.
      ...backupFiles(view, on).flatMap((file) =>
        fileChanges(files, file).map((change) =>
          file.path === paths.backupConfiguration ? { summary: change.summary } : change,
        ),
      ),
      ...accessFiles(view)
        .filter(({ path }) => !fileExists(files, path))
        .map(({ path }) => ({ summary: `create ${path} (600)` })),
      ...uselessAccess(view, on).map((path) => ({ summary: `remove ${path}` })),
    ];
    if (timer?.enabled !== true) changes.push({ summary: `enable ${BACKUP_TIMER}` });
    if (timer?.active !== 'active') changes.push({ summary: `start ${BACKUP_TIMER}` });
    return verdictFor(changes.length === 0 ? [] : [...changes, { summary: 'make a backup now' }]);
  },
  apply: async (_params, ctx, view, on) => {
    if (view.desired.config.spec.backup === undefined) {
      await endTimers(ctx, [ownTimer('backup')]);
      await runOrThrow(ctx, removePaths([paths.backupFolder, ...STATE_FILES, ...leftovers(view, on)]));
      await runOrThrow(ctx, systemctl('daemon-reload'));
      return;
    }
    await runOrThrow(ctx, makeDirectory(paths.backupAccess, '700'));
    const known = await ctx.vault.backupAccess();
    const secrets = accessFiles(view).flatMap(({ path, name }): FileSpec[] => {
      const content = known.get(name);
      return content === undefined ? [] : [{ path, content, mode: '600' }];
    });
    const hostKeys = known.get(TARGET_HOST_KEYS);
    // The machine is about to connect to the targets for the first time, or with a new SSH key. Its known_hosts file is replaced with the host keys that the
    // user's computer has recorded.
    if (hasOldKey(view, on) || !fileExists(factOf(view, on, 'files'), paths.backupTimer)) {
      await runOrThrow(ctx, makeDirectory(paths.backupState, '700'));
      if (hostKeys === undefined) await runOrThrow(ctx, removePaths([HOST_KEYS]));
      else secrets.push({ path: HOST_KEYS, content: hostKeys, mode: '600' });
    }
    await runOrThrow(ctx, removePaths(uselessAccess(view, on)));
    // The backup settings are written after the key files, because the settings state which keys exist on the machine.
    await placeFiles(ctx, view, on, [...secrets, ...(await carriedToPlace(ctx, view, on)), ...backupFiles(view, on)]);
    await runOrThrow(ctx, systemctl('enable', [BACKUP_TIMER]));
    await runOrThrow(ctx, systemctl('daemon-reload'));
    await runOrThrow(ctx, systemctl('restart', [BACKUP_TIMER]));
    // The first backup starts at once, so that `status` soon shows whether the targets are reachable. `awaitHealthy` waits for it.
    await runOrThrow(ctx, systemctl('start', [BACKUP_SERVICE]));
  },
});

/**
 * Returns the backup's systemd unit files to remove from the machine. The timer file comes last: as long as it exists, keelson knows that the removal is
 * unfinished.
 */
export function leftovers(view: View, on: HostId): readonly string[] {
  const files = factOf(view, on, 'files');
  return [paths.backupService, paths.backupTimer].filter((path) => fileExists(files, path));
}

/** Returns the paths of the SSH keys and S3 credentials that are still on the machine, although no backup target needs them any more. */
function uselessAccess(view: View, on: HostId): readonly string[] {
  const files = factOf(view, on, 'files');
  const targets = backupTargets(view.desired.config);
  const useful = new Set([...targets.map(accessPath), ...accessFiles(view).map(({ path }) => path)]);
  return accessPaths.filter((path) => fileExists(files, path) && !useful.has(path));
}

/**
 * Whether the machine's SSH key is outdated, because `keelson backup access --replace` has created a new one. If so, the targets may also have new host keys.
 */
function hasOldKey(view: View, on: HostId): boolean {
  const settings = factOf(view, on, 'files').text.get(paths.backupSettings);
  const digest = vaultOf(view)?.backupAccess?.get(BACKUP_SSH_KEY);
  return settings !== undefined && digest !== undefined && !settings.includes(digest);
}

function vaultOf({ facts: { vault } }: View) {
  return vault.is === 'known' && vault.value.is === 'open' ? vault.value : null;
}

/** Returns the key and credential files for the backup targets, limited to those whose content is in the vault. */
function accessFiles(view: View): readonly { path: string; name: string }[] {
  const known = vaultOf(view)?.backupAccess;
  return accessFilesOf(view.desired.config).filter(({ name }) => known?.has(name) === true);
}

function backupFiles(view: View, on: HostId): readonly FileSpec[] {
  const { config, cluster, criSocket, files, members } = view.desired;
  const { backup, kubernetesVersion } = config.spec;
  const schedule = parseSchedule(backup?.schedule ?? '');
  const vault = vaultOf(view);
  if (backup === undefined || schedule === null) throw new Error('no schedule for backups');
  const targets = backupTargets(config);
  const kinds = new Set(targets.map(({ kind }) => kind));
  const settings = backupSettings({
    cluster: cluster.name,
    clusterUid: cluster.uid ?? '',
    etcdClusterId: cluster.etcdClusterId ?? '',
    kubernetesVersion,
    member: members.find(({ host }) => host === on)?.name ?? on,
    socket: socketPath(criSocket),
    needs: [...(kinds.has('s3') ? ['curl'] : []), ...(kinds.has('ssh') ? ['sftp'] : [])],
    keep: backup.keep ?? {},
    targets: targets.map(({ label, kind, words }) => [label, kind, ...words]),
    access: accessFiles(view)
      .map(({ name }) => vault?.backupAccess?.get(name))
      .join(' '),
  });
  const recipients = (vault?.recipients ?? []).map((recipient) => `${recipient}\n`).join('');
  // The file always ends with one newline. Otherwise keelson would see a difference when it reads the file back.
  const configuration = (files.configuration ?? '').replace(/\n*$/, '\n');
  return [
    { path: paths.backupJob, mode: '700', content: BACKUP_JOB },
    { path: paths.backupRecipients, mode: '600', content: recipients },
    { path: paths.backupConfiguration, mode: '600', content: configuration },
    { path: paths.backupSettings, mode: '600', content: settings },
    { path: paths.backupService, mode: '644', content: jobService(DESCRIPTION, `${paths.backupJob} run`) },
    { path: paths.backupTimer, mode: '644', content: jobTimer(DESCRIPTION, schedule) },
  ];
}
