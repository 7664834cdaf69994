/** A panel. A `stat` shows the current value of each series, and a `timeseries` its history. */
type Panel = readonly [
  type: 'stat' | 'timeseries',
  title: string,
  unit: 'short' | 's' | 'bytes' | 'Bps' | 'reqps' | 'percentunit' | 'dtdurations',
  expr: string,
  legend?: string,
];

const HOST = '{{instance}}';

function p99(histogram: string, by = 'instance'): string {
  return `histogram_quantile(0.99, sum by (${by}, le) (rate(${histogram}[5m])))`;
}

/** The panels of each dashboard, by the job whose metrics they show. */
const dashboards: Readonly<Record<string, Readonly<Record<string, readonly Panel[]>>>> = {
  etcd: {
    etcd: [
      ['stat', 'Members that answer', 'short', 'sum(up{job="etcd"})'],
      ['stat', 'Leader', 'short', 'etcd_server_is_leader{job="etcd"} == 1', HOST],
      ['stat', 'Leader changes in a day', 'short', 'round(max(increase(etcd_server_leader_changes_seen_total[1d])))'],
      ['timeseries', 'Database', 'bytes', 'etcd_mvcc_db_total_size_in_bytes{job="etcd"}', HOST],
      [
        'timeseries',
        'Share of the quota',
        'percentunit',
        'etcd_mvcc_db_total_size_in_bytes / etcd_server_quota_backend_bytes',
        HOST,
      ],
      ['timeseries', 'Sync of the log, 99th percentile', 's', p99('etcd_disk_wal_fsync_duration_seconds_bucket'), HOST],
      ['timeseries', 'Commit, 99th percentile', 's', p99('etcd_disk_backend_commit_duration_seconds_bucket'), HOST],
      ['timeseries', 'Proposals applied', 'reqps', 'deriv(etcd_server_proposals_applied_total[5m])', HOST],
      ['timeseries', 'Proposals that wait', 'short', 'etcd_server_proposals_pending', HOST],
      ['timeseries', 'Sent to clients', 'Bps', 'rate(etcd_network_client_grpc_sent_bytes_total[5m])', HOST],
      ['timeseries', 'Memory', 'bytes', 'process_resident_memory_bytes{job="etcd"}', HOST],
    ],
  },
  kubernetes: {
    apiserver: [
      ['stat', 'Components that answer', 'short', 'sum by (job) (up{job=~"apiserver|kube.+|haproxy"})', '{{job}}'],
      ['timeseries', 'Requests to the API', 'reqps', 'sum by (code) (rate(apiserver_request_total[5m]))', '{{code}}'],
      [
        'timeseries',
        'Duration of requests, 99th percentile',
        's',
        p99('apiserver_request_duration_seconds_bucket{verb!~"WATCH|CONNECT"}', 'verb'),
        '{{verb}}',
      ],
      ['timeseries', 'Requests at work', 'short', 'sum by (instance) (apiserver_current_inflight_requests)', HOST],
      ['timeseries', 'Memory of API servers', 'bytes', 'process_resident_memory_bytes{job="apiserver"}', HOST],
    ],
    'kube-scheduler': [
      ['timeseries', 'Pods that wait', 'short', 'max by (queue) (scheduler_pending_pods)', '{{queue}}'],
    ],
    'kube-controller-manager': [
      [
        'timeseries',
        'Longest queues of controllers',
        'short',
        'topk(5, max by (name) (workqueue_depth{job="kube-controller-manager"}))',
        '{{name}}',
      ],
    ],
    kubelet: [['timeseries', 'Nodes with the most pods', 'short', 'topk(10, kubelet_running_pods)', HOST]],
    'kube-proxy': [
      [
        'timeseries',
        'Slowest updates of Service rules',
        's',
        `topk(10, ${p99('kubeproxy_sync_proxy_rules_duration_seconds_bucket')})`,
        HOST,
      ],
    ],
    haproxy: [
      [
        'timeseries',
        'Connections through haproxy',
        'short',
        'sum by (server) (haproxy_server_current_sessions)',
        '{{server}}',
      ],
    ],
  },
  keelson: {
    backup: [
      ['stat', 'Age of the last backup', 'dtdurations', 'time() - max(keelson_backup_last_success_timestamp_seconds)'],
      ['stat', 'Machines whose backup has failed', 'short', 'sum(keelson_backup_failed)'],
      ['timeseries', 'Size of backups', 'bytes', 'max(keelson_backup_size_bytes)', 'size'],
    ],
    keelson: [
      [
        'stat',
        'First certificate to expire',
        'dtdurations',
        'min by (instance) (keelson_certificate_end_timestamp_seconds) - time()',
        HOST,
      ],
      [
        'timeseries',
        'Time left of certificates',
        'dtdurations',
        'min by (path) (keelson_certificate_end_timestamp_seconds) - time()',
        '{{path}}',
      ],
    ],
    etcd: [
      ['stat', 'Versions of etcd', 'short', 'count by (server_version) (etcd_server_version)', '{{server_version}}'],
    ],
    apiserver: [
      [
        'stat',
        'Versions of kubelets',
        'short',
        'count by (git_version) (kubernetes_build_info{job="kubelet"})',
        '{{git_version}}',
      ],
      [
        'stat',
        'Time left of Kubernetes’ support',
        'dtdurations',
        '(keelson_support_end_timestamp_seconds and on (minor) kubernetes_build_info{job="apiserver"}) - time()',
        '1.{{minor}}',
      ],
    ],
  },
};

/** Returns the Grafana dashboards by name. `has` lists the cluster's Prometheus jobs, plus `backup` if the cluster makes backups. */
export function dashboardsOf(cluster: string, has: readonly string[]): ReadonlyMap<string, object> {
  const found = new Map<string, object>();
  for (const [name, byJob] of Object.entries(dashboards)) {
    const panels = Object.entries(byJob).flatMap(([job, some]) => (has.includes(job) ? some : []));
    if (panels.length === 0) continue;
    found.set(name, {
      title: `${cluster}: ${name}`,
      tags: ['keelson'],
      schemaVersion: 39,
      time: { from: 'now-6h', to: 'now' },
      refresh: '1m',
      templating: { list: [{ name: 'datasource', label: 'Prometheus', type: 'datasource', query: 'prometheus' }] },
      panels: panels.map(panelOf),
    });
  }
  return found;
}

function panelOf([type, title, unit, expr, legendFormat]: Panel, index: number): object {
  const isStat = type === 'stat';
  return {
    id: index + 1,
    type,
    title,
    datasource: { type: 'prometheus', uid: '$datasource' },
    gridPos: { x: (index % 3) * 8, y: Math.floor(index / 3) * 8, w: 8, h: 8 },
    fieldConfig: { defaults: { unit }, overrides: [] },
    options: isStat ? { colorMode: 'none', textMode: legendFormat === undefined ? 'value' : 'value_and_name' } : {},
    targets: [{ refId: 'A', expr, instant: isStat, ...(legendFormat === undefined ? {} : { legendFormat }) }],
  };
}
