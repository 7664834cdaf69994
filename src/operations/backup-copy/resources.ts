import { KeelsonError } from '../../model/errors.ts';
import { isMap, parseJson } from '../../model/fields.ts';
import { plainText, shortened } from '../../model/text.ts';
import { textAt } from '../../render/fields.ts';
import { itemsOf, mapAt, type Stored } from './stored.ts';

export type Get = (path: string, accept?: string) => Promise<{ status: number; body: string }>;

export interface Resource {
  apiVersion: string;
  /** The plural, as in paths. */
  name: string;
  kind: string;
}

export interface Served extends Resource {
  /** Empty for the core group. */
  group: string;
  namespaced: boolean;
  /** Set for a custom resource that a webhook converts between its versions. */
  hasWebhook?: true;
}

export interface Discovery {
  resources: readonly Served[];
  /** The API groups that other servers provide. Their objects are not in the backup. */
  aggregated: readonly string[];
  /** The CustomResourceDefinitions of which no version is served. */
  unserved: readonly string[];
}

/** The copy's API server has answered with an error. */
export class Refused extends KeelsonError {}

/** Pages are small, because one object may have a megabyte, and the copy has little memory. */
export const PAGE = 50;
/** Operators have many definitions of that size. */
const PAGE_OF_DEFINITIONS = 10;

/** Returns each stored resource once. A custom resource is read in the version in which it is stored, because that needs no conversion webhook. */
export async function discover(get: Get): Promise<Discovery> {
  const services = await listAll(get, { apiVersion: 'apiregistration.k8s.io/v1', name: 'apiservices', kind: '' });
  const remote = services.map((one) => mapAt(one, 'spec')).filter(({ service }) => isMap(service));
  const skipped = new Set(remote.map(({ group, version }) => [group, version].join('/')));
  const found = new Map<string, Served>();
  const unserved: string[] = [];
  const definitions = { apiVersion: 'apiextensions.k8s.io/v1', name: 'customresourcedefinitions', kind: '' };
  for await (const { metadata, spec, status } of objectsOf(get, definitions, PAGE_OF_DEFINITIONS)) {
    const { group, scope, names, versions, conversion } = spec as Definition;
    for (const { name } of versions) skipped.add(`${group}/${name}`);
    const version = versions.find(({ served, storage }) => served && storage) ?? versions.find(({ served }) => served);
    // A definition whose names conflict with those of another one is never served.
    const isRefused = itemsOf(mapAt(status).conditions).some(
      (one) => one.type === 'Established' && one.status === 'False',
    );
    if (version === undefined || isRefused) unserved.push(metadata.name);
    else
      found.set(metadata.name, {
        apiVersion: `${group}/${version.name}`,
        name: names.plural,
        kind: names.kind,
        group,
        namespaced: scope === 'Namespaced',
        ...(conversion?.strategy === 'Webhook' && { hasWebhook: true }),
      });
  }
  // A group lists its preferred version first.
  const { groups } = await read<{ groups: { name: string; versions: { groupVersion: string }[] }[] }>(get, '/apis');
  for (const { name: group, versions } of [{ name: '', versions: [{ groupVersion: 'v1' }] }, ...groups])
    for (const { groupVersion: apiVersion } of versions.filter((one) => !skipped.has(one.groupVersion))) {
      const { resources } = await read<{ resources: Discovered[] }>(get, rootOf(apiVersion));
      for (const { name, kind, namespaced, verbs } of resources)
        if (verbs.includes('list') && !COPIES.has(`${name}.${group}`) && !found.has(`${name}.${group}`))
          found.set(`${name}.${group}`, { apiVersion, name, kind, group, namespaced });
    }
  return {
    resources: [...found.values()],
    aggregated: [...new Set(remote.map(({ group }) => String(group)))],
    unserved,
  };
}

/** These resources have no objects of their own in etcd. */
const COPIES: ReadonlySet<string> = new Set(['componentstatuses.', 'events.events.k8s.io']);

interface Definition {
  group: string;
  scope: string;
  names: { plural: string; kind: string };
  versions: { name: string; served: boolean; storage: boolean }[];
  conversion?: { strategy: string };
}

interface Discovered extends Omit<Resource, 'apiVersion'> {
  namespaced: boolean;
  verbs: string[];
}

function rootOf(apiVersion: string): string {
  return apiVersion === 'v1' ? '/api/v1' : `/apis/${apiVersion}`;
}

export function pagePath({ apiVersion, name }: Resource, limit: number, next: string, namespace?: string): string {
  const inside = namespace === undefined ? '' : `/namespaces/${namespace}`;
  return `${rootOf(apiVersion)}${inside}/${name}?limit=${limit}&continue=${encodeURIComponent(next)}`;
}

export async function listAll(get: Get, resource: Resource, namespace?: string): Promise<Stored[]> {
  const objects: Stored[] = [];
  for await (const one of objectsOf(get, resource, PAGE, namespace)) objects.push(one);
  return objects;
}

async function* objectsOf(get: Get, resource: Resource, limit: number, namespace?: string): AsyncGenerator<Stored> {
  const { apiVersion, kind } = resource;
  let next = '';
  do {
    type Page = { items: Pick<Stored, 'metadata'>[]; metadata: { continue?: string } };
    const page = await read<Page>(get, pagePath(resource, limit, next, namespace));
    yield* page.items.map((item) => ({ apiVersion, kind, ...item }));
    next = page.metadata.continue ?? '';
  } while (next !== '');
}

async function read<T>(get: Get, path: string): Promise<T> {
  const { status, body } = await get(path);
  if (status === 200) return JSON.parse(body, exactly) as T;
  throw new Refused('backup.unserved', `the copy of the backup answers ${status}: ${reasonIn(body)}`);
}

/** Returns the message of an API server's error. */
export function reasonIn(body: string): string {
  return shortened(plainText(textAt(parseJson(body), ['message']) ?? body), 300);
}

/** Keeps the digits of an int64 that a number would round. */
function exactly(_key: string, value: unknown, { source = '' }: { source?: string } = {}): unknown {
  return typeof value === 'number' && !Number.isSafeInteger(value) && /^-?\d+$/.test(source) ? BigInt(source) : value;
}
