import {
  clusterStatusReport,
  healthyReport,
  plan,
  planReport,
  refusedReport,
  runEvents,
  statusReport,
} from '../../src/cli/testing/reports.ts';
import {
  inspectionPage,
  planPage,
  productionPage,
  runPage,
  setStatusPage,
  statusPage,
} from '../../src/cli/views/html/index.ts';
import { type HostId, hostId, type StepId } from '../../src/model/ids.ts';
import type { EtcdClusterStatus } from '../../src/operations/etcd-cluster/status.ts';
import type { StatusReport } from '../../src/operations/report-types.ts';
import type { Layout, PlacedMachine } from '../../src/operations/reports/layout.ts';
import type { PlanReport } from '../../src/operations/reports/plan-report.ts';
import { type RunReport, reportOf } from '../../src/operations/reports/run-report.ts';
import type { ProductionReport } from '../../src/operations/status/production.ts';
import type { PlannedStep } from '../../src/plan/types.ts';
import { inheritedCluster, reportOf as inspected } from '../scenarios/inspection/surveys.ts';

// Reports for the tests of the pages, made from the samples of the terminal's views.

export const AT = healthyReport.at;
const kubernetesVersion = 'v1.36.3';
const range = (length: number): number[] => Array.from({ length }, (_, n) => n);
const worker = (n: number): HostId => hostId(`worker-${n}`);
const addressOf = (n: number): string => `10.77.${1 + Math.floor(n / 250)}.${n % 250}`;

function placed(name: string, address: string, role: string, zone: string | null): PlacedMachine {
  return { name, address, zone, roles: [role], isMember: role !== 'worker' };
}

export const etcdLayout: Layout = {
  kubernetesVersion,
  machines: range(3).map((n) => placed(`etcd-${n}`, `10.77.0.1${n}`, 'etcd', null)),
};

/** Two of the three control planes are in room-1. The workers fill three rooms, one after the other. */
export function layoutWith(workers: number): Layout {
  const resourcesOf = (n: number): string => `room-${1 + Math.floor((3 * n) / workers)}`;
  return {
    kubernetesVersion,
    machines: [
      ...range(3).map((n) => placed(`cp-${n}`, `10.77.0.2${n}`, 'control-plane', n < 2 ? 'room-1' : 'room-2')),
      ...range(workers).map((n) => placed(worker(n), addressOf(n), 'worker', resourcesOf(n))),
    ],
  };
}

const backup = {
  name: 'lab-20261121T060000Z-1a2b3c4d.backup',
  at: '2026-11-21T06:00:00Z',
  member: 'cp-1',
  revision: '120001',
  sizeBytes: 2_150_400,
  targets: [{ target: 's3://etcd', ok: true }],
};

/** 1,000 machines: worker-500 is not ready, and the last 97 workers have an older kubelet. */
export function largeStatus(): StatusReport {
  const { kubernetes, certificates } = healthyReport;
  const node = kubernetes?.nodes.at(-1);
  if (kubernetes === undefined || node === undefined) throw new Error('the sample has no node');
  const workers = range(997).map((n) => ({
    ...node,
    name: worker(n),
    host: worker(n),
    kubeletVersion: n < 900 ? kubernetesVersion : 'v1.35.4',
    ...(n === 500 ? { ready: false, problem: 'Kubelet stopped posting node status.' } : {}),
  }));
  return {
    ...healthyReport,
    healthy: false,
    kubernetes: { ...kubernetes, nodes: [...kubernetes.nodes.slice(0, 3), ...workers] },
    backup,
    certificates: workers.flatMap(({ host }) => certificates.slice(0, 2).map((one) => ({ ...one, host }))),
    findings: [
      {
        code: 'status.node-not-ready',
        severity: 'error',
        host: worker(500),
        message: 'the node worker-500 is not Ready',
        action: 'Look at its kubelet.',
      },
    ],
  };
}

/** Each of 997 workers gets the same file, with its own name and address. Only worker-7 has another old value. */
export function largePlan(): PlanReport {
  const steps = range(997).map(
    (n): PlannedStep => ({
      id: `step-${n}` as StepId,
      kind: 'kubelet',
      on: worker(n),
      params: {},
      title: `restart the kubelet of ${worker(n)}`,
      risk: 'disruptive',
      changes: [
        {
          summary: 'change /var/lib/kubelet/config.yaml',
          diff: [` address: ${addressOf(n)}:10250`, `-maxPods: ${n === 7 ? 30 : 110}`, '+maxPods: 50'],
        },
      ],
      needs: [],
      why: 'a reason',
      budget: { name: 'workers', atOnce: 10 },
    }),
  );
  const hosts = layoutWith(997).machines.map(({ name, address }) => ({ host: hostId(name), address }));
  return { ...planReport, hosts, result: { ok: true, plan: { ...plan, steps }, warnings: [] } };
}

