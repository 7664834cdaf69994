import { KeelsonError } from '../../model/errors.ts';
import { isMap, parseJson } from '../../model/fields.ts';
import { joinWords, plainText, shortened } from '../../model/text.ts';
import { textAt } from '../../render/fields.ts';
import { mapAt, type Stored } from './stored.ts';

export type Get = (path: string) => Promise<{ status: number; body: string }>;

export interface NamespaceContent {
  /** The Namespace, and all objects in it. */
  objects: readonly Stored[];
  /** The PersistentVolumes that its claims name. */
  volumes: readonly Stored[];
  /** The API groups that other servers provide. Their objects are not in the backup. */
  aggregated: readonly string[];
  /** The resources that the copy could not read, each with the reason. */
  unread: readonly string[];
}

interface Resource {
  apiVersion: string;
  name: string;
  kind: string;
}

class Refused extends KeelsonError {}

export async function readNamespace(get: Get, namespace: string): Promise<NamespaceContent> {
  const namespaces = await listAll(get, { apiVersion: 'v1', name: 'namespaces', kind: 'Namespace' });
  let objects = namespaces.filter(({ metadata }) => metadata.name === namespace);
  if (objects.length === 0) {
    const names = namespaces.map(({ metadata }) => metadata.name);
    throw new KeelsonError('usage', `the backup has no namespace ${namespace}`, {
      action: `Take a backup from before its deletion (keelson backup list), or name one of ${joinWords(names, 20)}.`,
    });
  }
  const { resources, aggregated } = await discover(get);
  const unread: string[] = [];
  for (const resource of resources) {
    try {
      objects = objects.concat(await listAll(get, resource, namespace));
    } catch (error) {
      if (!(error instanceof Refused)) throw error;
      unread.push(`${resource.name} (${resource.apiVersion}): ${error.message}`);
    }
  }
  const named = new Set(objects.map((one) => mapAt(one, 'spec').volumeName));
  const all = await listAll(get, { apiVersion: 'v1', name: 'persistentvolumes', kind: 'PersistentVolume' });
  return { objects, volumes: all.filter(({ metadata }) => named.has(metadata.name)), aggregated, unread };
}

/** Returns each namespaced resource once. A custom resource is read in the version in which it is stored, because that needs no conversion webhook. */
async function discover(get: Get): Promise<{ resources: readonly Resource[]; aggregated: readonly string[] }> {
  const services = await listAll(get, { apiVersion: 'apiregistration.k8s.io/v1', name: 'apiservices', kind: '' });
  const remote = services.map((one) => mapAt(one, 'spec')).filter(({ service }) => isMap(service));
  const skipped = new Set(remote.map(({ group, version }) => [group, version].join('/')));
  const found = new Map<string, Resource>();
  const definitions = { apiVersion: 'apiextensions.k8s.io/v1', name: 'customresourcedefinitions', kind: '' };
  for (const definition of await listAll(get, definitions)) {
    const { group, scope, names, versions } = definition.spec as Definition;
    for (const { name } of versions) skipped.add(`${group}/${name}`);
    const version = versions.find(({ served, storage }) => served && storage) ?? versions.find(({ served }) => served);
    if (scope !== 'Namespaced' || version === undefined) continue;
    found.set(definition.metadata.name, {
      apiVersion: `${group}/${version.name}`,
      name: names.plural,
      kind: names.kind,
    });
  }
  // A group lists its preferred version first.
  const { groups } = await read<{ groups: { name: string; versions: { groupVersion: string }[] }[] }>(get, '/apis');
  for (const group of [{ name: '', versions: [{ groupVersion: 'v1' }] }, ...groups])
    for (const { groupVersion: apiVersion } of group.versions.filter((one) => !skipped.has(one.groupVersion))) {
      const { resources } = await read<{ resources: Discovered[] }>(get, rootOf(apiVersion));
      for (const { name, kind, namespaced, verbs } of resources)
        if (namespaced && verbs.includes('list') && name !== 'events' && !found.has(`${name}.${group.name}`))
          found.set(`${name}.${group.name}`, { apiVersion, name, kind });
    }
  return { resources: [...found.values()], aggregated: [...new Set(remote.map(({ group }) => String(group)))] };
}

interface Definition {
  group: string;
  scope: string;
  names: { plural: string; kind: string };
  versions: { name: string; served: boolean; storage: boolean }[];
}

interface Discovered extends Omit<Resource, 'apiVersion'> {
  namespaced: boolean;
  verbs: string[];
}

function rootOf(apiVersion: string): string {
  return apiVersion === 'v1' ? '/api/v1' : `/apis/${apiVersion}`;
}

/** Pages are small, because one object may have a megabyte, and the copy has little memory. */
async function listAll(get: Get, { apiVersion, name, kind }: Resource, namespace?: string): Promise<Stored[]> {
  const path = `${rootOf(apiVersion)}${namespace === undefined ? '' : `/namespaces/${namespace}`}/${name}?limit=50`;
  const objects: Stored[] = [];
  let next = '';
  do {
    type Page = { items: Pick<Stored, 'metadata'>[]; metadata: { continue?: string } };
    const page = await read<Page>(get, `${path}&continue=${encodeURIComponent(next)}`);
    objects.push(...page.items.map((item) => ({ apiVersion, kind, ...item })));
    next = page.metadata.continue ?? '';
  } while (next !== '');
  return objects;
}

async function read<T>(get: Get, path: string): Promise<T> {
  const { status, body } = await get(path);
  if (status === 200) return JSON.parse(body, exactly) as T;
  const why = shortened(plainText(textAt(parseJson(body), ['message']) ?? body), 300);
  throw new Refused('backup.unserved', `the copy of the backup answers ${status}: ${why}`);
}

/** Keeps the digits of an int64 that a number would round. */
function exactly(_key: string, value: unknown, { source = '' }: { source?: string } = {}): unknown {
  return typeof value === 'number' && !Number.isSafeInteger(value) && /^-?\d+$/.test(source) ? BigInt(source) : value;
}
