import { joinWords } from '../../../model/text.ts';
import type { InspectedFinding, InspectedMachine, Inspection, Topic } from '../../../operations/unmanaged/inspect.ts';
import type { Style } from './style.ts';
import { table } from './table.ts';
import { harmlessReport, pluralize, wrap } from './text.ts';

/** Each topic's name in the overview, and its heading. */
export const titles = {
  certificates: ['Certificates', 'Certificates'],
  availability: ['Availability', 'What is down, and which loss stops the cluster'],
  access: ['Access', 'Who else can control the cluster'],
  backups: ['Backups', 'Backups'],
  dropped: ['kubeadm upgrade', 'What the next kubeadm upgrade would drop'],
  upgrade: ['Next version', 'Before the next upgrade'],
  production: ['Production', 'What the Kubernetes page “Production environment” asks for'],
  adoption: ['keelson adopt', 'What keelson adopt would do'],
} as const satisfies Record<Topic['id'], readonly [string, string]>;

const MARKS = {
  error: ['✖', 'red'],
  warning: ['!', 'yellow'],
  unknown: ['?', 'yellow'],
  good: ['✔', 'green'],
  info: ['·', 'dim'],
} as const;

interface Screen {
  style: Style;
  columns: number;
  verbose: boolean;
}

export function subjectOf({ cluster, versions, machines, hasAllMachines, installer }: Inspection): string {
  const version = versions.length === 0 ? '' : `Kubernetes ${joinWords(versions)} on `;
  const name = cluster === null || cluster === 'kubernetes' ? '' : `Cluster ${cluster}: `;
  return `${name}${version}${hasAllMachines ? '' : 'at least '}${pluralize(machines.length, 'machine')}${installer === null ? '' : `, made by ${installer}`}`;
}

const isRisky = ({ topics }: Inspection): boolean => topics.some(({ id, is }) => id === 'dropped' && is === 'error');

/** Returns the headline, which names the worst cause. */
export function verdictOf(report: Inspection): string {
  const { healthy, topics, worst } = report;
  const cause = worst[0]?.message;
  if (!healthy) return `Act now: ${cause}`;
  if (isRisky(report)) return `Do not run kubeadm upgrade: ${cause}`;
  const isPartial = topics.some(
    ({ id, unchecked }) => ['certificates', 'availability', 'access'].includes(id) && unchecked[0],
  );
  const calm = `Nothing urgent was found${isPartial ? ', but not everything was seen' : ''}.`;
  return cause === undefined ? calm : `${calm} The greatest risk: ${cause}`;
}

/** Returns the effects of the worst cause, the next step, and the next two causes. */
export function afterVerdict(report: Inspection): readonly string[] {
  const [first, ...others] = report.worst;
  if (first === undefined) return [];
  return [
    ...(first.effects === undefined ? [] : [`so ${first.effects}.`]),
    `next: ${first.action}`,
    ...others.map(({ message }) => `also: ${message}`),
    ...(isRisky(report) && !report.healthy ? ['Do not run kubeadm upgrade before you have read on.'] : []),
  ];
}

export function summaryOf(topic: Topic): string {
  return gapsOf(topic).length === 0 ? topic.summary : `${topic.summary} (not all checked)`;
}

/** Returns what was not checked, unless the summary already says it. */
export function gapsOf({ summary, unchecked }: Topic): readonly string[] {
  return unchecked.filter((what) => !summary.includes(what));
}

export function borrowedText({ borrowed }: Inspection): string {
  const files = joinWords(borrowed.map(({ host, path }) => `${path} of ${host}`));
  return `Nothing was changed.${borrowed.length === 0 ? '' : ` keelson has borrowed ${files}, and has kept no copy.`}`;
}

