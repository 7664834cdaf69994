import { paths } from '../../desired/paths.ts';
import { flagsOn, type Seen, seenIn } from '../../facts/survey/cluster.ts';
import type { Survey, SurveyedMember } from '../../facts/survey/types.ts';
import { hasExpired } from '../../model/authority.ts';
import { KeelsonError } from '../../model/errors.ts';
import { word } from '../../model/shell-word.ts';
import type { Clock } from '../../ports/clock.ts';
import { flagValue } from '../../render/flags.ts';
import { manifestVersion } from '../../render/manifest.ts';
import { type BackupGap, type BackupNote, CONFIG_MAPS, FILES, RESTORE } from '../../vault/backup.ts';
import { realFileSystem } from '../../vault/files.ts';
import { makeIdentity, readIdentity } from '../../vault/identity.ts';
import { wantedRecipients } from '../../vault/recipients.ts';
import { type Candidate, snapshotOfBest } from '../backup/best-member.ts';
import { laterLog } from '../backup/compare-raft-log.ts';
import { type BackupReport, type BackupRequest, placeFor, writeArchive } from '../backup/create.ts';
import { verifyBackup } from '../backup/verify.ts';
import { type MachineFiles, missingKeys, readMachineFiles } from './backup-files.ts';
import { restoreText } from './restore-text.ts';
import { memberEndpoint, type Reach, type Surveyed, surveyCluster } from './survey.ts';

export interface ForeignBackupRequest extends Omit<BackupRequest, 'configuration'> {
  /** The age identity for which the backup is encrypted. It is made if it does not exist. */
  identityFile: string;
  /** The cluster's name. By default kubeadm's `clusterName`. */
  cluster?: string;
  note?: (text: string) => void;
}

export interface ForeignBackupReport extends BackupReport {
  /** The age identity that opens the backup. */
  identityFile: string;
}

/**
 * This text is written to the backup's files.json, to stop older versions of keelson. They do not check a backup's format, and would write an empty
 * cluster.yaml from this backup. The text is invalid JSON, so they fail before that. It is short enough to appear in full in their error message.
 */
const FOR_OLDER = 'Needs newer keelson';

/** Backs up a cluster that has no cluster.yaml. It writes nothing on any machine, and logs in to no worker. */
export async function backUpForeign(
  reach: Reach,
  request: ForeignBackupRequest,
  signal: AbortSignal,
): Promise<ForeignBackupReport> {
  // A wrong path is reported before any login.
  if (request.out !== undefined) await placeFor(request, '', '');
  return backUpSurveyed(await surveyCluster(reach, signal, { workers: false }), reach.clock, request, signal);
}

