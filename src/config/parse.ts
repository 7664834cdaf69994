import { LineCounter } from 'yaml';
import type * as z from 'zod';
import { isMap } from '../model/fields.ts';
import { nearest } from '../model/nearest.ts';
import { type ConfigDraft, draftOf } from './draft.ts';
import { type EtcdClusterDraft, etcdClusterRules } from './etcd-cluster/rules.ts';
import { type EtcdClusterConfig, EtcdClusterFile } from './etcd-cluster/schema.ts';
import { HOSTS, type HostsFile, HostsReference, referenceIn, withHosts } from './hosts-file.ts';
import { clusterJsonSchema, etcdClusterJsonSchema, hostsReferenceJsonSchema, type JsonSchema } from './json-schema.ts';
import { machinesOf, type NamedMachine, withAddresses } from './machine-names.ts';
import { rules } from './rules/index.ts';
import { newClusterMistakes } from './rules/new-cluster.ts';
import { supportedVersion } from './rules/supported-version.ts';
import { ClusterConfig } from './schema.ts';
import { type ConfigDocument, readDocument } from './yaml/document.ts';
import { aboutKeys, type FieldProblem, fieldProblems } from './yaml/issues.ts';
import { formatPath, type Path, quote } from './yaml/path.ts';
import { type ConfigSource, keyOffsetOf, offsetOf, type Place, type Position } from './yaml/place.ts';
import type { ConfigProblem } from './yaml/problem.ts';
import { unsay } from './yaml/problem-text.ts';
import { checkText, withLines } from './yaml/text.ts';

export type Parsed<C> =
  { ok: true; config: C; source: ConfigSource } | { ok: false; problems: readonly ConfigProblem[] };
export type ParsedConfig = Parsed<ClusterConfig>;

/** Describes how one kind of file is parsed. `D` is the type of the draft for the cross-field rules. */
interface Kind<C, D extends object> {
  schema: z.ZodType<C>;
  jsonSchema: () => JsonSchema;
  rules: readonly ((draft: D) => readonly FieldProblem[])[];
  /** Finds problems after which no other field is checked, because the results would mislead: a misspelt `kind`, for example. */
  early?: (value: unknown) => readonly FieldProblem[];
}

const cluster: Kind<ClusterConfig, ConfigDraft> = {
  schema: ClusterConfig,
  jsonSchema: clusterJsonSchema,
  rules,
  early: (value) => [...nearlyEtcdCluster(value), ...referenceProblems(value)],
};
const etcdCluster: Kind<EtcdClusterConfig, EtcdClusterDraft> = {
  schema: EtcdClusterFile,
  jsonSchema: etcdClusterJsonSchema,
  rules: etcdClusterRules,
};

function nearlyEtcdCluster(value: unknown): FieldProblem[] {
  const kind = isMap(value) ? value.kind : undefined;
  if (typeof kind !== 'string' || kind === 'EtcdCluster') return [];
  if (!/etcd/i.test(kind) && nearest(kind, ['Cluster', 'EtcdCluster']) !== 'EtcdCluster') return [];
  const message = `${quote(kind)} is not possible here`;
  return [{ code: 'config.invalid-value', path: ['kind'], message, action: 'did you mean EtcdCluster?' }];
}

const MAX_PROBLEMS = 100;

interface Found extends FieldProblem {
  offset: number;
}

/**
 * Parses the text of cluster.yaml into a configuration, or into a list of all its problems, in the order of the file. `file` is the file's name for messages.
 * No other file is read. `addresses` contains the addresses of machines that are listed by DNS name. With `anyVersion`, every version of Kubernetes is accepted.
 * `hosts` is the file that `spec.hosts` names; see {@link hostsFileIn}.
 */
export function parseConfig(
  text: string,
  file: string,
  addresses: ReadonlyMap<string, string> = new Map(),
  anyVersion = false,
  hosts?: HostsFile,
): ParsedConfig {
  const kind = anyVersion ? cluster : { ...cluster, rules: [supportedVersion, ...rules] };
  return parse(kind, read(text, file, hosts), addresses);
}

