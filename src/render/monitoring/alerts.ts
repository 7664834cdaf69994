// These alerts are based on etcd's and Kubernetes' own monitoring mixins. They use only the metrics that `spec.monitoring` exposes to Prometheus.

export interface AlertFacts {
  /** The names of the cluster's Prometheus scrape jobs. */
  jobs: readonly string[];
  /** The age of the last backup at which an alert fires; null if no backups are scheduled. */
  backupLateSeconds: number | null;
  /** The last day of upstream support for each minor version of Kubernetes, such as `2027-06-28`. */
  supportEnds: ReadonlyMap<number, string>;
}

interface Alert {
  job: string;
  alert: string;
  expr: string;
  for: string;
  severity: 'warning' | 'critical';
  summary: string;
  action?: string;
}

const DAY_S = 86_400;
const HOST = '{{ $labels.instance }}';
const STATUS = 'Run keelson status, which names the cause and the next step.';

function down(job: string, alert: string, what: string): Alert {
  const summary = `${what} on ${HOST} does not answer.`;
  return { job, alert, expr: `up{job="${job}"} == 0`, for: '5m', severity: 'warning', summary };
}

function allDown(job: string, alert: string, summary: string): Alert {
  return { job, alert, expr: `max(up{job="${job}"}) == 0`, for: '3m', severity: 'critical', summary };
}

const ofEtcd: readonly Alert[] = [
  down('etcd', 'EtcdMemberDown', 'The member of etcd'),
  {
    job: 'etcd',
    alert: 'EtcdInsufficientMembers',
    expr: 'sum(up{job="etcd"}) <= count(up{job="etcd"}) / 2',
    for: '1m',
    severity: 'critical',
    summary: 'Too few members of etcd answer for a quorum.',
  },
  {
    job: 'etcd',
    alert: 'EtcdNoLeader',
    expr: 'etcd_server_has_leader{job="etcd"} == 0',
    for: '1m',
    severity: 'critical',
    summary: `The member on ${HOST} has no leader, and takes no writes.`,
  },
  {
    job: 'etcd',
    alert: 'EtcdHighNumberOfLeaderChanges',
    expr: 'max(increase(etcd_server_leader_changes_seen_total{job="etcd"}[15m])) > 5',
    for: '5m',
    severity: 'warning',
    summary: 'etcd has changed its leader more than five times in 15 minutes.',
    action: 'Look for a slow disk, a slow network or an overloaded machine. keelson check measures them.',
  },
  {
    job: 'etcd',
    alert: 'EtcdDatabaseQuotaLowSpace',
    expr: 'etcd_mvcc_db_total_size_in_bytes{job="etcd"} / etcd_server_quota_backend_bytes{job="etcd"} > 0.8',
    for: '10m',
    severity: 'critical',
    summary: `The database on ${HOST} uses {{ $value | humanizePercentage }} of its quota. A full one takes no writes.`,
    action: 'Run keelson apply, which gives free pages back, or raise spec.etcd.quotaBackendBytes.',
  },
  {
    job: 'etcd',
    alert: 'EtcdHighFsyncDurations',
    expr: 'histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd"}[5m])) > 0.5',
    for: '10m',
    severity: 'warning',
    summary: `The disk of etcd on ${HOST} needs {{ $value | humanizeDuration }} for some writes.`,
    action: 'Find out what else uses the disk, or give etcd a faster one.',
  },
];

const ofKubernetes: readonly Alert[] = [
  down('apiserver', 'KubeAPIServerDown', 'The API server'),
  down('kube-controller-manager', 'KubeControllerManagerDown', 'The controller manager'),
  down('kube-scheduler', 'KubeSchedulerDown', 'The scheduler'),
  down('kubelet', 'KubeletDown', 'The kubelet'),
  down('kube-proxy', 'KubeProxyDown', 'kube-proxy'),
  down('haproxy', 'HaproxyDown', 'haproxy'),
  allDown('apiserver', 'KubeAPIServersAllDown', 'No API server answers.'),
  allDown(
    'kube-controller-manager',
    'KubeControllerManagersAllDown',
    'No controller manager answers, so lost pods are not replaced.',
  ),
  allDown('kube-scheduler', 'KubeSchedulersAllDown', 'No scheduler answers, so new pods get no node.'),
  allDown('kubelet', 'KubeletsAllDown', 'No kubelet answers.'),
  allDown('kube-proxy', 'KubeProxiesAllDown', 'No kube-proxy answers, so changes of Services reach no node.'),
  allDown('haproxy', 'HaproxiesAllDown', 'No haproxy answers, so the endpoint leads to no API server.'),
  {
    job: 'haproxy',
    alert: 'HaproxyServerDown',
    expr: 'haproxy_server_status{job="haproxy",state="DOWN"} == 1',
    for: '5m',
    severity: 'warning',
    summary: `haproxy on ${HOST} cannot use the API server on {{ $labels.server }}.`,
  },
  {
    job: 'apiserver',
    alert: 'KubeAPIErrorsHigh',
    expr: 'sum(rate(apiserver_request_total{job="apiserver",code=~"5.."}[5m])) / sum(rate(apiserver_request_total{job="apiserver"}[5m])) > 0.05',
    for: '10m',
    severity: 'critical',
    summary: '{{ $value | humanizePercentage }} of the requests to the API fail.',
  },
  {
    job: 'kube-scheduler',
    alert: 'KubePodsUnschedulable',
    expr: 'max(scheduler_pending_pods{job="kube-scheduler",queue="unschedulable"}) > 0',
    for: '15m',
    severity: 'warning',
    summary: 'Pods wait, because no node fits them.',
    action: 'Run kubectl get events -A --field-selector reason=FailedScheduling.',
  },
  {
    job: 'apiserver',
    alert: 'KubeVersionMismatch',
    expr: 'count(count by (git_version) (kubernetes_build_info)) > 1',
    for: '6h',
    severity: 'warning',
    summary: 'The components have run different versions of Kubernetes for six hours.',
    action: 'Run keelson apply, which finishes an upgrade.',
  },
];

