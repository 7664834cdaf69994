import { copyFileSync, cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import type { Machine } from '../../lab/index.ts';
import { ensureUnpacked } from '../../lab/unpacked-packages.ts';
import type { ClusterYaml } from './harness.ts';

/** Returns the directory with Debian's prometheus, prometheus-alertmanager and promtool. */
export async function prometheusPrograms(): Promise<string> {
  return join(await ensureUnpacked('prometheus', ['prometheus', 'prometheus-alertmanager']), 'usr/bin');
}

export interface Watching {
  /** Returns the series of a query, each as its labels. */
  readonly query: (expr: string) => Promise<readonly Record<string, string>[]>;
  /** Returns the alerts that Alertmanager has now, each as `NAME` or `NAME INSTANCE`, sorted. */
  readonly alerts: () => Promise<readonly string[]>;
  /** Returns a line for each target that cannot be read. */
  readonly unread: () => Promise<readonly string[]>;
}

export interface WatchOptions {
  /** The directory of `keelson render --monitoring`. */
  readonly rendered: string;
  readonly token: string;
  /** The alerts that keep their waiting time. All others fire after ten seconds. */
  readonly patient: readonly string[];
}

/** Runs Prometheus and Alertmanager on a node, with the rendered files. Only intervals and waiting times are shorter than there. */
export async function startPrometheus(machine: Machine, { rendered, token, patient }: WatchOptions): Promise<Watching> {
  const read = (name: string): ClusterYaml => parse(readFileSync(join(rendered, name), 'utf8'));
  const [config, rules] = [read('prometheus.yaml'), read('alerts.yaml')];
  config.global = { scrape_interval: '10s', evaluation_interval: '3s' };
  config.alerting = { alertmanagers: [{ static_configs: [{ targets: ['127.0.0.1:9093'] }] }] };
  for (const job of config.scrape_configs) Object.assign(job, { scrape_interval: '10s', scrape_timeout: '10s' });
  for (const rule of rules.groups.flatMap((group: ClusterYaml) => group.rules))
    if (rule.alert !== undefined && !patient.includes(rule.alert)) rule.for = '10s';
  await machine.writeFile('/root/watch/prometheus.yaml', stringify(config));
  await machine.writeFile('/root/watch/alerts.yaml', stringify(rules));
  await machine.writeFile(
    '/root/watch/alertmanager.yaml',
    'route: { receiver: nobody }\nreceivers: [{ name: nobody }]\n',
  );
  await machine.writeFile('/root/watch/token', token);
  const account = '/var/run/secrets/kubernetes.io/serviceaccount';
  await machine.exec(['mkdir', '-p', account]);
  await machine.exec(['cp', '/root/watch/token', '/etc/kubernetes/pki/ca.crt', account]);
  // Debian's Alertmanager reads its templates from files.
  const templates = 'share/prometheus/alertmanager';
  cpSync(join(await prometheusPrograms(), '..', templates), join(machine.rootDir, 'usr', templates), {
    recursive: true,
  });
  const programs = {
    prometheus: ['--config.file=prometheus.yaml', '--storage.tsdb.path=series', '--web.listen-address=127.0.0.1:9090'],
    'prometheus-alertmanager': [
      '--config.file=alertmanager.yaml',
      '--storage.path=alerts',
      '--web.listen-address=127.0.0.1:9093',
      '--cluster.listen-address=',
    ],
  };
  for (const [name, flags] of Object.entries(programs)) {
    copyFileSync(join(await prometheusPrograms(), name), join(machine.rootDir, 'root/watch', name));
    await machine.exec([
      'systemd-run',
      `--unit=${name}`,
      '--working-directory=/root/watch',
      `/root/watch/${name}`,
      ...flags,
    ]);
  }

  const get = async (url: string): Promise<ClusterYaml> =>
    JSON.parse(
      (await machine.exec(['curl', '-fsS', '--retry', '20', '--retry-all-errors', '--retry-delay', '1', url])).stdout,
    );
  return {
    query: async (expr) => {
      const { data } = await get(`http://127.0.0.1:9090/api/v1/query?query=${encodeURIComponent(expr)}`);
      return data.result.map(({ metric }: ClusterYaml) => metric);
    },
    alerts: async () => {
      const all: ClusterYaml[] = await get('http://127.0.0.1:9093/api/v2/alerts');
      return [...new Set(all.map(({ labels }) => `${labels.alertname} ${labels.instance ?? ''}`.trim()))].sort();
    },
    unread: async () => {
      const targets: ClusterYaml[] = (await get('http://127.0.0.1:9090/api/v1/targets')).data.activeTargets;
      if (targets.length === 0) return ['Prometheus has no targets yet'];
      return targets
        .filter(({ health }) => health !== 'up')
        .map(({ scrapeUrl, lastError }) => `${scrapeUrl}: ${lastError}`);
    },
  };
}