export const setStatus: EtcdClusterStatus = {
  cluster: 'etcd',
  namespace: 'storage',
  healthy: false,
  exists: true,
  founded: true,
  quorum: { members: 3, ready: 2, needed: 2 },
  members: range(3).map((n) => ({
    pod: `etcd-${n}`,
    node: `node-${n}`,
    zone: `zone-${n}`,
    volumes: [{ claim: `data-etcd-${n}`, size: '8Gi', wanted: '8Gi', growing: false, storageClass: null }],
    ready: n < 2,
    current: true,
    problem: n < 2 ? null : 'its volume is lost',
    etcd:
      n < 2 ? { id: `a${n}`, leader: n === 0, version: '3.6.8', dbSizeBytes: 20_480, revision: '7', errors: [] } : null,
    shows: [],
  })),
  certificates: [{ name: 'etcd-server', ready: true, notAfter: '2027-02-01T00:00:00Z', problem: null }],
  backup: { ...backup, member: 'etcd-0' },
  findings: [
    { code: 'set.not-ready', severity: 'error', message: '2 of 3 members are ready', action: 'Look at the pod.' },
  ],
};

export const production: ProductionReport = {
  cluster: 'lab',
  at: AT,
  demands: [
    { id: 'a', part: 'control plane', demand: 'several control planes', is: 'met', found: '3 control planes' },
    { id: 'b', part: 'workers', demand: 'room for the loss of a node', is: 'unknown', found: 'no API server answers' },
    { id: 'c', part: 'people', demand: 'a login for people', is: 'yours', found: 'none is set', next: 'choose one' },
    {
      id: 'd',
      part: 'limits',
      demand: 'quotas',
      is: 'missing',
      found: 'shop has none',
      next: 'namespaces: [{ name: shop }]',
    },
  ],
};

const inspection = inspected(await inheritedCluster());

export const failedRun: RunReport = reportOf(runEvents());

/** The keys whose values keelson chooses from a fixed set, or never takes from a machine. */
const OWN = new Set(['kind', 'risk', 'state', 'outcome', 'severity', 'is', 'part', 'role', 'health', 'phase', 'host']);

/** Appends `text` to every other string of a report. */
function spoilt<T>(value: T, text: string): T {
  if (typeof value === 'string') return `${value}${text}` as T;
  if (Array.isArray(value)) return value.map((one) => spoilt(one, text)) as T;
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, one]) => [key, OWN.has(key) ? one : spoilt(one, text)]),
  ) as T;
}

/** Returns a page of each kind. With `hostile`, this text is in every string of the reports. */
export function samplePages(hostile = ''): Readonly<Record<string, string>> {
  const as = <T>(report: T): T => spoilt(report, hostile);
  return {
    plan: planPage(as(planReport), as(etcdLayout)),
    refused: planPage(as(refusedReport), undefined),
    etcd: statusPage(as(statusReport), as(etcdLayout)),
    cluster: statusPage(as({ ...clusterStatusReport, backup }), as(layoutWith(6))),
    pods: setStatusPage(as(setStatus), AT),
    production: productionPage(as(production), as(layoutWith(6))),
    inspection: inspectionPage({
      ...as(inspection),
      topics: inspection.topics.map((one) => ({ ...as(one), id: one.id })),
    }),
    run: runPage(as(failedRun), { damage: [], verbose: hostile !== '', at: AT }),
  };
}

export function largePages(): Readonly<Record<string, string>> {
  return {
    'large-status': statusPage(largeStatus(), layoutWith(997)),
    'large-plan': planPage(largePlan(), layoutWith(997)),
  };
}

/** Returns markup that leaves every context of a page, runs a script, and requests `url`. Its last word is too long for any screen. */
export function hostileText(url: string): string {
  return `"'></title></style></pre></svg><script>window.ran=1</script><img src="${url}" onerror="window.ran=1">${'W'.repeat(150)}`;
}

/** Returns a page's text as a reader sees it, on one line. */
export function textOf(page: string): string {
  return page
    .replace(/^[\s\S]*<body>/, '')
    .replace(/<[^>]*>/g, ' ')
    .replace(/&#(\d+);/g, (_, code: string) => String.fromCharCode(Number(code)))
    .replace(/\s+/g, ' ');
}
