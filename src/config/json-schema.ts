import * as z from 'zod';
import { EtcdClusterFile } from './etcd-cluster/schema.ts';
import { HostsReference } from './hosts-file.ts';
import { ClusterFile } from './schema.ts';
import type { Path } from './yaml/path.ts';

/** The fields of a JSON Schema that the generated files and the messages use. */
export interface JsonSchema {
  type?: string;
  description?: string;
  default?: unknown;
  examples?: readonly unknown[];
  pattern?: string;
  const?: unknown;
  enum?: readonly unknown[];
  anyOf?: readonly JsonSchema[];
  properties?: Readonly<Record<string, JsonSchema>>;
  required?: readonly string[];
  additionalProperties?: boolean | JsonSchema;
  items?: JsonSchema;
}

/** Returns a function that generates the JSON Schema (draft 7) of a configuration file, for editors. The function caches its result. */
function jsonSchemaOf(file: z.ZodType): () => JsonSchema {
  let made: JsonSchema | undefined;
  return () => {
    made ??= z.toJSONSchema(file, { target: 'draft-7', io: 'input', override: complete }) as JsonSchema;
    return made;
  };
}

export const clusterJsonSchema = jsonSchemaOf(ClusterFile);
export const hostsReferenceJsonSchema = jsonSchemaOf(HostsReference);
export const etcdClusterJsonSchema = jsonSchemaOf(EtcdClusterFile);

/**
 * Adds the examples and the default of a field to its JSON Schema. zod omits them for a field that transforms its input, because they might describe the
 * output. In keelson they always describe the input.
 */
function complete({
  zodSchema,
  jsonSchema,
}: {
  zodSchema: z.core.$ZodTypes;
  jsonSchema: z.core.JSONSchema.BaseSchema;
}): void {
  const examples = z.globalRegistry.get(zodSchema)?.examples;
  if (Array.isArray(examples)) jsonSchema.examples = examples;
  const { def } = zodSchema._zod;
  if (def.type === 'default') jsonSchema.default = def.defaultValue;
  // zod adds the limits of JavaScript's integers, which are not limits of cluster.yaml.
  if (jsonSchema.minimum === Number.MIN_SAFE_INTEGER) delete jsonSchema.minimum;
  if (jsonSchema.maximum === Number.MAX_SAFE_INTEGER) delete jsonSchema.maximum;
  if (zodSchema === ClusterFile.shape.spec.shape.hosts) orFromFile(jsonSchema);
}

/**
 * Extends the JSON Schema, so that `spec.hosts` may be a file reference (`{ file: ./hosts.json }`) as well as a list. The zod schema knows only the list,
 * because the parser replaces the reference with a list before validation. The keyword `items` is kept, and applies only to a list.
 */
function orFromFile(hosts: z.core.JSONSchema.BaseSchema): void {
  const { $schema: _dialect, ...reference } = hostsReferenceJsonSchema() as z.core.JSONSchema.BaseSchema;
  Object.assign(hosts, { type: ['array', 'object'] });
  hosts.anyOf = [{ type: 'array', items: { type: 'object', properties: {} } }, reference];
  hosts.description +=
    ' `{ file: ./hosts.json }` reads them from a YAML or JSON file, as a list or as a map by name; `output` beside `file` names the output of Terraform that has them.';
}

/** Returns the part of the schema for a path; undefined when the path does not exist. */
export function schemaAt(root: JsonSchema, path: Path): JsonSchema | undefined {
  return path.reduce<JsonSchema | undefined>(
    (schema, part) =>
      typeof part === 'number' ? itemsOf(schema) : (own(schema?.properties, part) ?? entriesOf(schema)),
    root,
  );
}

/** For a map with user-chosen keys, such as `spec.groups`, returns the schema of its values. Returns undefined unless the values have named fields. */
function entriesOf({ additionalProperties: entry }: JsonSchema = {}): JsonSchema | undefined {
  return typeof entry === 'object' && entry.properties !== undefined ? entry : undefined;
}

/** Returns the schema of a list's items. If an item may be text or a mapping, the result has the fields of all mappings. */
function itemsOf(list: JsonSchema | undefined): JsonSchema | undefined {
  const fields = list?.items?.anyOf?.flatMap(({ properties = {} }) => Object.entries(properties)) ?? [];
  return fields.length === 0 ? list?.items : { ...list?.items, properties: Object.fromEntries(fields) };
}

function own(properties: Readonly<Record<string, JsonSchema>> | undefined, key: string): JsonSchema | undefined {
  return properties !== undefined && Object.hasOwn(properties, key) ? properties[key] : undefined;
}

/** Returns the paths of all sections that have a field with this name, such as `spec.ssh` and `spec.hosts[]`. */
export function parentsOf(root: JsonSchema, key: string): string[] {
  const found: string[] = [];
  const visit = (schema: JsonSchema, path: string): void => {
    for (const [name, field] of Object.entries(schema.properties ?? {})) {
      if (name === key && path !== '') found.push(path);
      visit(field, path === '' ? name : `${path}.${name}`);
    }
    if (schema.items !== undefined) visit(schema.items, `${path}[]`);
  };
  visit(root, '');
  return found;
}