export function inspectionLines(given: Inspection, screen: Screen): string[] {
  const report = harmlessReport(given);
  const { style, columns, verbose } = screen;
  const widest = Math.max(...Object.values(titles).map(([name]) => name.length));
  const unseen = Map.groupBy(report.machines, (machine) => machine.unseen);
  return [
    style.bold(oneLine(subjectOf(report))),
    ...wrap(oneLine(verdictOf(report)), columns).map((line) => (report.healthy ? line : style.red(line))),
    ...afterVerdict(report).flatMap((line) => wrap(oneLine(line), columns, '  ')),
    '',
    ...report.topics.flatMap((topic) =>
      marked(topic.is, summaryOf(topic), screen, `${titles[topic.id][0].padEnd(widest)}  `),
    ),
    '',
    ...report.topics.flatMap((topic) => topicLines(topic, screen)),
    ...block(
      'Machines that were not seen',
      [...unseen].flatMap(([why, same]) =>
        why === null ? [] : marked('unknown', `${joinWords(same.map(({ name }) => name))}: ${why}`, screen),
      ),
      style,
    ),
    ...(verbose ? tables(report, screen) : []),
    ...wrap(oneLine(borrowedText(report)), columns),
    ...(verbose ? [] : [style.dim('-v shows all advice, machines and certificates.')]),
  ];
}

/** Joins a text into one line. Otherwise a line break in a machine's output could fake a line of the report. */
function oneLine(text: string): string {
  return text.replace(/\s+/g, ' ');
}

function marked(is: keyof typeof MARKS, text: string, { style, columns }: Screen, label = ''): string[] {
  const [mark, colour] = MARKS[is];
  const indent = ' '.repeat(4 + label.length);
  const [first = '', ...rest] = wrap(oneLine(text), columns - indent.length);
  return [`  ${style[colour](mark)} ${label}${first}`, ...rest.map((line) => `${indent}${line}`)];
}

function block(title: string, lines: readonly string[], style: Style): string[] {
  return lines.length === 0 ? [] : [style.bold(title), ...lines, ''];
}

function topicLines(topic: Topic, screen: Screen): string[] {
  const { id, findings } = topic;
  const { style, columns, verbose } = screen;
  // Advice that several findings share is shown after the last of them.
  const hasAdvice = ({ severity, action }: InspectedFinding, n: number): boolean =>
    findings[n + 1]?.action !== action && (verbose || (severity !== 'info' && id !== 'production'));
  const lines = findings.flatMap((one, n) => [
    ...marked(one.severity, one.message, screen),
    ...(one.details ?? []).flatMap((detail) => wrap(oneLine(detail), columns, '      ')),
    ...(hasAdvice(one, n) ? wrap(`next: ${oneLine(one.action)}`, columns, '    ').map((line) => style.dim(line)) : []),
  ]);
  const gaps = gapsOf(topic).flatMap((what) => marked('unknown', `not checked: ${what}`, screen));
  return block(titles[id][1], [...lines, ...gaps], style);
}

function tables({ machines, certificates }: Inspection, { style, columns }: Screen): string[] {
  const ofMachines = table<InspectedMachine>(
    [
      { head: 'NAME', cell: ({ name }) => name },
      { head: 'ADDRESS', cell: ({ address }) => address },
      { head: 'ROLE', cell: ({ role, isMember }) => (isMember && role !== 'etcd' ? `${role}, etcd` : role) },
      { head: 'KUBELET', cell: ({ kubelet }) => kubelet ?? '-' },
      { head: 'SYSTEM', cell: ({ os }) => os ?? 'not seen' },
    ],
    machines,
    style,
    columns - 2,
  );
  const ofCertificates = table<Inspection['certificates'][number]>(
    [
      { head: 'EXPIRES', cell: ({ notAfter }) => notAfter.slice(0, 10) },
      { head: 'HOST', cell: ({ host }) => host },
      { head: 'FILE', cell: ({ path, served }) => (served ? `${path} (served)` : path) },
    ],
    certificates,
    style,
    columns - 2,
  );
  const indented = (lines: readonly string[]): string[] => lines.map((line) => `  ${line}`);
  return [
    ...block('Machines', indented(ofMachines), style),
    ...block('All certificates', indented(ofCertificates), style),
  ];
}
