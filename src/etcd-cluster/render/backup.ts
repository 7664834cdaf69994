import type { EtcdClusterConfig } from '../../config/etcd-cluster/schema.ts';
import { parseSchedule, type Schedule } from '../../config/fields/schedule.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { metadataOf, objectNames, ports } from './names.ts';
import { CLIENT_CERTIFICATES, clientVolume, imageOf, securityOf } from './stateful-set.ts';
import type { TlsForm } from './tls-form.ts';
import { restoreContainer, toolContainer, toolMetadata } from './tool-container.ts';

/** The user `nobody` in most images. ssh does not run for a user without an entry in the image's passwd file. */
const USER = 65534;
const FOLDER = '/etc/keelson/backup';
const WORK = '/work';
/** The time limit of a backup Job: six hours, the same as for backups that run on machines. */
const MOST_SECONDS = 21_600;
const LOOPBACK = 'http://127.0.0.1';

/** The label of all objects for backups. The Services and policies of the members do not select it. */
const BACKUP_COMPONENT = { 'app.kubernetes.io/component': 'backup' } as const;

export function backupLabels({ metadata: { name } }: Pick<EtcdClusterConfig, 'metadata'>): Record<string, string> {
  return { 'app.kubernetes.io/instance': name, ...BACKUP_COMPONENT };
}

/** Selects the Jobs and pods of backups. */
export function backupSelector(config: Pick<EtcdClusterConfig, 'metadata'>): string {
  return Object.entries(backupLabels(config))
    .map(([label, value]) => `${label}=${value}`)
    .join();
}

/** The names of the files in the Secret for backups. Each name is also a key of the Secret, so it cannot contain `/`. */
export const backupFileKeys = ['job', 'settings', 'recipients', 'cluster.yaml'] as const;
export type BackupFileKey = (typeof backupFileKeys)[number];

/** Returns the CronJob that makes backups; no objects without `spec.backup`. */
export function backupObjects(config: EtcdClusterConfig, tls: Pick<TlsForm, 'clients'>): KubeObject[] {
  const schedule = parseSchedule(config.spec.backup?.schedule ?? '');
  if (schedule === null) return [];
  const { labels, ...named } = metadataOf(config, objectNames(config).backup);
  const metadata = { labels: { ...labels, ...BACKUP_COMPONENT } };
  return [
    {
      apiVersion: 'batch/v1',
      kind: 'CronJob',
      metadata: { ...named, ...metadata },
      spec: {
        schedule: cronText(schedule),
        timeZone: 'Etc/UTC',
        concurrencyPolicy: 'Forbid',
        successfulJobsHistoryLimit: 1,
        failedJobsHistoryLimit: 1,
        jobTemplate: {
          metadata,
          spec: {
            backoffLimit: 2,
            activeDeadlineSeconds: MOST_SECONDS,
            template: {
              metadata: toolMetadata(config, BACKUP_COMPONENT),
              spec: podSpec(config, speaksTls(config, tls)),
            },
          },
        },
      },
    },
  ];
}

/** Whether backups connect to etcd with TLS. While members accept clients both with and without TLS, the configured setting decides. */
function speaksTls({ spec }: EtcdClusterConfig, { clients }: Pick<TlsForm, 'clients'>): boolean {
  return clients === 'both' ? spec.tls.clients !== false : clients === 'tls';
}

function cronText({ minutes, hours, days, months, weekdays, eitherDay }: Schedule): string {
  // If `eitherDay` is set, the job must run when either the day of the month or the weekday matches. cron does this only if neither field is `*`. So both
  // fields list every value, even where `*` would be shorter.
  const day = (values: readonly number[], all: number) => (eitherDay ? values.join(',') : listed(values, all));
  return [listed(minutes, 60), listed(hours, 24), day(days, 31), listed(months, 12), day(weekdays, 7)].join(' ');
}

function listed(values: readonly number[], all: number): string {
  return values.length === all ? '*' : values.join(',');
}