const ENDS = 'keelson_certificate_end_timestamp_seconds';
const STARTS = 'keelson_certificate_start_timestamp_seconds';
/** kubeadm dates a new kubeconfig from the beginning of its CA. Another client certificate of that machine tells how long it really lasts. */
const FRESH_KUBECONFIG = `${ENDS}{path=~".+[.]conf"} - time() >= ignoring (path) group_left () (${ENDS}{path=~".+/apiserver-kubelet-client.crt"} - ${STARTS}) / 4`;
const LAST_BACKUP = 'keelson_backup_last_success_timestamp_seconds';

const ofKeelson: readonly Alert[] = [
  down('keelson', 'KeelsonMetricsDown', 'The source of the metrics about backups and certificates'),
  {
    job: 'keelson',
    alert: 'KeelsonCertificateExpiring',
    // The second condition suppresses the alert for short-lived certificates until their renewal is overdue.
    expr: `${ENDS} - time() < ${30 * DAY_S} and ${ENDS} - time() < (${ENDS} - ${STARTS}) / 4 unless ${FRESH_KUBECONFIG}`,
    for: '15m',
    severity: 'critical',
    summary: `{{ $labels.path }} on ${HOST} expires in {{ $value | humanizeDuration }}.`,
    action: 'Run keelson apply, which renews it. A CA needs keelson rotate.',
  },
  {
    job: 'keelson',
    alert: 'KeelsonUpkeepFailed',
    expr: 'keelson_upkeep_failed == 1',
    for: '15m',
    severity: 'warning',
    summary: `The scheduled {{ $labels.task }} on ${HOST} has failed.`,
  },
];

function ofBackups(lateSeconds: number): readonly Alert[] {
  return [
    {
      job: 'keelson',
      alert: 'KeelsonBackupLate',
      // `last_over_time` is used because the machine that made the last backup may be down, and no longer report the metric.
      expr: `time() - (max(last_over_time(${LAST_BACKUP}[${lateSeconds}s])) or min(keelson_backup_scheduled_timestamp_seconds)) > ${lateSeconds}`,
      for: '5m',
      severity: 'critical',
      summary: 'etcd has had no backup for {{ $value | humanizeDuration }}.',
    },
    {
      job: 'keelson',
      alert: 'KeelsonBackupFailed',
      expr: 'keelson_backup_failed + keelson_backup_targets_missed > 0 or keelson_backup_failed > 0',
      for: '5m',
      severity: 'warning',
      summary: `The last backup on ${HOST} has failed, or has not reached every target.`,
    },
  ];
}

const SUPPORT = 'keelson_support_end_timestamp_seconds';

const supportEnds: Alert = {
  job: 'apiserver',
  alert: 'KubernetesSupportEnding',
  expr: `(${SUPPORT} and on (minor) kubernetes_build_info{job="apiserver"}) - time() < ${90 * DAY_S}`,
  for: '1h',
  severity: 'warning',
  summary: 'Kubernetes 1.{{ $labels.minor }} gets security fixes for less than 90 days, or no more.',
  action: 'Write a later kubernetesVersion into cluster.yaml, and run keelson plan.',
};

/** Returns the `groups` of a file of Prometheus rules. */
export function ruleGroups({ jobs, backupLateSeconds, supportEnds: days }: AlertFacts): readonly object[] {
  const ends = [...days].map(([minor, day]) => ({
    record: SUPPORT,
    expr: `vector(${Date.parse(day) / 1000})`,
    labels: { minor: String(minor) },
  }));
  const rulesOf = (alerts: readonly Alert[]) => alerts.filter(({ job }) => jobs.includes(job)).map(ruleOf);
  const own = [...ofKeelson, ...(backupLateSeconds === null ? [] : ofBackups(backupLateSeconds)), supportEnds];
  return [
    { name: 'etcd', rules: rulesOf(ofEtcd) },
    { name: 'kubernetes', rules: rulesOf(ofKubernetes) },
    { name: 'keelson', rules: [...(jobs.includes('apiserver') ? ends : []), ...rulesOf(own)] },
  ].filter(({ rules }) => rules.length > 0);
}

function ruleOf({ job: _job, severity, summary, action = STATUS, ...rule }: Alert): object {
  return { ...rule, labels: { severity }, annotations: { summary, description: action } };
}
