import type { MemberReport, StatusReport } from '../../../operations/report-types.ts';
import { backupText } from './backup.ts';
import { advisedLines, findingsBlock, likewise } from './finding.ts';
import { type Folded, NAME } from './fold.ts';
import { holdLines } from './holds.ts';
import { kubernetesLines } from './kubernetes.ts';
import { certificateLines } from './status-certificates.ts';
import type { Style } from './style.ts';
import { table } from './table.ts';
import { bytes, escapeControls, harmlessReport, pluralize, wrap } from './text.ts';
import { causesOf, headlineOf, isDown, isLockedOut, verdictLines } from './verdict.ts';

export interface StatusViewOptions {
  style: Style;
  columns: number;
  /** Whether to show the ids and URLs of members, and all certificates and findings. */
  verbose: boolean;
  /** The height of the terminal; infinite without a terminal. */
  rows: number;
}

/** Returns the report for a terminal. It says each thing once, unless `verbose` asks for everything. */
export function statusLines(given: StatusReport, options: StatusViewOptions): string[] {
  const { style, columns, verbose, rows } = options;
  const report = harmlessReport(given);
  const verdict = verdictLines(report, style, columns, verbose);
  const body = [
    ...stateLines(report, options),
    ...(verbose ? findingsBlock('Findings', report.findings, style, columns) : otherFindings(report, style, columns)),
  ].slice(0, -1);
  const lines = [...verdict, '', ...body];
  // The top of a long report scrolls away, so the verdict stands at its end.
  return lines.length < rows ? lines : [...(verbose ? lines : body), '', ...verdict];
}

/** Shows the parts of the cluster. A part is left out if it could only show the effects of an outage. */
function stateLines(report: StatusReport, options: StatusViewOptions): string[] {
  const { style, columns, verbose } = options;
  const { kubernetes, findings } = report;
  const errors = verbose ? [] : findings.filter(({ severity }) => severity === 'error');
  const named = new Set(errors.flatMap(({ host, message }) => `${host} ${message}`.match(NAME) ?? []));
  const isTold = (name: string): boolean => named.has(name);
  const isOutage = !verbose && errors.length > 0 && (isDown(report) || isLockedOut(report));
  const isBrief = isOutage && kubernetes?.asked !== true;
  return [
    ...etcdLines(report, (name) => isTold(name) || (isOutage && isLockedOut(report)), options),
    ...(kubernetes === undefined || isBrief ? [] : kubernetesLines(kubernetes, report.notJoined, isTold, options)),
    ...backupLines(report, style, columns),
    ...(isBrief ? [] : certificateLines(report, style, verbose, columns)),
    ...(isBrief ? [] : holdLines(report.holds ?? [], style, columns)),
  ];
}

/** `isTold` says whether a finding reports the problems of a member. */
function etcdLines(
  report: StatusReport,
  isTold: (name: string) => boolean,
  { style, columns, verbose }: StatusViewOptions,
): string[] {
  const { etcd } = report;
  const phase = etcd.phase === null || etcd.phase === 'handed-over' ? '' : `, ${etcd.phase}`;
  const id = verbose && etcd.clusterId !== null ? `, cluster id ${etcd.clusterId}` : '';
  return [
    `${style.bold('etcd')} ${etcd.topology}${phase}${id}`,
    ...wrap(quorumText(report, style), columns, '  '),
    ...(etcd.asked || etcd.phase === 'new'
      ? []
      : [style.yellow('  etcd itself could not be asked: this is what machines and configuration show.')]),
    ...memberTable(report, style, verbose, columns - 2).map((line) => `  ${line}`),
    ...etcd.members
      // The table already says that a member is not in cluster.yaml.
      .filter((m) => !isTold(label(m)) && (verbose || m.host !== null || m.problems.length > 1))
      .flatMap((m) => problemsOf(m).flatMap((problem) => problemLines(m, problem, style, columns))),
    '',
  ];
}

/** Lists the causes that the verdict has not named. Their effects are only counted, and so is everything that can wait during an outage. */
function otherFindings(report: StatusReport, style: Style, columns: number): string[] {
  const { findings } = report;
  const causes = causesOf(report);
  const headline = headlineOf(report, causes);
  const isOutage = isDown(report) && !isLockedOut(report);
  const failing = new Set(findings.flatMap(({ severity, host }) => (severity === 'error' ? (host ?? []) : [])));
  const canWait = ({ finding: { code, severity, host, effects } }: Folded): boolean => {
    // The differences of a failing machine mostly restate its failure.
    if (code === 'status.drift' && host !== undefined && failing.has(host)) return true;
    return isOutage && effects === undefined && (severity !== 'error' || code.startsWith('backup.'));
  };
  const others = causes.filter((group) => group !== headline);
  const shown = others.filter((group) => !group.every(canWait));
  const waiting = others.filter((group) => group.every(canWait)).flat();
  const left = findings.filter(({ cause }) => cause !== undefined).length;
  const more =
    waiting.length > 0
      ? `-v shows ${pluralize(left + waiting.length, 'more finding')}.`
      : `${pluralize(left, 'more finding')} ${left === 1 ? 'follows' : 'follow'} from these: -v shows all.`;
  const lines = [
    ...(shown.length === 0 ? [] : [style.bold(headline === undefined ? 'Findings' : 'Other findings')]),
    ...shown.flatMap((group) => advisedLines(group, style, columns, likewise(group))),
    ...(left + waiting.length === 0 ? [] : wrap(more, columns, '  ').map(style.dim)),
  ];
  return lines.length === 0 ? [] : [...lines, ''];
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
