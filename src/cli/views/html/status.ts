import type { Finding } from '../../../model/finding.ts';
import type {
  ApiServerReport,
  KubernetesReport,
  MemberReport,
  NodeReport,
  StatusReport,
} from '../../../operations/report-types.ts';
import type { Layout } from '../../../operations/reports/layout.ts';
import { holderText, leaseText, readyText } from '../human/kubernetes.ts';
import { healthText, label, quorumText } from '../human/status.ts';
import { plainStyle } from '../human/style.ts';
import { bytes } from '../human/text.ts';
import { nextLines, verdictText, versionText } from '../human/verdict.ts';
import { certificateRows, certificatesSection } from './certificates.ts';
import { holdsSection } from './holds.ts';
import { type Content, html } from './html.ts';
import { machinesPicture, nameList, type Tile, tileOf } from './machines.ts';
import { page } from './page.ts';
import { badge, capital, entries, entry, facts, findingsSection, section, table, voterDots } from './parts.ts';
import { backupRow, supportRows, timeLine } from './time-line.ts';
import { type Toned, toned } from './tone.ts';

export function statusPage(report: StatusReport, layout: Layout | undefined): string {
  const { cluster, at, etcd, kubernetes, findings, backup } = report;
  const { voters, healthy, unknown, needed } = etcd.quorum;
  const tiles = tilesOf(report, layout);
  const versions = [
    report.kubernetesVersion,
    ...(kubernetes?.servers ?? []).flatMap(({ version }) => version ?? []),
    ...(kubernetes?.nodes ?? []).flatMap(({ kubeletVersion }) => kubeletVersion ?? []),
  ];
  const lastBackup = backupRow(backup, findings.some(isAboutBackups));
  return page({
    kind: 'Status',
    subject: `Cluster ${cluster}`,
    at,
    verdict: toned((style) => verdictText(report, style)),
    remarks: nextLines(report, Number.POSITIVE_INFINITY),
    facts: [
      ['Kubernetes', versionText(report)],
      ['Machines', layout?.machines.length],
      ['etcd', etcd.topology],
      ['API endpoint', kubernetes !== undefined && `${kubernetes.endpoint}${holderText(kubernetes, plainStyle)}`],
    ],
    body: [
      findingsSection('Findings', findings),
      holdsSection(report.holds ?? []),
      section('Machines', [
        html`<p class="quorum">${voterDots({ all: voters, up: healthy, unknown, needed })}<span>etcd’s ${quorumText(report, plainStyle)}</span></p>`,
        machinesPicture(tiles, needed),
      ]),
      timeLine([lastBackup, ...certificateRows(report), ...supportRows([...new Set(versions)])], at),
      etcdSection(report),
      kubernetes !== undefined && kubernetesSection(kubernetes, report),
      certificatesSection(report),
    ],
  });
}

export function isAboutBackups({ code, severity }: Finding): boolean {
  return severity === 'error' && code.startsWith('backup.');
}

/** The parts of a status report that concern one machine. */
interface Seen {
  member?: MemberReport | undefined;
  server?: ApiServerReport | undefined;
  node?: NodeReport | undefined;
  findings?: readonly Finding[] | undefined;
}

/** Returns the machines of cluster.yaml, and after them the members and nodes that cluster.yaml does not list. */
function tilesOf(report: StatusReport, layout: Layout | undefined): Tile[] {
  const { etcd, kubernetes } = report;
  const byHost = <T extends { host?: string | null }>(all: readonly T[] = []) =>
    Map.groupBy<string | null, T>(all, ({ host }) => host ?? null);
  const members = byHost(etcd.members);
  const servers = byHost(kubernetes?.servers);
  const nodes = byHost(kubernetes?.nodes);
  const findings = byHost(report.findings);
  const waiting = new Set<string>(report.notJoined);
  const listed = (layout?.machines ?? []).map((machine) => {
    const { name } = machine;
    const seen = {
      member: members.get(name)?.[0],
      server: servers.get(name)?.[0],
      node: nodes.get(name)?.[0],
      findings: findings.get(name),
    };
    const state: Toned =
      etcd.phase === 'new' || waiting.has(name) ? { text: 'not joined yet', tone: 'plain' } : stateOf(seen);
    return withSeen({ ...tileOf(machine), state }, seen);
  });
  const stranger = (name: string, role: string, seen: Seen): Tile => {
    const state = { text: 'not in cluster.yaml', tone: 'warn' } as const;
    return withSeen({ name, place: null, zone: null, roles: [role.replace('-', ' ')], versions: [], state }, seen);
  };
  return [
    ...listed,
    ...(members.get(null) ?? []).map((member) => stranger(label(member), 'etcd', { member })),
    ...(nodes.get(null) ?? []).map((node) => stranger(node.name, node.role, { node })),
  ];
}