/** Like {@link parseConfig}, for a cluster that does not exist yet. It also refuses the values that only a running cluster may keep. */
export function parseNewConfig(text: string, file: string, addresses?: ReadonlyMap<string, string>): ParsedConfig {
  const parsed = parseConfig(text, file, addresses);
  const mistakes = parsed.ok ? newClusterMistakes(parsed.config) : [];
  return mistakes.length === 0 ? parsed : { ok: false, problems: placedProblems(mistakes, text, file) };
}

/** Returns the path of the file that `spec.hosts` names, and the line that names it; null if the hosts are inline, or the reference is invalid. */
export function hostsFileIn(text: string): { path: string; line: number } | null {
  // This quick test avoids an extra parse of the YAML: most configurations have no `file:` key.
  if (!/\bfile["']?\s*:/.test(text)) return null;
  const { document, position } = read(text, '');
  const path = HostsReference.safeParse(referenceIn(document.value)).data?.file;
  return path === undefined ? null : { path, line: position(offsetOf(document.place, [...HOSTS, 'file'])).line };
}

/** Returns the machines in the order of the file, and the cluster's name, even if other parts of the file are invalid. */
export function machinesIn(text: string, hosts?: HostsFile): { cluster: string; machines: readonly NamedMachine[] } {
  return machinesOf(read(text, '', hosts).document.value);
}

/** Parses the text of a file of the kind EtcdCluster into a configuration, or into a list of all its problems. */
export function parseEtcdCluster(text: string, file: string): Parsed<EtcdClusterConfig> {
  return parse(etcdCluster, read(text, file));
}

/** Gives each problem its position in a text that was parsed before, and returns them in the order of the file. */
export function placedProblems(
  problems: readonly FieldProblem[],
  text: string,
  file: string,
  hosts?: HostsFile,
): readonly ConfigProblem[] {
  const { document, position } = read(text, file, hosts);
  const found = problems.map((problem) => ({ ...problem, offset: placeOf(document.place, problem) }));
  return failed(found, position).problems;
}

/** Whether the file's kind is EtcdCluster. A file that cannot be read, or has no kind, is treated as a Cluster. */
export function isEtcdCluster(text: string): boolean {
  if (checkText(text).length > 0) return false;
  const { value } = readDocument(withLines(text));
  return typeof value === 'object' && value !== null && 'kind' in value && value.kind === 'EtcdCluster';
}

interface Read {
  file: string;
  document: ConfigDocument;
  position: (offset: number) => Position & { file: string };
}

/**
 * Reads a file's values, including the machines of the hosts file `hosts`. Offsets into the hosts file are counted as if it were appended to the main file.
 */
function read(given: string, file: string, hosts?: HostsFile): Read {
  const text = withLines(given);
  const problems = checkText(text).map((found) => ({ ...found, path: [] }));
  const document = problems.length > 0 ? { value: undefined, place: { value: 0 }, problems } : readDocument(text);
  const own = positionsIn(text, file);
  if (hosts === undefined) return { file, document, position: own };
  const [base, theirs] = [text.length + 1, positionsIn(withLines(hosts.text), hosts.file)];
  const position = (offset: number) => (offset < base ? own(offset) : theirs(offset - base));
  return { file, document: withHosts(document, hosts.text, base), position };
}

/** Returns the mistakes in how `spec.hosts` refers to a hosts file, such as `hosts: hosts.yaml` instead of `hosts: { file: hosts.yaml }`. */
function referenceProblems(value: unknown): FieldProblem[] {
  const hosts = isMap(value) && isMap(value.spec) ? value.spec.hosts : undefined;
  if (typeof hosts === 'string' && /\.(?:json|ya?ml)$/.test(hosts)) {
    const [message, action] = [`${quote(hosts)} is text, not a list`, `write hosts: { file: ${quote(hosts)} }`];
    return [{ code: 'config.wrong-type', path: HOSTS, message, action }];
  }
  const reference = referenceIn(value);
  return (reference === null ? [] : (HostsReference.safeParse(reference).error?.issues ?? []))
    .flatMap((issue) => fieldProblems(issue, reference, hostsReferenceJsonSchema()))
    .map(({ meant: _meant, ...problem }) => ({ ...problem, path: [...HOSTS, ...problem.path] }));
}

function parse<C, D extends object>(
  kind: Kind<C, D>,
  { file, document, position }: Read,
  addresses: ReadonlyMap<string, string> = new Map(),
): Parsed<C> {
  const found = document.problems.map(fromSaid);
  if (document.value === undefined) return failed(found, position);
  const early = kind.early?.(document.value) ?? [];
  if (early.length > 0)
    return failed(
      early.map((one) => ({ ...one, offset: placeOf(document.place, one) })),
      position,
    );
  // For one document, zod's generated code takes longer to compile than it saves.
  const parsed = kind.schema.safeParse(withAddresses(document.value, addresses), { jitless: true });
  const first = new FirstOfEachPath(found);
  for (const issue of parsed.error?.issues ?? []) {
    for (const problem of fieldProblems(issue, document.value, kind.jsonSchema()))
      first.add(problem, placeOf(document.place, problem));
    // The cross-field rules are skipped when there are more than MAX_PROBLEMS problems, because too few valid fields remain.
    if (first.found.length > MAX_PROBLEMS) return failed(first.found, position);
  }
  const draft = draftOf<D>(document.value, first.wrongValues());
  for (const problem of kind.rules.flatMap((rule) => rule(draft))) first.add(problem, placeOf(document.place, problem));
  if (!parsed.success || first.found.length > 0) return failed(first.found, position);
  const at = (path: Path): Position => {
    const { line, column } = position(offsetOf(document.place, path));
    return { line, column };
  };
  return { ok: true, config: parsed.data, source: { file, at } };
}

/** Keeps only the first problem of each value, because a second one is often a consequence of the first. */
class FirstOfEachPath {
  readonly found: Found[];
  readonly #paths: Set<string>;
  readonly #wrong: FieldProblem[];

  constructor(found: readonly Found[]) {
    this.found = [...found];
    this.#wrong = found.filter(({ code }) => code !== 'config.duplicate-key');
    this.#paths = new Set(found.map(({ path }) => JSON.stringify(path)));
  }

  add(problem: FieldProblem, offset: number): void {
    this.#wrong.push(problem);
    const path = JSON.stringify(problem.path);
    if (this.#paths.has(path)) return;
    this.#paths.add(path);
    this.found.push({ ...problem, offset });
  }

  /**
   * Returns the paths of the values that the cross-field rules must not use. A duplicate key in the YAML does not by itself make a value unusable, because the
   * value that takes effect may be correct.
   */
  wrongValues(): Path[] {
    return this.#wrong.flatMap(({ path, meant }) => (meant === undefined ? [path] : [path, meant]));
  }
}

function fromSaid(found: { code: Found['code']; path: Path; offset: number; said: string }): Found {
  const { message, action } = unsay(found.said) ?? { message: found.said, action: 'correct it' };
  return { code: found.code, path: found.path, offset: found.offset, message, action };
}

function placeOf(root: Place, problem: FieldProblem): number {
  return aboutKeys.has(problem.code) ? keyOffsetOf(root, problem.path) : offsetOf(root, problem.path);
}

function failed(found: readonly Found[], position: Read['position']): Parsed<never> & { ok: false } {
  const problems = found
    .toSorted((a, b) => a.offset - b.offset)
    .map(({ code, path, offset, message, action }): ConfigProblem => {
      return { code, ...position(offset), path: formatPath(path), message, action };
    });
  return {
    ok: false,
    problems: problems.length > MAX_PROBLEMS ? [...problems.slice(0, MAX_PROBLEMS), more(problems)] : problems,
  };
}

function more(problems: readonly ConfigProblem[]): ConfigProblem {
  const next = problems[MAX_PROBLEMS] ?? { file: '', line: 1, column: 1 };
  const { file, line, column } = next;
  const [message, action] = ['has more problems from here on', 'correct those above first'];
  return { code: 'config.invalid', file, line, column, path: 'document', message, action };
}

function positionsIn(text: string, file: string): Read['position'] {
  const lines = new LineCounter();
  lines.addNewLine(0);
  for (let at = text.indexOf('\n'); at >= 0; at = text.indexOf('\n', at + 1)) lines.addNewLine(at + 1);
  return (offset) => {
    const { line, col } = lines.linePos(offset);
    return { file, line, column: col };
  };
}
