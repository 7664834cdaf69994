import type { MadeBackup } from '../../checks/made-backup.ts';
import { actionFor, fromFuture, isAhead, lateBackup, missedTargets, parseBackup } from '../../checks/made-backup.ts';
import type { EtcdClusterConfig } from '../../config/etcd-cluster/schema.ts';
import { parseSchedule } from '../../config/fields/schedule.ts';
import { whyNotRunning } from '../../diagnosis/pod-trouble.ts';
import { memberEndpoint } from '../../etcd-cluster/facts/members.ts';
import type { EtcdClusterView } from '../../etcd-cluster/facts/view.ts';
import { backupSelector } from '../../etcd-cluster/render/backup.ts';
import { objectNames, podNames } from '../../etcd-cluster/render/names.ts';
import { isReady, objectFact, podIn } from '../../etcd-cluster/state/set.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { KUBERNETES } from '../../model/ids.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { listAll } from '../../ports/kube-list.ts';
import type { EtcdClusterContext } from './open.ts';

export interface SetBackupStatus {
  /** The last verified backup; null when there is none, or no member answers. */
  backup: MadeBackup | null;
  findings: readonly Finding[];
}

/** The etcd key in which a backup job stores the record of its backup. */
const RECORD = 'keelson/backup';

/** Reports on the backups that a CronJob makes. Returns null when none are configured. */
export async function readBackupStatus(
  context: EtcdClusterContext,
  view: EtcdClusterView,
  signal: AbortSignal,
): Promise<SetBackupStatus | null> {
  const { config, clock } = context;
  const schedule = parseSchedule(config.spec.backup?.schedule ?? '');
  if (schedule === null) return null;
  const [told, trouble] = await Promise.all([lastRecord(context, view, signal), lastTrouble(context, signal)]);
  // If no member answers, the age of the last backup is unknown. The members that do not answer are reported by separate findings.
  if (told === null) return { backup: null, findings: trouble };
  const now = clock.now().getTime();
  const made = parseBackup(told);
  const last = made === null || isAhead(made, now) ? null : made;
  const cronJob = objectFact(view, `CronJob ${objectNames(config).backup}`)?.live ?? null;
  const since = cronJob === null ? null : Date.parse(String(cronJob.metadata.creationTimestamp));
  const late = lateBackup({ schedule, last, since, now, action: adviceFor(config) });
  const odd = fromFuture(made === null ? [] : [made], last, now);
  return { backup: last, findings: [...late, ...trouble, ...(last === null ? [] : missedTargets(last)), ...odd] };
}

function adviceFor(config: EtcdClusterConfig): string {
  const { backup } = objectNames(config);
  return `Give the job what the message says it lacks, and make a new backup: kubectl -n ${config.metadata.namespace} create job --from=cronjob/${backup} ${backup}-now`;
}

/** Reads the record of the last backup from the first member that answers. Returns an empty string if there is no record, and null if no member answers. */
async function lastRecord({ config, etcd }: EtcdClusterContext, view: EtcdClusterView, signal: AbortSignal) {
  for (const pod of podNames(config).filter((name) => isReady(podIn(view, name)))) {
    const read = await etcd.get(memberEndpoint(config, pod), RECORD, signal, { linearizable: true });
    if (read.is === 'ok') return read.value.value ?? '';
  }
  return null;
}

/** Returns a finding if the pod of the newest backup job is failing. A pod that is still starting is not reported. */
async function lastTrouble({ config, kube }: EtcdClusterContext, signal: AbortSignal): Promise<Finding[]> {
  const call = { on: KUBERNETES, signal };
  const selection = { namespace: config.metadata.namespace, labels: backupSelector(config) };
  const [jobs, pods] = await Promise.all([
    listAll(kube, call, { apiVersion: 'batch/v1', kind: 'Job' }, selection),
    listAll(kube, call, { apiVersion: 'v1', kind: 'Pod' }, selection),
  ]);
  if (jobs.is !== 'ok' || pods.is !== 'ok') return [];
  const job = newest(jobs.objects);
  const pod = newest(pods.objects.filter(({ metadata }) => metadata.ownerReferences?.[0]?.uid === job?.metadata.uid));
  if (pod === undefined) return [];
  const why = await whyNotRunning(kube, call, pod);
  if (why === null) return [];
  return [
    finding('backup.failed', 'error', `pod ${pod.metadata.name} made no backup: ${why}`, {
      action: adviceFor(config),
      ...actionFor(why),
    }),
  ];
}

function newest(objects: readonly KubeObject[]): KubeObject | undefined {
  const time = ({ metadata }: KubeObject): string => String(metadata.creationTimestamp);
  return objects.toSorted((a, b) => time(a).localeCompare(time(b))).at(-1);
}
