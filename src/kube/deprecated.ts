import { isMap } from '../model/fields.ts';
import type { KubeDeprecatedUse, KubeWritten } from '../ports/kube-api.ts';
import { jsonOf } from './answers.ts';

const METRIC = /^apiserver_requested_deprecated_apis\{([^}]*)\} [1-9]/gm;

/** Parses the text of `/metrics`, and returns the deprecated APIs that clients have used. */
export function deprecatedIn(metrics: string): readonly KubeDeprecatedUse[] {
  return [...metrics.matchAll(METRIC)].map(([, labels = '']) => {
    const of = new Map([...labels.matchAll(/(\w+)="([^"]*)"/g)].map(([, name = '', value = '']) => [name, value]));
    const named = (name: string): string => of.get(name) ?? '';
    const below = named('subresource') === '' ? '' : `/${named('subresource')}`;
    return {
      apiVersion: `${named('group') === '' ? '' : `${named('group')}/`}${named('version')}`,
      resource: `${named('resource')}${below}`,
      removedIn: named('removed_release'),
    };
  });
}

/**
 * Parses a JSON list of objects. Returns each field manager that has written an object through `apiVersion`, with the object's name. The source is
 * `metadata.managedFields`.
 */
export function writtenIn(listed: string, apiVersion: string): readonly KubeWritten[] {
  const maps = (value: unknown) => (Array.isArray(value) ? value.filter(isMap) : []);
  return maps(jsonOf(listed)?.items).flatMap(({ metadata }) => {
    if (!isMap(metadata)) return [];
    const object = [metadata.namespace, metadata.name].filter((part) => typeof part === 'string').join('/');
    return maps(metadata.managedFields).flatMap(({ apiVersion: used, manager }) =>
      used === apiVersion && typeof manager === 'string' ? [{ object, manager }] : [],
    );
  });
}
