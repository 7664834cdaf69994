import type { CertificateReport, StatusReport } from '../../../operations/report-types.ts';
import type { Style } from './style.ts';
import { table } from './table.ts';
import { escapeControls, pluralize, wrap } from './text.ts';

interface HostCertificates {
  host: string;
  certificates: readonly CertificateReport[];
}

/** Returns one line when nothing is wrong, otherwise a table of the machines with problems. With -v the table contains every certificate. */
export function certificateLines(report: StatusReport, style: Style, verbose: boolean, columns: number): string[] {
  const { certificates } = report;
  const head = style.bold('Certificates');
  if (certificates.length === 0) return [`${head}  none could be read`, ''];
  if (verbose) return [head, ...everyLine(certificates, style, columns - 2), ...renewalLines(report, columns), ''];
  const hosts = [...Map.groupBy(certificates, ({ host }) => host)].map(([host, own]) => ({ host, certificates: own }));
  const worth = hosts.filter((one) => !isWell(one));
  const well = hosts.filter(isWell).flatMap((one) => one.certificates);
  const [first] = well.toSorted((a, b) => a.daysLeft - b.daysLeft);
  const others = worth.length === 0 ? '' : 'of the other machines: ';
  const fine =
    first === undefined ? [] : [`${others}good until ${expiry(first, style)}, and served as they are on disk`];
  if (worth.length === 0) return [...wrap(`${head}  ${[...fine, ...renewal(report)].join('; ')}`, columns), ''];
  return [
    head,
    ...table<HostCertificates>(
      [
        { head: 'HOST', cell: (h) => h.host },
        { head: 'FILES', cell: (h) => String(h.certificates.length), align: 'right', spare: 1 },
        { head: 'FIRST TO EXPIRE', cell: (h) => firstToExpire(h.certificates, style) },
        { head: 'SERVED AS ON DISK', cell: (h) => servedOf(h.certificates, style) },
      ],
      worth,
      style,
      columns - 2,
    ).map((line) => `  ${line}`),
    ...fine.flatMap((text) => wrap(text, columns, '  ')),
    ...renewalLines(report, columns),
    '',
  ];
}

/** Certificates that expire within this time are listed one by one. */
export const SOON_DAYS = 30;

function isWell({ certificates }: HostCertificates): boolean {
  return (
    certificates.every(({ daysLeft }) => daysLeft >= SOON_DAYS) && ['yes', '-'].includes(stateOf(certificates).text)
  );
}

function renewal({ renewedUntil }: StatusReport): readonly string[] {
  if (renewedUntil === undefined) return [];
  const until =
    renewedUntil === null ? ', but keelson does not know until when' : ` until ${renewedUntil.slice(0, 10)}`;
  return [`the machines renew them by themselves${until}`];
}

function renewalLines(report: StatusReport, columns: number): string[] {
  return renewal(report).flatMap((text) => wrap(text, columns, '  '));
}

function everyLine(certificates: readonly CertificateReport[], style: Style, room: number): string[] {
  return table<CertificateReport>(
    [
      { head: 'HOST', cell: (c) => c.host },
      { head: 'PATH', cell: (c) => c.path },
      { head: 'SUBJECT', cell: (c) => escapeControls(c.subject) },
      { head: 'ISSUER', cell: (c) => escapeControls(c.issuer) },
      { head: 'EXPIRES', cell: (c) => expiry(c, style) },
      { head: 'SERVED', cell: ({ served }) => (served === null ? '-' : served ? 'yes' : style.red('no')) },
    ],
    certificates,
    style,
    room,
  ).map((line) => `  ${line}`);
}

function firstToExpire(certificates: readonly CertificateReport[], style: Style): string {
  const [least] = certificates.toSorted((a, b) => a.daysLeft - b.daysLeft);
  return least === undefined ? '-' : `${expiry(least, style)}  ${style.dim(least.path)}`;
}

export function expiry({ daysLeft, notAfter }: CertificateReport, style: Style): string {
  const day = notAfter.slice(0, 10);
  if (daysLeft < 0) return style.red(`${day} (expired)`);
  const text = `${day} (${pluralize(daysLeft, 'day')})`;
  return daysLeft < SOON_DAYS ? style.yellow(text) : text;
}

/** The certificates that etcd presents to clients and peers. */
const SERVED = ['server.crt', 'peer.crt'];
const API_SERVERS = 'apiserver.crt';

function servedOf(certificates: readonly CertificateReport[], style: Style): string {
  const { text, is } = stateOf(certificates);
  return is === 'wrong' ? style.red(text) : is === 'unsure' ? style.yellow(text) : text;
}

/**
 * Reports whether the running servers present the same certificates as the files on disk. Each certificate is checked separately, because one may be outdated
 * while the others are current.
 */
function stateOf(certificates: readonly CertificateReport[]): { text: string; is: 'fine' | 'wrong' | 'unsure' } {
  const has = (name: string): boolean => certificates.some((c) => c.path.endsWith(`/${name}`));
  // A worker serves no certificate that is checked here. A control plane with an external etcd serves only the API server's certificate.
  const names = [...(SERVED.some(has) ? SERVED : []), ...(has(API_SERVERS) ? [API_SERVERS] : [])];
  const states = names.map((name) => ({ name, on: certificates.find((c) => c.path.endsWith(`/${name}`)) }));
  if (states.every(({ on }) => on === undefined || on.served === null)) return { text: '-', is: 'fine' };
  const wrong = states.filter(({ on }) => on === undefined || on.served === false).map(({ name }) => name);
  if (wrong.length > 0) return { text: `no: ${wrong.join(', ')}`, is: 'wrong' };
  const unsure = states.filter(({ on }) => on?.served === null).map(({ name }) => name);
  return unsure.length === 0 ? { text: 'yes', is: 'fine' } : { text: `not known: ${unsure.join(', ')}`, is: 'unsure' };
}