/** Saves etcd's data with the keys and the configuration of the control plane, and verifies the file. */
export async function backUpSurveyed(
  { survey, hosts, etcd }: Surveyed,
  clock: Clock,
  request: ForeignBackupRequest,
  signal: AbortSignal,
): Promise<ForeignBackupReport> {
  const { identityFile, onProgress } = request;
  const api = survey.api.is === 'known' ? survey.api.value : undefined;
  const cluster =
    request.cluster ?? /^clusterName: ["']?(\w[\w.-]*)/m.exec(api?.kubeadmConfig ?? '')?.[1] ?? 'kubernetes';
  const file = await placeFor(request, cluster, survey.at);
  const members = candidates(survey);
  if (etcd === null || members.length === 0) throw noMember(survey, etcd !== null);
  // A machine whose etcd service is stopped is classed as a worker. It is included anyway, because it has etcd data (`etcdClusterId`).
  const holders = seenIn(survey).filter(({ role, seen }) => role !== 'worker' || seen.etcdClusterId !== null);
  const machines = await Promise.all(
    holders.flatMap((one) => {
      const host = hosts.get(one.id);
      return host === undefined ? [] : [readMachineFiles(one, host, signal)];
    }),
  );
  mustHaveControlPlane(machines);
  const gaps = [...surveyGaps(survey, members), ...machines.flatMap((of) => of.gaps), ...missingKeys(machines)];
  const recipients = await recipientsOf(request, clock);
  const createdAt = clock.now().toISOString();
  const { name, status, revision, snapshot, partial } = await snapshotOfBest(etcd, members, '', signal);
  const note: BackupNote = {
    keelson: 'backup',
    version: 2,
    cluster,
    clusterUid: '',
    etcdClusterId: status.clusterId,
    createdAt,
    member: name,
    etcdVersion: status.version,
    kubernetesVersion: versionOf(holders),
    revision,
    ...(partial && { partial }),
    holdsKeys: true,
    gaps,
    machines: machines.map(({ machine, folder, files }) => ({
      name: machine.id,
      folder,
      files: [...files.values()].map(({ content: _content, ...about }) => about),
    })),
  };
  const lists = [name, ...members.map((one) => one.name)].map((id) => survey.members.find(({ host }) => host === id));
  const voters = lists.find((one) => one?.members.length)?.members.filter(({ isLearner }) => !isLearner) ?? [];
  const texts = {
    [RESTORE]: restoreText(note, machines, voters, survey.members),
    [FILES]: FOR_OLDER,
    [`${CONFIG_MAPS}/kubeadm-config.yaml`]: api?.kubeadmConfig,
    [`${CONFIG_MAPS}/kubelet-config.yaml`]: api?.kubeletConfig,
    [`${CONFIG_MAPS}/kube-proxy.yaml`]: api?.kubeProxyConfig,
  };
  const entries = [
    ...Object.entries(texts).flatMap(([path, text]) => (text ? [[path, text] as const] : [])),
    ...machines.flatMap(({ folder, files }) =>
      [...files].map(([path, { content }]) => [folder + path, content] as const),
    ),
  ];
  const report = await writeArchive(file, { note, snapshot, recipients, onProgress }, entries, signal);
  await verifyBackup(report.file, identityFile);
  return { ...report, identityFile };
}

async function recipientsOf({ identityFile, note }: ForeignBackupRequest, clock: Clock): Promise<readonly string[]> {
  const known = await readIdentity(realFileSystem, identityFile);
  if (known !== null) return wantedRecipients(known, []);
  const { identity } = await makeIdentity(realFileSystem, identityFile, clock);
  note?.(`made the age identity ${word(identityFile)}: keep a copy of it, without it the backup cannot be opened`);
  return wantedRecipients(identity, []);
}

function versionOf(machines: readonly Seen[]): string {
  const versions = machines.flatMap(
    ({ seen }) => manifestVersion(seen.manifests.get(paths.apiServerManifest) ?? '') ?? [],
  );
  const [oldest] = versions.toSorted((a, b) => a.localeCompare(b, 'en', { numeric: true }));
  return oldest === undefined ? '' : `v${oldest}`;
}

/**
 * Returns the voters whose data may be saved. A member whose disk was wiped may have bootstrapped an empty cluster of its own, so only the cluster with the
 * most members counts.
 */
function candidates(survey: Survey): readonly Candidate[] {
  const corrupt = survey.members.flatMap(({ alarms }) => alarms.filter(({ type }) => type === 'CORRUPT'));
  const answered = survey.members.flatMap(({ host, status, members }) => {
    const machine = survey.machines.find(({ id }) => id === host);
    const endpoint = machine && memberEndpoint(survey, machine);
    return status.is === 'ok' && endpoint ? [{ name: host, endpoint, status: status.value, size: members.length }] : [];
  });
  const [largest] = answered.toSorted((a, b) => b.size - a.size || laterLog(a.status, b.status));
  const voters = answered.filter(({ status }) => status.clusterId === largest?.status.clusterId && !status.isLearner);
  const sound = voters.filter(({ status }) => !corrupt.some(({ memberId }) => memberId === status.memberId));
  return sound.length > 0 ? sound : voters;
}

function surveyGaps(survey: Survey, [taken]: readonly Candidate[]): readonly BackupGap[] {
  const runsMember = (id: string) => survey.members.some(({ host }) => host === id);
  const isApart = ({ status }: SurveyedMember) =>
    status.is === 'ok' && status.value.clusterId !== taken?.status.clusterId;
  const overrides = seenIn(survey).flatMap(
    ({ seen }) => flagValue(flagsOn(seen, 'kube-apiserver'), 'etcd-servers-overrides') ?? [],
  );
  return [
    ...survey.machines.flatMap(({ id, role, seen }) =>
      seen.is === 'unknown' && (role !== 'worker' || runsMember(id))
        ? [{ host: id, message: `the files of ${id}, which was not seen: ${seen.because}` }]
        : [],
    ),
    ...survey.members
      .filter(isApart)
      .map(({ host }) => ({ host, message: `the data of ${host}: its etcd is a separate cluster` })),
    ...overrides
      .slice(0, 1)
      .map((value) => ({ message: `the objects in another etcd: --etcd-servers-overrides=${value}` })),
    ...(survey.api.is === 'unknown'
      ? [{ message: `kubeadm’s ConfigMaps as text (the snapshot has them): ${survey.api.because}` }]
      : []),
  ];
}

function mustHaveControlPlane(machines: readonly MachineFiles[]): void {
  const planes = machines.filter(({ machine }) => machine.role === 'control-plane');
  if (planes.some(({ gaps }) => gaps.every(({ path }) => path !== undefined))) return;
  throw new KeelsonError(
    'backup.failed',
    `the backup would lack the cluster’s private keys, because keelson could not read the files of any control plane: ${planes[0]?.gaps[0]?.message}`,
    { action: 'Make readable what the message names, and run the same command again.' },
  );
}

function noMember(survey: Survey, hasClient: boolean): KeelsonError {
  const [expired] = seenIn(survey).flatMap(({ id, seen }) =>
    [...seen.certificates].flatMap(([path, pem]) =>
      path.includes('etcd') && hasExpired(pem, new Date(survey.at)) ? [{ host: id, path }] : [],
    ),
  );
  const [failed] = survey.members.flatMap(({ host, status }) => (status.is === 'failed' ? [{ host, ...status }] : []));
  const isRefused =
    !hasClient || survey.members.some(({ status }) => status.is === 'failed' && status.reason === 'tls');
  if (expired === undefined || !isRefused) {
    const silent = failed === undefined ? 'none was found' : `${failed.host}: ${failed.message}`;
    const why = hasClient ? silent : 'no machine has a client certificate for etcd';
    return new KeelsonError('backup.member', `no member of etcd answers; ${why}`, {
      action:
        'Run keelson inspect with the same host to see what is wrong, and start at least one etcd member. The backup needs no quorum. If no member starts, copy /etc/kubernetes and etcd’s data directory from each machine by hand.',
    });
  }
  const renew = expired.path.startsWith(paths.pkiDirectory)
    ? 'run kubeadm certs renew all there (before 1.20: kubeadm alpha certs renew all)'
    : 'renew etcd’s certificates with the tool that has issued them';
  return new KeelsonError('backup.member', `etcd accepts no connection, because ${expired.path} has expired`, {
    host: expired.host,
    action: `On each machine that runs etcd, keep a copy of /etc/kubernetes, and ${renew}. etcd reads the new certificates without a restart. Then run the same command again.`,
  });
}
