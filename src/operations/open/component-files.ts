import { readFile, stat } from 'node:fs/promises';
import { LineCounter, parseAllDocuments } from 'yaml';
import { placedEntries } from '../../config/extra-args.ts';
import { auditPolicyProblems } from '../../config/fields/audit-policy.ts';
import { wrongValue } from '../../config/rules/component-arguments.ts';
import { filesNamedIn } from '../../config/rules/component-files.ts';
import type { ClusterConfig } from '../../config/schema.ts';
import { readGoYaml } from '../../config/yaml/go-yaml.ts';
import { componentFile, POLICY_FILE } from '../../desired/component-files.ts';
import type { ComponentFile } from '../../desired/operator-files.ts';
import { KeelsonError } from '../../model/errors.ts';
import { isMap } from '../../model/fields.ts';
import { cannotRead } from '../../model/file-error.ts';
import { resolvePath } from './paths.ts';

const MAX_BYTES = 1024 * 1024;

/** Reads the files of `controlPlane.files` and `audit.policy`. No error quotes a file, because it may hold secrets. */
export async function readComponentFiles(
  { spec }: ClusterConfig,
  folder: string,
  lenient = false,
): Promise<readonly ComponentFile[]> {
  const listed = spec.controlPlane?.files ?? {};
  const authorizing = placedEntries({ spec }, 'apiServer').flatMap(({ name, value }) =>
    name === 'authorization-config' ? filesNamedIn(value ?? '') : [],
  );
  const found: ComponentFile[] = [];
  for (const [name, path] of Object.entries(listed)) {
    const text = await readOne(path, folder, `spec.controlPlane.files.${name}`);
    if (/\.(?:ya?ml|json)$/.test(name)) mustBeYaml(text, path);
    if (!lenient && authorizing.includes(name)) mustAuthorize(text, path);
    found.push(componentFile(name, text, Object.keys(listed)));
  }
  const policy = spec.audit?.policy;
  if (policy === undefined) return found;
  const text = await readOne(policy, folder, 'spec.audit.policy');
  mustBeYaml(text, policy);
  if (!lenient) mustBePolicy(text, policy);
  return [...found, componentFile(POLICY_FILE, text)];
}

async function readOne(path: string, folder: string, field: string): Promise<string> {
  const file = resolvePath(path, folder);
  const action = `Correct ${field} in cluster.yaml: the path is relative to the directory of cluster.yaml.`;
  const unreadable = (cause: unknown): never => {
    throw new KeelsonError('config.unreadable', cannotRead(file, cause), { where: file, action, cause });
  };
  if ((await stat(file).catch(unreadable)).size > MAX_BYTES)
    throw new KeelsonError('config.too-large', `${path} is larger than 1 MiB`, {
      where: file,
      action: `Check that ${field} in cluster.yaml names the right file. If it does, make the file smaller.`,
    });
  const bytes = await readFile(file).catch(unreadable);
  const text = bytes.toString('utf8');
  if (Buffer.from(text).equals(bytes)) return text;
  throw new KeelsonError('config.encoding', `${path} is not UTF-8 text`, { where: file });
}

/** Holds an AuthorizationConfiguration to the rule for the flag that it replaces. An API server accepts a file that locks everybody out, or lets everybody in. */
function mustAuthorize(text: string, path: string): void {
  mustBeYaml(text, path);
  const [file] = readGoYaml(text);
  const listed = isMap(file?.value) ? file.value.authorizers : undefined;
  const types = (Array.isArray(listed) ? listed : []).map((one: unknown) => (isMap(one) ? one.type : ''));
  const wrong = wrongValue('apiServer', 'authorization-mode', types.join());
  if (wrong === undefined) return;
  const where = `${path}:${file?.lineOf(['authorizers']) ?? 1}`;
  throw new KeelsonError('config.unsafe-argument', `${where}: these authorizers ${wrong.message}`, {
    where,
    action: `In the list authorizers, ${wrong.action}.`,
  });
}

function mustBePolicy(text: string, path: string): void {
  const problems = auditPolicyProblems(text).map((problem) => `${path}:${problem.line}: ${problem.text}`);
  if (problems.length === 0) return;
  throw new KeelsonError('config.invalid-value', `the audit policy cannot be used:\n${problems.join('\n')}`, {
    where: path,
    action: 'Correct the lines that the message names.',
  });
}

function mustBeYaml(text: string, path: string): void {
  // A file with one JSON object on each line is accepted without parsing. An ABAC policy has this format, even if it is named .yaml or .json.
  if (text.split('\n').every((line) => /^\s*(?:\{.*\}|#.*)?\s*$/.test(line))) return;
  const lineCounter = new LineCounter();
  const documents = parseAllDocuments(text, { logLevel: 'silent', prettyErrors: false, lineCounter });
  const [error] = documents.flatMap(({ errors }) => errors);
  if (error === undefined) return;
  const where = `${path}:${lineCounter.linePos(Math.min(error.pos[0], text.trimEnd().length)).line || 1}`;
  const what = error.code.toLowerCase().replaceAll('_', ' ');
  throw new KeelsonError('config.syntax', `${where}: is not valid YAML (${what})`, { where });
}
