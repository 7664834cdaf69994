import { type ErrorCode, errorCodes } from '../../model/codes.ts';
import { KeelsonError } from '../../model/errors.ts';
import { explanations } from '../../model/explanations.ts';
import { nearest } from '../../model/nearest.ts';
import { document } from '../../operations/reports/document.ts';
import type { Handler } from '../define.ts';
import type { Session } from '../session.ts';
import { padEnd, width, wrap } from '../views/human/text.ts';

const codes = Object.keys(errorCodes) as ErrorCode[];

export const explain: Handler = async (session, [given]) => {
  const asked = typeof given === 'string' ? bare(given) : '';
  const code = codes.find((known) => known === asked);
  if (code !== undefined) await explainOne(session, code);
  else if (codes.some((known) => known.startsWith(asked))) await listCodes(session, asked);
  else await explainFields(session, String(given).trim());
  return 0;
};

/** Returns the error code from text that was copied from keelson's output: `error[safety.quorum]:` or `[safety.quorum]`. A list index is no code. */
function bare(given: string): string {
  return /\[([a-z][^\]]*)\]/.exec(given)?.[1] ?? given.trim().toLowerCase();
}

async function explainOne(session: Session, code: ErrorCode): Promise<void> {
  const { when, action, exit } = errorCodes[code];
  const more = explanations[code] ?? [];
  const { out, columns } = session;
  await session.print(document('Explanation', { code, exit, when, action, more }), () => [
    out.bold(code),
    ...wrap(when, columns),
    '',
    ...wrap(`next: ${action}`, columns),
    ...more.flatMap((paragraph) => [
      '',
      ...(paragraph.startsWith('    ') ? paragraph.split('\n') : wrap(paragraph, columns)),
    ]),
    '',
    out.dim(exit === 0 ? 'a remark: it does not make a command fail' : `exit code ${exit}`),
  ]);
}

async function explainFields(session: Session, asked: string): Promise<void> {
  const { explainField, fieldPaths } = await import('../../operations/explain-field.ts');
  const found = explainField(asked);
  if (found.length === 0) {
    // Suggests a path with this ending, or else with as many parts. Otherwise `spec.etcd` would match any misspelt field below it, as `nearest` accepts a prefix.
    const depth = (path: string): number => path.split('.').length;
    const field = fieldPaths().find((path) => path.endsWith(`.${asked}`));
    const exact = [...(field === undefined ? [] : [field]), ...codesWith(bare(asked))];
    const near =
      exact.length > 0
        ? alternatives(exact)
        : nearest(
            asked,
            [...codes, ...fieldPaths()].filter((path) => depth(path) === depth(asked)),
          );
    throw new KeelsonError('usage', `${JSON.stringify(asked)} is neither an error code nor a field`, {
      action:
        near === undefined
          ? 'List all codes with keelson explain, and the fields with keelson explain spec.'
          : `Did you mean ${near}?`,
    });
  }
  const { out, columns } = session;
  await session.print(document('FieldExplanation', { fields: found }), () =>
    found.flatMap((field, n) => [
      ...(n === 0 ? [] : ['']),
      `${out.bold(field.path)} ${out.dim(`in ${field.file}`)}`,
      ...wrap(field.description, columns),
      ...wrap(`type: ${field.type}${field.required ? ', required' : ''}`, columns, '  '),
      ...(field.default === null ? [] : wrap(`default: ${field.default}`, columns, '  ')),
      ...(field.example === null ? [] : wrap(`example: ${field.example}`, columns, '  ')),
      ...(field.fields.length === 0
        ? []
        : [
            '',
            ...rows(
              session,
              field.fields.map((f) => [f.name, f.description]),
            ),
          ]),
    ]),
  );
}

/** Returns the codes that contain these whole words. Those whose part after the dot is exactly these words come first. */
function codesWith(words: string): ErrorCode[] {
  const parted = (text: string): string => `-${text.replaceAll('.', '-')}-`;
  const found = codes.filter((code) => parted(code).includes(parted(words)));
  return [...new Set([...found.filter((code) => code.endsWith(`.${words}`)), ...found])];
}

const MOST_SUGGESTIONS = 5;

function alternatives(names: readonly string[]): string {
  const more = names.length - MOST_SUGGESTIONS;
  return [...names.slice(0, MOST_SUGGESTIONS), ...(more > 0 ? [`${more} more in keelson explain`] : [])].join(' or ');
}

/** Formats names and their descriptions as two columns. A long description wraps within the second column. */
function rows({ out, columns }: Session, all: readonly (readonly [name: string, text: string])[]): string[] {
  const first = Math.max(...all.map(([name]) => width(name))) + 2;
  return all.flatMap(([name, text]) => {
    const [line = '', ...rest] = wrap(text, columns - first);
    return [`${out.bold(padEnd(name, first))}${line}`, ...rest.map((more) => ' '.repeat(first) + more)];
  });
}

async function listCodes(session: Session, start: string): Promise<void> {
  const found = codes.filter((code) => code.startsWith(start)).map((code) => ({ code, when: errorCodes[code].when }));
  await session.print(document('ExplanationList', { codes: found }), () =>
    rows(
      session,
      found.map(({ code, when }) => [code, when]),
    ),
  );
}
