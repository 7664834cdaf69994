import { shellFile } from '../../model/shell-file.ts';
import { type ReadCommand, readCommand, script } from '../command.ts';

/** Selects events of an audit log. An event has to match all given fields. */
export interface AuditFilter {
  /** The namespace of the object. The namespace's own creation and deletion match, too. */
  namespace?: string;
  /** Kubernetes' verb, such as `create` or `patch`. `delete` also matches `deletecollection`. */
  verb?: string;
  /** Who made the request, or whom they impersonated. */
  user?: string;
  /** The kind of object in the plural, such as `secrets`, or with a subresource: `pods/exec`. */
  resource?: string;
  since?: Date;
  until?: Date;
}

/**
 * Prints the newest `most` matching events of the audit log in `folder` and of its rotated files. Each line is an event in JSON, without bodies and annotations.
 * The line `oldest TIME` comes first, unless the log is empty. Prints only `absent` if the directory does not exist.
 */
export function auditEvents(folder: string, filter: AuditFilter, most: number): ReadCommand {
  const { since, until, verb, user, namespace, resource } = filter;
  const oldest = Math.max(0, Math.floor((since?.getTime() ?? 0) / 1000));
  // The times are padded to microseconds, as in the audit log, because the script compares them as text.
  const times = [since, until].map((time) => time?.toISOString().replace('Z', '000Z') ?? '');
  const words = [verb, user, namespace, resource].map((word = '') => asInLog(word));
  const text = shellFile(import.meta.url, './audit-events.sh');
  return readCommand('audit-events', script(text, [folder, String(most), String(oldest), ...times, ...words]), {
    timeoutMs: 600_000,
    outputLimit: 64 * 1024 * 1024,
    secret: true,
  });
}

/** Escapes `text` as Go's JSON encoder does, so that it matches the text in the audit log. */
function asInLog(text: string): string {
  return JSON.stringify(text)
    .slice(1, -1)
    .replaceAll(/[<>&]/g, (sign) => `\\u00${sign.charCodeAt(0).toString(16)}`);
}
