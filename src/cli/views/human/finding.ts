import type { ErrorCode } from '../../../model/codes.ts';
import { explanations } from '../../../model/explanations.ts';
import type { Finding } from '../../../model/finding.ts';
import { type Folded, fold } from './fold.ts';
import type { Style } from './style.ts';
import { escapeControls, joinAllWords, wrap } from './text.ts';

const MARK = { error: '✖', warning: '!', info: '·' } as const;

/** Returns the command that explains a code in more detail; undefined when there is no explanation. */
export function moreOf(code: ErrorCode): string | undefined {
  return explanations[code] === undefined ? undefined : `more: keelson explain ${code}`;
}

/** Formats a finding: first the machine and the problem, then the next action, then the error code. */
export function findingLines({ finding, others }: Folded, style: Style, columns: number): string[] {
  const { severity, code, host, message, action, details = [] } = finding;
  const paint = severity === 'error' ? style.red : severity === 'warning' ? style.yellow : style.dim;
  const where = host === undefined || message.includes(host) ? '' : `${host}: `;
  const [first = '', ...rest] = wrap(`${where}${escapeControls(message)}`, columns - 4);
  return [
    `  ${paint(MARK[severity])} ${first}`,
    ...rest.map((line) => `    ${line}`),
    ...details.flatMap((line) => wrap(line, columns - 2, '    | ')),
    ...(others.length === 0 ? [] : wrap(`the same on ${joinAllWords(others)}`, columns - 2, '    ')),
    ...wrap(`next: ${escapeControls(action)}`, columns - 2, '    ').map((line) => style.dim(line)),
    style.dim(`    ${moreOf(code) ?? `[${code}]`}`),
  ];
}

export function findingsBlock(title: string, findings: readonly Finding[], style: Style, columns: number): string[] {
  if (findings.length === 0) return [];
  return [style.bold(title), ...fold(findings).flatMap((f) => findingLines(f, style, columns)), ''];
}
