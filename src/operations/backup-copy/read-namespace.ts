import { KeelsonError } from '../../model/errors.ts';
import { joinWords } from '../../model/text.ts';
import { discover, type Get, listAll, Refused } from './resources.ts';
import { mapAt, type Stored } from './stored.ts';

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
  for (const resource of resources.filter(
    ({ namespaced, name, group }) => namespaced && `${name}.${group}` !== 'events.',
  )) {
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