function withSeen({ vote: _planned, ...tile }: Tile, { member, server, node }: Seen): Tile {
  const etcdRole = member === undefined ? 'etcd' : `etcd ${member.leader ? 'leader' : member.role}`;
  const [api, kubelet] = [server?.version ?? null, node?.kubeletVersion ?? null];
  const versions: [string, string | null][] = [
    api === kubelet ? ['Kubernetes', api] : ['API server', api],
    ['kubelet', api === kubelet ? null : kubelet],
    ['etcd', member?.version ?? null],
  ];
  return {
    ...tile,
    roles: tile.roles.map((role) => (role === 'etcd' ? etcdRole : role)),
    versions: versions.flatMap(([program, version]) => (version === null ? [] : [`${program} ${version}`])),
    ...(member?.role === 'voter' ? { vote: member.health === 'ill' ? 'down' : 'counts' } : {}),
  };
}

function stateOf({ member, server, node, findings = [] }: Seen): Toned {
  const has = (severity: Finding['severity']): boolean => findings.some((one) => one.severity === severity);
  if (member?.health === 'ill') return { text: 'etcd ill', tone: 'bad' };
  if (server?.ready === false) return { text: 'API not ready', tone: 'bad' };
  if (node?.ready === false) return { text: 'not ready', tone: 'bad' };
  if (member?.health === 'unknown' || server?.ready === null || node?.ready === null)
    return { text: 'not known', tone: 'warn' };
  if (has('error')) return { text: 'has an error', tone: 'bad' };
  if (node?.unschedulable === true) return { text: 'cordoned', tone: 'warn' };
  if (has('warning')) return { text: 'has a warning', tone: 'warn' };
  // The report has no health status for a machine that is only a load balancer.
  return { text: (member ?? server ?? node) === undefined ? 'no finding' : 'healthy', tone: 'good' };
}

function etcdSection({ etcd }: StatusReport): Content {
  const members = table<MemberReport>(
    [
      ['Member', (m) => html`<b>${label(m)}</b>`],
      ['Role', (m) => (m.leader ? 'leader' : m.role)],
      ['Health', (m) => badge(toned((style) => healthText(m, etcd.phase, style)))],
      ['Version', (m) => m.version],
      ['Database', (m) => (m.dbSizeBytes === null ? null : bytes(m.dbSizeBytes))],
      ['Raft index', (m) => m.raftIndex],
    ],
    etcd.members,
  );
  const problems = etcd.members.flatMap((m) =>
    m.problems.map((problem) => entry(m.health === 'ill' ? 'bad' : 'warn', `${label(m)}: ${problem}`)),
  );
  const unasked = 'etcd itself could not be asked: this is what machines and configuration show.';
  return section('etcd', [members, entries(problems)], etcd.asked || etcd.phase === 'new' ? undefined : unasked);
}

function kubernetesSection(kubernetes: KubernetesReport, { notJoined }: StatusReport): Content {
  const { made, asked, leases, workloads } = kubernetes;
  if (made === false) return section('Kubernetes', null, 'Not made yet.');
  const hasJoined = ({ host }: NodeReport | ApiServerReport): boolean => host === null || !notJoined.includes(host);
  const nodes = kubernetes.nodes.filter(hasJoined);
  const readyOf = (ready: number, all: number): Content =>
    badge({ text: `${ready} of ${all} ready`, tone: ready < all ? 'warn' : 'good' });
  const figures = facts([
    ['Nodes', asked && readyOf(nodes.filter(({ ready }) => ready === true).length, nodes.length)],
    ...workloads.map(({ name, ready, wanted }) => [name, readyOf(ready, wanted)] as const),
    ['Active', leases.length > 0 && leases.map((lease) => html`<p>${leaseText(lease, plainStyle)}</p>`)],
  ]);
  const servers = table<ApiServerReport>(
    [
      ['API server', (s) => html`<b>${s.host}</b>`],
      ['Address', (s) => s.address],
      ['Ready', (s) => badge(toned((style) => readyText(s.ready, style)))],
      ['Version', (s) => s.version],
      ['Problem', (s) => s.problem ?? (s.failing.length === 0 ? null : `${s.failing.join(', ')} failed`)],
    ],
    kubernetes.servers.filter(hasJoined),
  );
  const troubled = nodes.filter(({ ready, problem }) => ready !== true && problem !== null);
  const problems = [...Map.groupBy(troubled, ({ problem }) => problem ?? '')].map(([problem, same]) =>
    entry(same.some(({ ready }) => ready === false) ? 'bad' : 'warn', [
      html`<p>${capital(problem)}</p>`,
      nameList(same.map(({ name }) => name)),
    ]),
  );
  const unasked = 'The API could not be asked, so the state of the nodes is not known.';
  return section('Kubernetes', [figures, servers, entries(problems)], asked ? undefined : unasked);
}
