import { clusterJsonSchema, etcdClusterJsonSchema, type JsonSchema } from '../config/json-schema.ts';
import { flow } from '../config/yaml/flow.ts';

export interface FieldReport {
  /** The file that has this field: `cluster.yaml`, or `etcd.yaml` for an etcd on Kubernetes. */
  file: string;
  path: string;
  type: string;
  required: boolean;
  /** The default value in YAML; null when there is none. */
  default: string | null;
  example: string | null;
  description: string;
  /** The fields inside this field, or inside each entry of a list. */
  fields: readonly { name: string; type: string; description: string }[];
}

const files = [
  ['cluster.yaml', clusterJsonSchema],
  ['etcd.yaml', etcdClusterJsonSchema],
] as const;

/**
 * Describes a configuration field, once for each kind of file that has it. The prefix `spec.` is optional. List indexes are ignored: `hosts[0].name` means
 * `hosts.name`.
 */
export function explainField(asked: string): readonly FieldReport[] {
  const parts = asked.split('.').map((part) => part.replace(/\[\d*\]$/, ''));
  return files.flatMap(([file, schema]) => {
    const found = fieldAt(schema(), parts) ?? fieldAt(schema(), ['spec', ...parts]);
    return found === null ? [] : [{ file, ...found }];
  });
}

/** Returns the paths of all fields. */
export function fieldPaths(): readonly string[] {
  const below = (schema: JsonSchema, at: string): string[] =>
    Object.entries(inside(schema)).flatMap(([name, field]) => [`${at}${name}`, ...below(field, `${at}${name}.`)]);
  return [...new Set(files.flatMap(([, schema]) => below(schema(), '')))];
}

function fieldAt(root: JsonSchema, parts: readonly string[]): Omit<FieldReport, 'file'> | null {
  let schema = root;
  let required = false;
  const path: string[] = [];
  for (const part of parts) {
    const fields = inside(schema);
    // A mapping such as `kubelet` takes any key, so its own description is the answer.
    if (schema.type === 'object' && Object.keys(fields).length === 0) break;
    const name = Object.keys(fields).find((key) => key.toLowerCase() === part.toLowerCase());
    const next = name === undefined ? undefined : fields[name];
    if (name === undefined || next === undefined) return null;
    required = (schema.items ?? schema).required?.includes(name) === true;
    path.push(name);
    schema = next;
  }
  const { description = '', examples: [example] = [], default: preset } = schema;
  const isPlain = preset !== undefined && (typeof preset !== 'object' || Object.keys(preset ?? {}).length > 0);
  return {
    path: path.join('.'),
    type: typeOf(schema),
    required,
    default: isPlain ? flow(preset) : null,
    example: example === undefined ? null : flow(example),
    description,
    fields: Object.entries(inside(schema)).map(([name, field]) => ({
      name,
      type: typeOf(field),
      description: field.description ?? '',
    })),
  };
}

/** Returns the fields of a mapping, or of each entry of a list. */
function inside(schema: JsonSchema): Readonly<Record<string, JsonSchema>> {
  return schema.properties ?? schema.items?.properties ?? {};
}

/** Returns a field's type as text for people. `mark` formats literal values. */
export function typeOf(field: JsonSchema, mark: (text: string) => string = (text) => text): string {
  if (field.const !== undefined) return mark(flow(field.const));
  if (field.enum !== undefined) return field.enum.map((value) => mark(flow(value))).join(', ');
  if (field.anyOf !== undefined) return field.anyOf.map((one) => typeOf(one, mark)).join(' or ');
  if (field.type === 'array')
    return field.items?.properties === undefined ? `list of ${typeOf(field.items ?? {}, mark)}` : 'list of mappings';
  return names[field.type ?? ''] ?? 'any';
}

const names: Readonly<Record<string, string>> = {
  string: 'text',
  integer: 'whole number',
  boolean: 'boolean',
  object: 'mapping',
};
