import type { ErrorJson } from '../../../model/errors.ts';
import { findingLines, moreOf } from './finding.ts';
import { fold } from './fold.ts';
import type { Style } from './style.ts';
import { escapeControls, harmlessReport, pluralize, wrap } from './text.ts';

export interface ErrorViewOptions {
  style: Style;
  columns: number;
  verbose: boolean;
}

/** Formats an error: its code, its message, its location and the next action. With -v, the full output of the failed program is included. */
export function errorLines(error: ErrorJson, { style, columns, verbose }: ErrorViewOptions): string[] {
  const { code, action, where, host, step, output, findings = [] } = harmlessReport(error);
  const head = style.red(style.bold(`error[${code}]`));
  // If there are several findings, they are shown one by one, because the error's own message describes only the first.
  const several = findings.length > 1 && !code.startsWith('config.');
  const folded = fold(findings);
  if (several)
    return [
      `${head}: refused for ${pluralize(folded.length, 'reason')}`,
      ...folded.flatMap((f) => findingLines(f, style, columns)),
    ];

  const [first = '', ...rest] = escapeControls(error.message).split('\n');
  rest.push(...(findings[0]?.details ?? []));
  // Further lines may quote foreign text, so they are marked, and none can pass for the next action.
  // Configuration errors are not wrapped, so that paths and positions can be copied in one piece.
  const lines = code.startsWith('config.')
    ? [`${head}: ${first}`, ...rest.map((line) => line.trimStart())]
    : [...wrap(`${head}: ${first}`, columns), ...rest.flatMap((line) => wrap(line, columns, '  | '))];
  // The message of a configuration error already gives the position of each problem, in a format that editors support. So no `at` line is added for it.
  if (where !== undefined && !(code.startsWith('config.') && findings.length > 0)) lines.push(`  at ${where}`);
  const place = [host === undefined ? '' : `on ${host}`, step === undefined ? '' : `in “${step}”`].filter(
    (t) => t !== '',
  );
  if (place.length > 0) lines.push(`  ${place.join(', ')}`);
  lines.push(...wrap(`next: ${action}`, columns - 2, '  '));
  const more = moreOf(code);
  if (more !== undefined) lines.push(`  ${more}`);
  if (output !== undefined && output.trim() !== '') {
    // A bug may not occur again in a second run with -v.
    if (verbose || code === 'internal')
      lines.push(
        '  output:',
        ...output
          .trimEnd()
          .split('\n')
          .map((line) => style.dim(`    ${line}`)),
      );
    else lines.push(style.dim('  -v shows the output.'));
  }
  return lines;
}
