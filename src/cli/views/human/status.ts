import type { MemberReport, StatusReport } from '../../../operations/report-types.ts';
import { backupText } from './backup.ts';
import { findingsBlock } from './finding.ts';
import { holdLines } from './holds.ts';
import { kubernetesLines } from './kubernetes.ts';
import { certificateLines } from './status-certificates.ts';
import type { Style } from './style.ts';
import { table } from './table.ts';
import { bytes, escapeControls, harmlessReport, pluralize, wrap } from './text.ts';
import { verdictLines } from './verdict.ts';

export interface StatusViewOptions {
  style: Style;
  columns: number;
  /** Whether to show the ids and URLs of members, and all certificates and findings. */
  verbose: boolean;
  /** The height of the terminal; infinite without a terminal. */
  rows: number;
}

export function statusLines(given: StatusReport, { style, columns, verbose, rows }: StatusViewOptions): string[] {
  const report = harmlessReport(given);
  const { etcd } = report;
  const verdict = verdictLines(report, style, columns);
  const phase = etcd.phase === null || etcd.phase === 'handed-over' ? '' : `, ${etcd.phase}`;
  const id = verbose && etcd.clusterId !== null ? `, cluster id ${etcd.clusterId}` : '';
  const lines = [
    ...verdict,
    '',
    `${style.bold('etcd')} ${etcd.topology}${phase}${id}`,
    ...wrap(quorumText(report, style), columns, '  '),
    ...(etcd.asked || etcd.phase === 'new'
      ? []
      : [style.yellow('  etcd itself could not be asked: this is what machines and configuration show.')]),
    ...memberTable(report, style, verbose, columns - 2).map((line) => `  ${line}`),
    ...etcd.members.flatMap((m) => problemsOf(m).flatMap((problem) => problemLines(m, problem, style, columns))),
    '',
    ...(report.kubernetes === undefined
      ? []
      : kubernetesLines(report.kubernetes, report.notJoined, style, verbose, columns)),
    ...backupLines(report, style, columns),
    ...certificateLines(report, style, verbose, columns),
    ...holdLines(report.holds ?? [], style, columns),
    ...findingLines(report, style, verbose, columns),
  ].slice(0, -1);
  // In a long report the verdict at the top is no longer visible, so it is repeated at the end.
  return lines.length < rows ? lines : [...lines, '', ...verdict];
}

/** Lists the causes. Their effects are only counted, unless all is asked for. */
function findingLines({ findings }: StatusReport, style: Style, verbose: boolean, columns: number): string[] {
  const shown = findings.filter(({ cause }) => verbose || cause === undefined);
  const lines = findingsBlock('Findings', shown, style, columns);
  const left = findings.length - shown.length;
  if (left === 0) return lines;
  const more = `${pluralize(left, 'more finding')} ${left === 1 ? 'follows' : 'follow'} from these: -v shows all.`;
  return lines.toSpliced(-1, 0, ...wrap(more, columns, '  ').map(style.dim));
}

/**
 * Returns an etcd member's problems, one for each line of the report. A member of unknown health gets only one line for all its problems, because the section
 * "Findings" already explains why its health is unknown.
 */
function problemsOf({ health, problems }: MemberReport): readonly string[] {
  return health === 'unknown' && problems.length > 1 ? [problems.join('; ')] : problems;
}

function problemLines(member: MemberReport, problem: string, style: Style, columns: number): string[] {
  const mark = member.health === 'ill' ? style.red('✖') : style.yellow('!');
  const [first = '', ...rest] = wrap(`${label(member)}: ${escapeControls(problem)}`, columns - 4);
  return [`  ${mark} ${first}`, ...rest.map((line) => `    ${line}`)];
}