function podSpec(config: EtcdClusterConfig, isTls: boolean): Record<string, unknown> {
  const { image, pods, quotaBackendBytes } = config.spec;
  const client = isTls ? [{ name: 'etcd-client-tls', mountPath: CLIENT_CERTIFICATES, readOnly: true }] : [];
  const work = { name: 'work', mountPath: WORK };
  const env = environment(config, isTls);
  const etcd = (name: string, program: string, args: readonly string[], more: object = {}) =>
    toolContainer(config, name, imageOf(config), [`/usr/local/bin/${program}`], {
      args,
      volumeMounts: [work],
      ...more,
    });
  const job = (name: string, ...mounts: readonly object[]) =>
    toolContainer(config, name, config.spec.backup?.image ?? '', ['sh', `${FOLDER}/job`, name], {
      env: [...env, { name: 'TMPDIR', value: WORK }],
      volumeMounts: [work, { name: 'backup', mountPath: FOLDER, readOnly: true }, ...client, ...mounts],
    });
  // The first init container writes this passwd file, with an entry for the user that is configured in etcd.yaml.
  const users = { name: 'work', mountPath: '/etc/passwd', subPath: 'passwd', readOnly: true };
  return {
    ...(image.pullSecrets === undefined ? {} : { imagePullSecrets: image.pullSecrets.map((name) => ({ name })) }),
    ...(pods.nodeSelector === undefined ? {} : { nodeSelector: pods.nodeSelector }),
    ...(pods.tolerations === undefined ? {} : { tolerations: pods.tolerations }),
    restartPolicy: 'Never',
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    securityContext: securityOf(pods.user ?? USER),
    initContainers: [
      job('choose'),
      etcd('snapshot', 'etcdctl', ['snapshot', 'save', `${WORK}/etcd.db`], {
        env,
        // This /etc/hosts resolves the Service's name to the member that the `choose` container has picked for the snapshot.
        volumeMounts: [work, { name: 'work', mountPath: '/etc/hosts', subPath: 'hosts', readOnly: true }, ...client],
      }),
      restoreContainer(config, {
        args: ['snapshot', 'restore', `${WORK}/etcd.db`, `--data-dir=${WORK}/restored`, ...restoredMember],
        volumeMounts: [work],
      }),
      {
        ...etcd('restored', 'etcd', [
          `--data-dir=${WORK}/restored`,
          ...restoredMember,
          `--listen-peer-urls=${LOOPBACK}:${ports.peer}`,
          `--listen-client-urls=${LOOPBACK}:${ports.client}`,
          `--advertise-client-urls=${LOOPBACK}:${ports.client}`,
          `--quota-backend-bytes=${quotaBackendBytes}`,
        ]),
        // This makes the container a sidecar: it keeps running beside the main container, and is stopped when the main container exits.
        restartPolicy: 'Always',
      },
    ],
    containers: [job('send', ...(pods.user === undefined ? [] : [users]))],
    volumes: [{ name: 'work', emptyDir: {} }, secretVolume(config), ...(isTls ? [clientVolume(config)] : [])],
  };
}

const restoredMember = [
  '--name=restored',
  `--initial-cluster=restored=${LOOPBACK}:${ports.peer}`,
  `--initial-advertise-peer-urls=${LOOPBACK}:${ports.peer}`,
];

function environment(config: EtcdClusterConfig, isTls: boolean): readonly { name: string; value: string }[] {
  const scheme = isTls ? 'https' : 'http';
  const file = (name: string, path: string) => ({ name, value: `${CLIENT_CERTIFICATES}/${path}` });
  return [
    { name: 'SCHEME', value: scheme },
    { name: 'ETCDCTL_ENDPOINTS', value: `${scheme}://${objectNames(config).service}:${ports.client}` },
    ...(isTls
      ? [file('ETCDCTL_KEY', 'tls.key'), file('ETCDCTL_CERT', 'tls.crt'), file('ETCDCTL_CACERT', 'ca.crt')]
      : []),
  ];
}

/** Returns the volume with the files of the backup Secret. Credentials are optional: if a target's are missing, the backup still goes to the other targets. */
function secretVolume(config: EtcdClusterConfig): Record<string, unknown> {
  const { backup: name } = objectNames(config);
  const files = backupFileKeys.map((key) => ({ key, path: key }));
  const access = accessKeys(config).map((key) => ({ key, path: `access/${key}` }));
  return {
    name: 'backup',
    projected: {
      sources: [{ secret: { name, items: files } }, { secret: { name, items: access, optional: true } }],
    },
  };
}

/** Returns the names of the files with keys and credentials that the backup program expects. */
function accessKeys({ spec }: EtcdClusterConfig): string[] {
  const keys = new Set((spec.backup?.to ?? []).map(({ kind }, n) => accessKey(kind, n)));
  // `ssh-before` is the previous SSH key. It is used for targets on which the new key is not installed yet.
  return [...keys, ...(keys.has('ssh') ? ['ssh-before'] : [])];
}

/** Returns the name of the file with the key or the credentials for a target. `n` is the target's index in the list. All SSH targets use the same key. */
export function accessKey(kind: string, n: number): string {
  return kind === 'ssh' ? kind : `${kind}-${n + 1}`;
}
