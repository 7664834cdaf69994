import type { ErrorCode } from '../../../model/codes.ts';
import { explanations } from '../../../model/explanations.ts';
import type { Finding } from '../../../model/finding.ts';
import type { HostId } from '../../../model/ids.ts';
import { joinWords } from '../../../model/text.ts';
import { type Advised, type Folded, fold } from './fold.ts';
import { around } from './plan-summary.ts';
import type { Style } from './style.ts';
import { escapeControls, joinAllWords, wrap } from './text.ts';

const MARK = { error: '✖', warning: '!', info: '·' } as const;

/** Returns the command that explains a code in more detail; undefined when there is no explanation. */
export function moreOf(code: ErrorCode): string | undefined {
  return explanations[code] === undefined ? undefined : `more: keelson explain ${code}`;
}

/** Formats a finding: first the machine and the problem, then the next action, then the error code. */
export function findingLines(folded: Folded, style: Style, columns: number): string[] {
  return advisedLines([folded], style, columns);
}

/** Formats findings that share their advice: first each problem, then the next action, then the error codes. */
export function advisedLines(group: Advised, style: Style, columns: number, whom = ''): string[] {
  return [
    ...group.flatMap((one) => problemLines(one, style, columns)),
    ...wrap(`next${whom}: ${escapeControls(group[0].finding.action)}`, columns - 2, '    ').map(style.dim),
    ...codesOf(group).map((text) => style.dim(`    ${text}`)),
  ];
}

export function codesOf(group: Advised): string[] {
  return [...new Set(group.map(({ finding: { code } }) => moreOf(code) ?? `[${code}]`))];
}

/** Names the other machines of a group, if the advice names only the first one. The result is empty otherwise. */
export function likewise(group: Advised): string {
  const [{ finding: first }] = group;
  const isNamed = (host: HostId): boolean => around(first.action, host).length > 1;
  if (first.host === undefined || !isNamed(first.host)) return '';
  const hosts = new Set(group.flatMap(({ finding, others }) => [finding.host ?? [], others].flat()));
  const unnamed = [...hosts].filter((host) => !isNamed(host));
  return unnamed.length === 0 ? '' : `, likewise for ${joinWords(unnamed)}`;
}

export function detailLines({ details = [] }: Finding, columns: number): string[] {
  return details.flatMap((line) => wrap(line, columns - 2, '    | '));
}

export function problemLines({ finding, others }: Folded, style: Style, columns: number): string[] {
  const { severity, host, message } = finding;
  const paint = severity === 'error' ? style.red : severity === 'warning' ? style.yellow : style.dim;
  const where = host === undefined || message.includes(host) ? '' : `${host}: `;
  const [first = '', ...rest] = wrap(`${where}${escapeControls(message)}`, columns - 4);
  return [
    `  ${paint(MARK[severity])} ${first}`,
    ...rest.map((line) => `    ${line}`),
    ...detailLines(finding, columns),
    ...(others.length === 0 ? [] : wrap(`the same on ${joinAllWords(others)}`, columns - 2, '    ')),
  ];
}

export function findingsBlock(title: string, findings: readonly Finding[], style: Style, columns: number): string[] {
  if (findings.length === 0) return [];
  return [style.bold(title), ...fold(findings).flatMap((f) => findingLines(f, style, columns)), ''];
}
