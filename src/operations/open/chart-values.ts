import { isUtf8 } from 'node:buffer';
import { readFile } from 'node:fs/promises';
import { parseAllDocuments } from 'yaml';
import { type GoDocument, readGoYaml } from '../../config/yaml/go-yaml.ts';
import { documentProblems } from '../../config/yaml/yaml-problems.ts';
import { KeelsonError } from '../../model/errors.ts';
import { isMap } from '../../model/fields.ts';
import { cannotRead } from '../../model/file-error.ts';
import { Secret } from '../../model/secret.ts';
import { resolvePath } from './paths.ts';

export interface ChartValues {
  /** The path as cluster.yaml has it; absent if a chart has no values. */
  file?: string;
  text: Secret;
  documents: readonly GoDocument[];
}

/** Reads a chart's values file. If its content is not a YAML map, rejects with an error that names the file and the line. */
export async function readValues(file: string | undefined, folder: string): Promise<ChartValues | { unread: string }> {
  if (file === undefined) return { text: new Secret(''), documents: [] };
  const bytes = await readFile(resolvePath(file, folder)).catch((error: unknown) => ({
    unread: cannotRead(file, error),
  }));
  if ('unread' in bytes) return bytes;
  const text = bytes.toString().replace(/^\ufeff/, '');
  const invalid = (code: 'config.encoding' | 'kube.chart', offset: number, problem: string): KeelsonError => {
    const where = `${file}:${text.slice(0, offset).split('\n').length}`;
    return new KeelsonError(code, `${where}: ${problem}`, { where });
  };
  if (!isUtf8(bytes)) throw invalid('config.encoding', text.indexOf('\ufffd'), 'is not UTF-8 text');
  const [problem] = parseAllDocuments(text, { version: '1.1', prettyErrors: false, logLevel: 'silent' }).flatMap(
    documentProblems,
  );
  if (problem !== undefined) throw invalid('kube.chart', problem.offset, problem.text);
  const documents = readGoYaml(text);
  if (!documents.every(({ value }) => isMap(value)))
    throw invalid('kube.chart', 0, 'has no values; write lines such as replicas: 2');
  return { file, text: new Secret(text), documents };
}

/**
 * Rewrites helm's message about values that violate the chart's schema, so that each violation names its line in the values file. Returns null for any other
 * message.
 */
export function valuesError(message: string, chart: string, { file, documents: [values] }: ChartValues): string | null {
  if (file === undefined || values === undefined || !message.includes('specifications of the schema')) return null;
  let below: string[] = [];
  const lines = message.split('\n').flatMap((line) => {
    // helm groups the violations under a heading with each chart's name. In the values file, a subchart's values are nested under a key with the subchart's
    // name.
    const heading = /^([\w.-]+):$/.exec(line)?.[1];
    if (heading !== undefined) below = heading === chart ? [] : [heading];
    // Helm 3.18.5 and later print `- at '/a/b': text`. Older versions print `- a.b: text`.
    const [, pointer, dotted, text] = /^\s*- (?:at '([^']*)'|(\S+)): (.+)$/.exec(line) ?? [];
    if (text === undefined || text === 'validation failed') return [];
    const keys = (pointer?.split('/') ?? dotted?.split('.') ?? []).filter((key) => key !== '' && key !== '(root)');
    const unknown = /^additional propert\w+ '?([^' ]+)/i.exec(text)?.slice(1) ?? [];
    const path = [...below, ...keys, ...unknown];
    return [`${file}:${values.lineOf(path)}: ${path.join('.') || 'the values'}: ${text}`];
  });
  return lines.length === 0 ? null : lines.join('\n');
}
