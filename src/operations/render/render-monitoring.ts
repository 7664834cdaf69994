import { join } from 'node:path';
import { lastDue, parseSchedule } from '../../config/fields/schedule.ts';
import type { ClusterConfig } from '../../config/schema.ts';
import { desire } from '../../desired/desire.ts';
import { API_SERVER_PORT } from '../../desired/kubeadm-cluster.ts';
import { kubeletsHaveOwn, signsKubelets } from '../../desired/kubelet-serving.ts';
import { supportEnds } from '../../desired/kubernetes-versions.ts';
import { type MetricsSource, metricsOn } from '../../desired/metrics.ts';
import { kubeletPort } from '../../facts/preflight/reachability.ts';
import { KeelsonError } from '../../model/errors.ts';
import { ruleGroups } from '../../render/monitoring/alerts.ts';
import { dashboardsOf } from '../../render/monitoring/dashboards.ts';
import { type ScrapeJob, scrapeConfigs } from '../../render/monitoring/scrape.ts';
import { yamlText } from '../../render/yaml.ts';
import { checkFolder, write } from './render.ts';

export interface RenderMonitoringOptions {
  config: ClusterConfig;
  directory: string;
  /** Whether to write into the directory even if it is not empty. */
  force: boolean;
}

export interface MonitoringReport {
  directory: string;
  /** The paths of the written files, relative to the output directory. */
  files: readonly string[];
}

/** Writes the cluster's scrape configuration, alert rules and Grafana dashboards. Needs no machine, no vault and no software. */
export async function renderMonitoring({
  config,
  directory,
  force,
}: RenderMonitoringOptions): Promise<MonitoringReport> {
  if (config.spec.monitoring === undefined)
    throw new KeelsonError('config.monitoring', 'cluster.yaml has no spec.monitoring, so nobody can read the metrics', {
      action:
        'Add monitoring: { readers: [monitoring/prometheus-k8s] } with the ServiceAccount of your Prometheus, and run keelson apply. An etcd without Kubernetes needs only monitoring: {}.',
    });
  await checkFolder(directory, force);
  const files = monitoringFiles(config);
  for (const [name, content] of files) await write(join(directory, name), content);
  return { directory, files: [...files.keys()] };
}

function monitoringFiles(config: ClusterConfig): ReadonlyMap<string, string> {
  const jobs = jobsOf(config);
  const names = jobs.map(({ name }) => name);
  const backupLateSeconds = lateAfter(config);
  const scrape = scrapeConfigs(jobs);
  const global = { scrape_interval: '30s', evaluation_interval: '30s' };
  const yaml = (value: unknown): string => `# Written by keelson render --monitoring.\n${yamlText(value)}`;
  const dashboards = dashboardsOf(config.metadata.name, backupLateSeconds === null ? names : [...names, 'backup']);
  return new Map([
    ['prometheus.yaml', yaml({ global, rule_files: ['alerts.yaml'], scrape_configs: scrape })],
    ['scrape-configs.yaml', yaml(scrape)],
    ['alerts.yaml', yaml({ groups: ruleGroups({ jobs: names, backupLateSeconds, supportEnds }) })],
    ...[...dashboards].map(([name, one]) => [`dashboards/${name}.json`, `${JSON.stringify(one, null, 2)}\n`] as const),
  ]);
}

function jobsOf(config: ClusterConfig): readonly ScrapeJob[] {
  const desired = desire(config, { is: 'absent' }, { source: 'preinstalled' });
  const ports = desired.machines.flatMap(({ id }) => metricsOn(desired, id).map((port) => ({ ...port, name: id })));
  const of = (source: MetricsSource) => ports.filter((port) => port.source === source);
  const port = config.spec.controlPlane?.apiServerPort ?? API_SERVER_PORT;
  const servers = desired.nodes.flatMap(({ name, address, role }) =>
    role === 'control-plane' ? { name, address, port } : [],
  );
  const kubelets = desired.nodes.map(({ name, address }) => ({ name, address, port: kubeletPort(config) }));
  const isSigned = signsKubelets(config) || (kubeletsHaveOwn(config) && config.spec.kubelet.tlsCertFile === undefined);
  const jobs: readonly ScrapeJob[] = [
    { name: 'etcd', targets: of('etcd'), access: 'open' },
    { name: 'apiserver', targets: servers, access: 'verified' },
    { name: 'kube-controller-manager', targets: of('controller-manager'), access: 'unverified' },
    { name: 'kube-scheduler', targets: of('scheduler'), access: 'unverified' },
    { name: 'kubelet', targets: kubelets, access: isSigned ? 'verified' : 'unverified' },
    { name: 'kube-proxy', targets: of('kube-proxy'), access: 'open' },
    { name: 'haproxy', targets: of('haproxy'), access: 'open' },
    // This job is scraped less often, because each scrape starts a script on the machine, and its metrics change slowly.
    { name: 'keelson', targets: of('keelson'), access: 'open', interval: '2m' },
  ];
  return jobs.filter(({ targets }) => targets.length > 0);
}

/** Returns the age in seconds at which the last backup is overdue: the schedule's longest interval, plus a margin of half of it (at most two hours). */
function lateAfter({ spec }: ClusterConfig): number | null {
  const schedule = parseSchedule(spec.backup?.schedule ?? '');
  if (schedule === null) return null;
  // The search for the schedule's longest interval starts from a fixed date, so that the rendered alert rules do not depend on the current date.
  let [at, longest] = [lastDue(schedule, new Date('2030-01-01')).getTime(), 0];
  for (const end = at - 400 * 86_400_000; at > end;) {
    const before = lastDue(schedule, new Date(at - 1)).getTime();
    [at, longest] = [before, Math.max(longest, (at - before) / 1000)];
  }
  return longest + Math.min(longest / 2, 7_200);
}
