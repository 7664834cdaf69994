import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { run } from '../../lab/command.ts';
import { renderMonitoring } from '../../src/index.ts';
import { configOf, shapeOf } from '../scenarios/sim/world.ts';
import type { ClusterYaml } from './harness.ts';
import { prometheusPrograms } from './prometheus.ts';

// promtool evaluates the rules over made-up series. These are the faults that lab machines cannot have in a few minutes.

const directory = mkdtempSync(join(tmpdir(), 'keelson-alerts-'));
const ETCD = 'job="etcd",instance="cp-0"';
const API = 'job="apiserver",instance="cp-0"';
const FSYNC = 'etcd_disk_wal_fsync_duration_seconds_bucket';

/** Each series has one value a minute. `1+2x400` begins at 1, and grows by 2. */
const healthy: Readonly<Record<string, string>> = {
  [`etcd_server_leader_changes_seen_total{${ETCD}}`]: '1x400',
  [`etcd_mvcc_db_total_size_in_bytes{${ETCD}}`]: '70x400',
  [`etcd_server_quota_backend_bytes{${ETCD}}`]: '100x400',
  [`${FSYNC}{${ETCD},le="0.016"}`]: '0+100x400',
  [`${FSYNC}{${ETCD},le="1.024"}`]: '0+100x400',
  [`${FSYNC}{${ETCD},le="+Inf"}`]: '0+100x400',
  [`apiserver_request_total{${API},code="200"}`]: '0+1000x400',
  [`apiserver_request_total{${API},code="500"}`]: '0+10x400',
  [`kubernetes_build_info{${API},minor="36",git_version="v1.36.3"}`]: '1x400',
  'keelson_upkeep_failed{job="keelson",instance="cp-0",task="renewal"}': '0x400',
};

beforeAll(async () => {
  const config = configOf({ ...shapeOf('stacked-3+1@services', 'preinstalled'), changed: ['monitoring and add-ons'] });
  await renderMonitoring({ config, directory, force: false });
  // promtool's time begins in 1970, so the support of a made-up minor version ends then.
  const rules = parse(readFileSync(join(directory, 'alerts.yaml'), 'utf8'));
  const end = rules.groups
    .flatMap((group: ClusterYaml) => group.rules)
    .find(({ record }: ClusterYaml) => record !== undefined);
  Object.assign(end, { expr: 'vector(86400)', labels: { minor: '1' } });
  writeFileSync(join(directory, 'alerts.yaml'), stringify(rules));
});
afterAll(() => rmSync(directory, { recursive: true }));

it.each<[string, Record<string, string>]>([
  ['', {}],
  ['EtcdHighNumberOfLeaderChanges', { [`etcd_server_leader_changes_seen_total{${ETCD}}`]: '1+1x400' }],
  ['EtcdDatabaseQuotaLowSpace', { [`etcd_mvcc_db_total_size_in_bytes{${ETCD}}`]: '85x400' }],
  ['EtcdHighFsyncDurations', { [`${FSYNC}{${ETCD},le="0.016"}`]: '0+90x400' }],
  ['KubeAPIErrorsHigh', { [`apiserver_request_total{${API},code="500"}`]: '0+100x400' }],
  ['KubeVersionMismatch', { 'kubernetes_build_info{job="kubelet",minor="35",git_version="v1.35.4"}': '1x400' }],
  ['KubernetesSupportEnding', { 'kubernetes_build_info{job="apiserver",minor="1",git_version="v1.36.3"}': '1x400' }],
  ['KeelsonUpkeepFailed', { 'keelson_upkeep_failed{job="keelson",instance="cp-0",task="renewal"}': '1x400' }],
])('the only alert is “%s”', (alert, fault) =>
  expectFiring(fault, 'count by (alertname) (ALERTS{alertstate="firing"})', alert),
);

it.each([
  ['apiserver', 'KubeAPIServersAllDown'],
  ['kube-controller-manager', 'KubeControllerManagersAllDown'],
  ['kube-scheduler', 'KubeSchedulersAllDown'],
  ['kubelet', 'KubeletsAllDown'],
  ['kube-proxy', 'KubeProxiesAllDown'],
  ['haproxy', 'HaproxiesAllDown'],
])('it is critical only when no %s is up', async (job, alert) => {
  const critical = 'count by (alertname) (ALERTS{alertstate="firing",severity="critical"})';
  const up = (second: string) => ({
    [`up{job="${job}",instance="cp-0"}`]: '0x400',
    [`up{job="${job}",instance="cp-1"}`]: second,
  });
  await expectFiring(up('1x400'), critical, '');
  await expectFiring(up('0x400'), critical, alert);
});

it.each([
  ['', 5],
  ['KeelsonCertificateExpiring', 1],
])('a kubeconfig of ten days that begins with its old CA has the alert “%s” %i days before its end', (alert, days) => {
  const dated = (file: string, start: number, end: number) =>
    Object.entries({ start, end }).map(([name, day]) => [
      `keelson_certificate_${name}_timestamp_seconds{job="keelson",instance="cp-0",path="/etc/kubernetes/${file}"}`,
      `${day * 86_400}x400`,
    ]);
  const series = [...dated('admin.conf', -400, days), ...dated('pki/apiserver-kubelet-client.crt', 0, 10)];
  return expectFiring(Object.fromEntries(series), 'count by (alertname) (ALERTS{alertstate="firing"})', alert);
});

/** Expects that `expr` finds only this alert, or none for an empty name. */
async function expectFiring(fault: Record<string, string>, expr: string, alert: string): Promise<void> {
  const test = {
    interval: '1m',
    input_series: Object.entries({ ...healthy, ...fault }).map(([series, values]) => ({ series, values })),
    promql_expr_test: [
      {
        expr,
        eval_time: '390m',
        exp_samples: alert === '' ? [] : [{ labels: `{alertname="${alert}"}`, value: 1 }],
      },
    ],
  };
  writeFileSync(join(directory, 'test.yaml'), stringify({ rule_files: ['alerts.yaml'], tests: [test] }));
  const stdout = await run([
    join(await prometheusPrograms(), 'promtool'),
    'test',
    'rules',
    join(directory, 'test.yaml'),
  ]);
  expect(stdout).toContain('SUCCESS');
}
