import type { HostKeyScan, ScannedHost } from '../../../operations/machines/trust.ts';
import type { Style } from './style.ts';
import { table } from './table.ts';
import { escapeControls } from './text.ts';

export function hostKeyLines({ scanned }: HostKeyScan, style: Style, columns: number): string[] {
  const rows = scanned.map((host) => ({ host, twins: twinsOf(host, scanned) }));
  const failed = scanned.flatMap(({ result }) => (result.is === 'failed' ? [result.error] : []));
  // If all host key scans have failed, the command itself reports the first error. So that error is not repeated here.
  const told = failed.length === scanned.length ? failed.slice(1) : failed;
  return [
    ...table(
      [
        { head: 'HOST', cell: ({ host }) => host.host ?? 'jump host' },
        { head: 'ADDRESS', cell: ({ host }) => escapeControls(host.place) },
        { head: 'KEY', cell: ({ host }) => keyText(host) },
        { head: 'STATE', cell: ({ host }) => stateText(host, style) },
      ],
      rows,
      style,
      columns,
    ),
    ...told.map(({ message }) => `${style.red('✖')} ${escapeControls(message.split('\n')[0] ?? '')}`),
    ...rows
      .filter(({ twins }) => twins.length > 0)
      .map(({ host, twins }) =>
        style.yellow(
          `! ${host.host ?? host.place} shows the same key as ${twins.join(', ')}: one machine under two names, or clones`,
        ),
      ),
  ];
}

function keyText({ result }: ScannedHost): string {
  if (result.is === 'failed') return '-';
  return result.keys
    .map(({ type, fingerprint }) => `${fingerprint} (${type.replace(/^ssh-|-sha2-nistp256$/, '')})`)
    .join(', ');
}

function stateText({ result }: ScannedHost, style: Style): string {
  if (result.is === 'failed') return style.red('not reached');
  if (result.recorded === 'changed') return style.red('NOT the recorded key');
  if (result.matches === false) return style.red('NOT the expected key');
  if (result.recorded === 'same') return style.green('on record');
  return result.matches === true ? 'as expected' : style.yellow('not on record');
}

function twinsOf(host: ScannedHost, all: readonly ScannedHost[]): string[] {
  const own = fingerprints(host);
  return all
    .filter((other) => other !== host && other.host !== host.host && fingerprints(other).some((f) => own.includes(f)))
    .map((other) => other.host ?? other.place);
}

function fingerprints({ result }: ScannedHost): string[] {
  return result.is === 'seen' ? result.keys.map((k) => k.fingerprint) : [];
}
