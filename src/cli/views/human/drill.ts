import { errorCodes } from '../../../model/codes.ts';
import { type DrillReport, type Rehearsal, subjectOf, type Unread } from '../../../operations/drill/report.ts';
import type { Style } from './style.ts';
import { bytes, duration, harmlessReport, joinAllWords, moment, pluralize, roughly } from './text.ts';

const MOST_LINES = 20;
const LARGEST = 5;

interface DrillView {
  style: Style;
  verbose: boolean;
}

const ADVICE: Readonly<Record<Unread['cause'], string>> = {
  key: 'Check whether kubectl can read these objects in the live cluster. If it can, drill a new backup. If not, put their key back, or delete them in etcd: see “When a drill fails” in the guide to backups.',
  copy: 'Check that target and its disk. Then run keelson backup create --to-targets, and drill again.',
  other: errorCodes['backup.drill-failed'].action,
};

export function drillLines(report: DrillReport, view: DrillView): readonly string[] {
  const advice = [...new Set(report.unread.map(({ cause }) => ADVICE[cause]))];
  return [...bodyOf(harmlessReport(report), view), '', verdictOf(report, 'The drill', view.style), ...advice];
}

export function rehearsalLines({ version, drill, skipped }: Rehearsal, view: DrillView): readonly string[] {
  if (drill === undefined) return [`${view.style.yellow('!')} ${skipped?.message}`, `  ${skipped?.action}`];
  const verdict = verdictOf(drill, `The rehearsal of ${version}`, view.style);
  const advice = `Do not upgrade yet. Run keelson backup create, and keelson backup drill with that file, to see whether the present version reads these. Repair or remove them, and run keelson prepare again.`;
  return ['', ...bodyOf(harmlessReport(drill), view), '', verdict, ...(drill.passed ? [] : [advice])];
}

function verdictOf({ passed }: DrillReport, subject: string, style: Style): string {
  return passed ? `${style.green('✓')} ${subject} has passed.` : `${style.red('✗')} ${subject} has failed.`;
}

function bodyOf(report: DrillReport, { style, verbose }: DrillView): readonly string[] {
  const { backup, targets, copy, seconds, unread, notTested } = report;
  const { name, createdAt, ageSeconds = 0, databaseBytes = 0, etcdVersion } = backup;
  const time = (part: keyof typeof seconds): string => duration(seconds[part] * 1000);
  const rows: readonly (readonly [string, string | false])[] = [
    ['backup', name],
    [
      'made',
      createdAt !== undefined &&
        `${moment(createdAt)}, ${(ageSeconds < 60 ? duration : roughly)(ageSeconds * 1000)} ago`,
    ],
    ['database', createdAt !== undefined && `${bytes(databaseBytes)} of etcd ${etcdVersion}`],
    ['intact on', targets.length > 0 && joinAllWords(targets)],
    [
      'restored',
      copy !== undefined && `${pluralize(copy.keys, 'key')} on ${copy.host}, with ${joinAllWords(copy.images)}`,
    ],
    ['read', report.objects > 0 && countsText(report, verbose)],
    [
      'time',
      `${time('total')}: ${time('fetch')} to get the file, ${time('restore')} to restore, ${time('read')} to read`,
    ],
  ];
  const shown = verbose ? unread : unread.slice(0, MOST_LINES);
  return [
    ...rows.flatMap(([head, text]) => (text === false ? [] : [`${style.dim(head.padEnd(10))} ${text}`])),
    ...[...Map.groupBy(notTested, ({ why }) => why)].map(
      ([why, same]) => `${style.yellow('!')} not tested: ${joinAllWords(same.map(({ what }) => what))}: ${why}`,
    ),
    ...shown.flatMap((one) => [
      `${style.red('✗')} ${subjectOf(one)}: ${one.why}`,
      ...(verbose ? (one.output?.split('\n') ?? []) : []).map((line) => `    ${line}`),
    ]),
    ...(shown.length < unread.length ? [`  and ${unread.length - shown.length} more, which -v shows`] : []),
  ];
}

/** Names the Secrets and the largest resources. */
function countsText({ objects, counts }: DrillReport, verbose: boolean): string {
  const all = Object.entries(counts).toSorted(([, a], [, b]) => b - a);
  const named = all.filter(([resource], n) => verbose || n < LARGEST || resource === 'secrets');
  const some = named.map(([resource, n]) => `${n} ${verbose ? resource : resource.split('.')[0]}`).join(', ');
  return `${pluralize(objects, 'object')} of ${pluralize(all.length, 'kind')}: ${some}${named.length < all.length ? ', …' : ''}`;
}
