import { shortened } from '../model/text.ts';

const LIMIT = 400;

/** Patterns for the log lines in which Kubernetes components and etcd report why they exit. The first group captures the reason. */
const REASONS = [
  /^Error: (.+)$/,
  /^[EF]\d{4} .*\] "command failed" err="(.+)"$/,
  /^F\d{4} \S+ +\d+ \S+\] (.+)$/,
  /^(?:panic|fatal error): (.+)$/,
  /^((?:flag provided but not defined: |invalid (?:boolean )?value ).+)$/,
] as const;

/** Returns the reason that a program logged before it exited; null if it has logged none, as after a kill or a power cut. */
export function statedReason(lines: readonly string[]): string | null {
  for (const line of lines.map((one) => one.trim()).reverse()) {
    const reason = fatal(line) ?? REASONS.map((form) => form.exec(line)?.[1]).find((found) => found !== undefined);
    if (reason !== undefined) return bounded(reason.replace(/\\+"/g, '"'));
  }
  return null;
}

/** Returns the reason that a program logged before it exited, or its last line if no line contains a reason. Empty when there is no log. */
export function exitReason(lines: readonly string[]): string {
  const stated = statedReason(lines);
  if (stated !== null) return stated;
  const said = lines.map((line) => line.trim()).filter((line) => line !== '');
  // The last error line is preferred to the very last line, because many programs log a few more lines while they shut down.
  // A container's log also mixes standard output and standard error in any order.
  const last =
    said.findLast((line) => /^(?:E\d{4} |\[ERROR\] |\{"level":"error")/.test(line)) ??
    said.slice(-5).findLast((line) => /\b(?:error|fatal|failed|cannot)\b/i.test(line)) ??
    said.at(-1) ??
    '';
  return bounded(fieldsOf(last) ?? last.replace(/^[IWEF]\d{4} \S+ +\d+ \S+\] /, ''));
}

/** Patterns for the log lines in which containerd, haproxy, keepalived and systemd report a failure. The most specific patterns come first. */
const SERVICE_ERRORS = [
  /^((?:panic|fatal error): .+)$/,
  /^containerd: (.+)$/,
  /level=fatal (.+)$/,
  /^\[ALERT\][^:]*: (.+)$/,
  /^(.*(?:error|cannot|can't|unable|n't exist|in use).*)$/i,
  /^(.*(?:failed|exited).*)$/i,
] as const;

/** Returns the reason for a service's failure from its log since the restart. The first match counts, because later errors usually follow from it. */
export function serviceError(lines: readonly string[]): string {
  // containerd logs an `error` field for each plug-in that it skips, at every start.
  const serious = lines.filter(
    (line) => !/\blevel=(?:info|debug|trace)\b|skip loading plugin|devmapper not configured/.test(line),
  );
  const reasons = SERVICE_ERRORS.flatMap((form) => serious.flatMap((line) => form.exec(line)?.[1] ?? []));
  return bounded((reasons[0] ?? serious.at(-1) ?? '').trim().replace(/\.$/, ''));
}

/** Matches a panic, and systemd's reasons for a program that it cannot run or that a signal has ended. The most specific patterns come first. */
const CRASHES = [
  /^((?:panic|fatal error): .+)$/,
  /(Failed (?:at step|to (?:execute|locate|load environment|run)) .+)$/,
  /(\w[\w ]* exited, code=(?:dumped|killed), .+)$/,
  /(Control process exited, .+)$/,
] as const;

/** Returns why a Kubernetes service has ended without an error line of its own; null if its journal ends otherwise. */
export function crashReason(lines: readonly string[]): string | null {
  const last = lines.slice(lines.findLastIndex((line) => /^[IWEF]\d{4} /.test(line)) + 1);
  const [reason] = CRASHES.flatMap((form) => last.flatMap((line) => form.exec(line)?.[1] ?? []));
  return reason === undefined ? null : bounded(reason);
}

/** Returns the message of a fatal log line in etcd's JSON format; undefined for any other line. */
function fatal(line: string): string | undefined {
  return /"level":"(?:fatal|panic)"/.test(line) ? fieldsOf(line) : undefined;
}

/** The line may be cut off within its stack trace, so it is not parsed as a whole. */
function fieldsOf(line: string): string | undefined {
  if (!line.startsWith('{')) return undefined;
  const fields = ['msg', 'error'].flatMap(
    (name) => new RegExp(`"${name}":"((?:[^"\\\\]|\\\\.)*)`).exec(line)?.[1] ?? [],
  );
  return fields.length === 0
    ? undefined
    : fields
        .join(': ')
        .replace(/\\[nt]/g, ' ')
        .replace(/\\(.)/g, '$1');
}

/** Returns the image and why it cannot be pulled, from the container runtime's message. */
export function pullWords(text: string): { image: string | null; why: string } {
  const image =
    /(?:[Ii]mage|reference) "([^"]+)"/.exec(text)?.[1] ?? /failed to pull image (\S+?):? /.exec(text)?.[1] ?? null;
  const why = text
    .replace(/rpc error: code = \w+ desc = /g, '')
    .replace(/^(?:.*?failed to (?:pull and unpack|pull|get sandbox|resolve) (?:image|reference) "?\S+"?: )+/, '')
    .replace(/^Back-off pulling image "[^"]+": (?:ErrImagePull: )?/, '');
  return { image, why: bounded(why.trim() === '' ? text : why.trim()) };
}

function bounded(text: string): string {
  return shortened(text, LIMIT);
}
