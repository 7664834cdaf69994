import { minorOf } from '../../../model/version.ts';
import type { MadeBackup } from '../../../operations/report-types.ts';
import { supportedUntil } from '../../../operations/reports/layout.ts';
import { placesText } from '../human/backup.ts';
import { SOON_DAYS } from '../human/status-certificates.ts';
import { bytes, pluralize } from '../human/text.ts';
import { type Content, type Html, html } from './html.ts';
import { badge, bar, section, share, sign, utc } from './parts.ts';
import type { Tone } from './tone.ts';

/** A row of the time line: something that lasts until `at`, or that happened then. */
export interface Dated {
  title: string;
  detail: string;
  /** In ISO 8601; null if there is no such time. `detail` then says why. */
  at: string | null;
  is: 'end' | 'event';
  /** The row's colour and symbol. By default they show whether `at` is in the past, soon, or far ahead. */
  tone?: Tone;
}

const HOUR = 3_600_000;
const DAY = 24 * HOUR;
/** The time line does not stretch to dates further ahead than this, such as the expiry of a CA. Otherwise the coming months would be too narrow to read. */
const HORIZON = 800 * DAY;

export function timeLine(rows: readonly Dated[], at: string): Content {
  if (rows.length === 0) return null;
  const now = Date.parse(at);
  const timeOf = (row: Dated): number => Date.parse(row.at ?? '');
  const ahead = rows.map((row) => timeOf(row) - now).filter((ms) => ms <= HORIZON);
  const span = Math.max(120 * DAY, ...ahead) * 1.12;
  const place = (ms: number): number => share(ms, now - span / 5, now + span);
  const months = monthsIn(now, now + span).filter((ms) => place(ms) > place(now) + 13 && place(ms) < 93);
  const lines = [
    months.map((ms) => html`<line x1="${place(ms)}%" x2="${place(ms)}%" y2="100%"/>`),
    html`<line class="now" x1="${place(now)}%" x2="${place(now)}%" y2="100%"/>`,
  ];
  const drawn = rows
    .toSorted((a, b) => (timeOf(a) || 0) - (timeOf(b) || 0))
    .map((row) => {
      const time = timeOf(row);
      if (Number.isNaN(time)) return dated(row, row.tone !== undefined && sign(row.tone), lines);
      const tone = row.tone ?? (time < now ? 'bad' : time - now < SOON_DAYS * DAY ? 'warn' : 'good');
      const mark =
        row.is === 'event'
          ? html`<circle class="${tone}" cx="${place(time)}%" cy="50%" r="6"/>`
          : bar(place(Math.min(time, now)), place(Math.max(time, now)), tone);
      const beyond = place(time) === 100 && html`<text class="beyond" x="99%" y="50%" dy="-9">goes on →</text>`;
      const day = new Date(time).toISOString().slice(0, 10);
      const text = `${row.is === 'event' ? '' : time < now ? 'ended ' : 'ends '}${distance(time - now)}`;
      return dated(row, html`<span class="day">${day}</span> ${badge({ text, tone })}`, [lines, mark, beyond]);
    });
  const labels = months.map((ms) => html`<text x="${place(ms)}%" y="65%">${MONTH.format(ms)}</text>`);
  const axis = html`<div class="row axis" aria-hidden="true"><div></div><svg><text class="now" x="${place(now)}%" dx="6" y="65%">this report</text>${labels}</svg></div>`;
  return section('Time line', html`<div class="card chart">${axis}${drawn}</div>`);
}

function dated({ title, detail }: Dated, when: Content, marks: Content): Html {
  return html`<div class="row">
    <div><p class="split"><b>${title}</b><span>${when}</span></p><p class="quiet small">${detail}</p></div>
    <svg aria-hidden="true">${marks}</svg>
  </div>\n`;
}

const MONTH = new Intl.DateTimeFormat('en-US', { month: 'short', year: 'numeric', timeZone: 'UTC' });

/** Returns the first days of at most four months, evenly spaced. More labels would not fit on a phone. */
function monthsIn(from: number, to: number): number[] {
  const every = [2, 3, 4, 6].find((months) => months * 30 * DAY * 4 >= to - from) ?? 12;
  const year = new Date(from).getUTCFullYear();
  return Array.from({ length: 48 / every }, (_, n) => Date.UTC(year, n * every)).filter((ms) => ms > from && ms < to);
}

function distance(ms: number): string {
  const size = Math.abs(ms);
  const text =
    size < HOUR
      ? pluralize(Math.floor(size / 60_000), 'minute')
      : size < 2 * DAY
        ? pluralize(Math.floor(size / HOUR), 'hour')
        : size < 730 * DAY
          ? pluralize(Math.floor(size / DAY), 'day')
          : `about ${Math.round(size / DAY / 365)} years`;
  return ms <= 0 ? `${text} ago` : `in ${text}`;
}

/** Returns the end of support for each minor version among these versions of Kubernetes. */
export function supportRows(versions: readonly string[]): Dated[] {
  const known = versions.filter((version) => /^v1\.\d+\.\d+/.test(version));
  return [...new Map(known.map((version) => [minorOf(version), supportedUntil(version)]))].map(([minor, at]) => ({
    title: `Support for Kubernetes 1.${minor}`,
    detail: at === null ? 'keelson does not know when it ends' : 'After its end, this version gets no security fixes',
    at,
    is: 'end',
  }));
}

/** Returns the row of the last scheduled backup. `backup` is undefined without a schedule. `isFaulty` means that the report has a finding about backups. */
export function backupRow(backup: MadeBackup | null | undefined, isFaulty: boolean): Dated {
  const row = { title: 'Last backup', is: 'event' } as const;
  if (backup === undefined) return { ...row, at: null, detail: 'No backups are scheduled' };
  if (backup === null) return { ...row, at: null, detail: 'None is known', tone: isFaulty ? 'bad' : 'warn' };
  const { at, member, sizeBytes, targets } = backup;
  const detail = `${utc(at)}, ${bytes(sizeBytes)} from ${member}, ${placesText(targets)}`;
  return { ...row, at, detail, tone: isFaulty || targets.some(({ ok }) => !ok) ? 'bad' : 'good' };
}