export function quorumText({ etcd }: StatusReport, style: Style): string {
  const { voters, healthy, unknown, needed, held, tolerates, learners } = etcd.quorum;
  const unsure = unknown > 0 ? `, ${unknown} not known` : '';
  const state = `${healthy} of ${pluralize(voters, 'voter')} healthy${unsure}, ${needed} needed`;
  const extra = learners > 0 ? `, ${pluralize(learners, 'learner')}` : '';
  if (!etcd.asked && etcd.phase !== 'new')
    return style.yellow(`quorum: not known; ${needed} of ${pluralize(voters, 'voter')} needed`);
  if (etcd.phase === 'new') return `quorum: none yet; ${needed} of ${pluralize(voters, 'voter')} will be needed`;
  if (held !== true && (etcd.phase === 'founding' || etcd.phase === 'founded'))
    return style.yellow(`quorum: none now, the bootstrap is not finished; ${state}${extra}`);
  if (held === null) return style.yellow(`quorum: not known; ${state}${extra}`);
  if (!held) return style.red(`quorum lost: ${state}${extra}`);
  const spare =
    tolerates === 0 ? style.yellow('tolerates no further failure') : `tolerates ${pluralize(tolerates, 'failure')}`;
  return `quorum: ${state}${extra}; ${spare}; leader ${etcd.leader ?? style.red('none')}`;
}

export function label({ name, host, id }: MemberReport): string {
  return name !== '' ? name : (host ?? id ?? '?');
}

function memberTable({ etcd }: StatusReport, style: Style, verbose: boolean, room: number): string[] {
  const unknown = '-';
  return table<MemberReport>(
    [
      { head: 'MEMBER', cell: (m) => `${label(m)}${m.leader ? style.cyan(' ★') : ''}` },
      ...(etcd.members.some((m) => m.host !== label(m))
        ? [{ head: 'HOST', cell: (m: MemberReport) => m.host ?? style.red('not configured') }]
        : []),
      { head: 'ADDRESS', cell: (m) => m.peerUrls.map(hostOf).join(',') || unknown, spare: 1 },
      { head: 'ROLE', cell: (m) => (m.role === 'learner' ? style.yellow(m.role) : m.role) },
      { head: 'HEALTH', cell: (m) => healthText(m, etcd.phase, style) },
      { head: 'VERSION', cell: (m) => m.version ?? unknown },
      {
        head: 'DB SIZE',
        cell: (m) => (m.dbSizeBytes === null ? unknown : bytes(m.dbSizeBytes)),
        align: 'right',
        spare: 2,
      },
      { head: 'RAFT INDEX', cell: (m) => m.raftIndex ?? unknown, align: 'right', spare: 3 },
      ...(verbose
        ? [
            { head: 'ID', cell: (m: MemberReport) => m.id ?? unknown },
            { head: 'CLIENT URLS', cell: (m: MemberReport) => m.clientUrls.join(',') || unknown },
          ]
        : []),
    ],
    etcd.members,
    style,
    room,
  );
}

export function healthText({ health }: MemberReport, phase: StatusReport['etcd']['phase'], style: Style): string {
  if (health !== 'healthy' && phase === 'new') return 'not yet';
  if (health === 'unknown') return style.yellow('not known');
  return health === 'healthy' ? style.green('healthy') : style.red('ill');
}

/** Returns the host of a URL, for example `fd00::1` for `https://[fd00::1]:2380`. */
function hostOf(url: string): string {
  return /^\w+:\/\/\[?([^\]/]+?)\]?(?::\d+)?\/?$/.exec(url)?.[1] ?? url;
}

function backupLines({ backup, etcd }: StatusReport, style: Style, columns: number): string[] {
  if (backup === undefined) return [];
  const head = style.bold('Backups');
  // The record of the last backup is stored on the machines. If none of them answers, the last backup is unknown.
  const isKnown = etcd.members.some(({ health }) => health !== 'unknown');
  if (backup === null) return [head, isKnown ? '  none yet' : '  not known', ''];
  return [head, ...wrap(`last: ${backupText(backup)}`, columns, '  '), ''];
}
