import type { CertificateReport, StatusReport } from '../../../operations/report-types.ts';
import { names } from '../human/host-names.ts';
import { expiry } from '../human/status-certificates.ts';
import { pluralize } from '../human/text.ts';
import { type Content, html } from './html.ts';
import { badge, section, table } from './parts.ts';
import type { Dated } from './time-line.ts';
import { toned } from './tone.ts';

/** The certificates that have the same file path on different machines. `first` is the one that expires first. */
interface CertificateFile {
  first: CertificateReport;
  all: readonly CertificateReport[];
}

function filesOf(certificates: readonly CertificateReport[]): CertificateFile[] {
  const sorted = certificates.toSorted((a, b) => Date.parse(a.notAfter) - Date.parse(b.notAfter));
  return [...Map.groupBy(sorted, ({ path }) => path).values()].flatMap((all) =>
    all[0] === undefined ? [] : [{ first: all[0], all }],
  );
}

/**
 * Returns the time line's rows for certificates, one for each expiry day. If several machines have the same file, only its earliest expiry is shown, so more
 * machines add no rows.
 */
export function certificateRows({
  certificates,
  renewedUntil,
}: Pick<StatusReport, 'certificates' | 'renewedUntil'>): Dated[] {
  const isCa = ({ first }: CertificateFile): boolean => first.subject === first.issuer;
  const days = Map.groupBy(filesOf(certificates), (file) => `${isCa(file)} ${file.first.notAfter.slice(0, 10)}`);
  const rows = [...days.values()].map((files): Dated => {
    const short = files.map(({ first }) => first.path.replace(/^\/etc\/kubernetes\/(?:pki\/)?/, ''));
    const more = short.length > 4 ? ` and ${short.length - 3} more` : '';
    const hosts = new Set(files.flatMap(({ all }) => all.map(({ host }) => host)));
    return {
      title: files.every(isCa) ? 'Certificate authorities' : 'Certificates',
      detail: `${(more === '' ? short : short.slice(0, 3)).join(', ')}${more}, on ${pluralize(hosts.size, 'machine')}`,
      at: files[0]?.first.notAfter ?? null,
      is: 'end',
    };
  });
  if (renewedUntil === undefined) return rows;
  const detail = `The machines renew their certificates by themselves${renewedUntil === null ? '; keelson does not know until when' : ''}`;
  return [...rows, { title: 'Automatic renewal', detail, at: renewedUntil, is: 'end' }];
}

export function certificatesSection(
  { certificates }: Pick<StatusReport, 'certificates'>,
  title = 'Certificates',
): Content {
  if (certificates.length === 0) return section(title, null, 'None could be read.');
  const files = table<CertificateFile>(
    [
      ['File', ({ first }) => html`<code>${first.path}</code>`],
      ['Issuer', ({ first }) => first.issuer],
      ['Machines', ({ all }) => all.length],
      ['First to expire', ({ first }) => firstToExpire(first)],
      ['Served as on disk', ({ all }) => served(all)],
    ],
    filesOf(certificates),
  );
  return section(title, files);
}

function firstToExpire(first: CertificateReport): Content {
  const end = toned((style) => expiry(first, style));
  return end.tone === 'plain' ? end.text : html`<span>${badge(end)} <span class="day">on ${first.host}</span></span>`;
}

function served(all: readonly CertificateReport[]): Content {
  const stale = all.filter((one) => one.served === false).map(({ host }) => host);
  if (stale.length > 0) return badge({ text: `not on ${names(stale)}`, tone: 'bad' });
  const seen = all.filter((one) => one.served === true).length;
  if (seen === 0) return null;
  return seen === all.length ? 'yes' : `on ${seen}; the others are not known`;
}
