import type { CertificatesReport, ListedCertificate } from '../../../operations/credentials/certificates.ts';
import { findingsBlock } from './finding.ts';
import type { Style } from './style.ts';
import { table } from './table.ts';
import { harmlessReport, pluralize } from './text.ts';

const renewers = { apply: 'keelson apply', kubelet: 'the kubelet' } as const;

export function certificatesLines(report: CertificatesReport, style: Style, columns: number): string[] {
  const unread = findingsBlock('Could not be read', report.unread ?? [], style, columns).slice(0, -1);
  if (report.certificates.length === 0) return ['No certificate could be read.', ...unread];
  const rows = table<ListedCertificate>(
    [
      { head: 'ENDS', cell: (c) => ends(c, style) },
      { head: 'MACHINE', cell: (c) => c.host },
      { head: 'USED BY', cell: (c) => c.usedBy, spare: 2 },
      {
        head: 'RENEWED BY',
        cell: (c) => (c.renewedBy === null ? 'nobody yet' : renewers[c.renewedBy]),
        spare: 1,
      },
      { head: 'FILE', cell: (c) => c.path },
    ],
    harmlessReport(report.certificates),
    style,
    columns,
  );
  return unread.length === 0 ? rows : [...rows, '', ...unread];
}

function ends({ daysLeft, notAfter }: ListedCertificate, style: Style): string {
  const day = notAfter.slice(0, 10);
  if (daysLeft < 0) return style.red(`${day} (over)`);
  const text = `${day} (${pluralize(daysLeft, 'day')})`;
  return daysLeft < 30 ? style.yellow(text) : text;
}
