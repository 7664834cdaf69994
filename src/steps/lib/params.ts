import { parseGoDuration } from '../../config/fields/duration.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';

/** Parses the params of a step that has none. */
export function noParams(params: unknown): Record<string, never> {
  if (params === null || typeof params !== 'object' || Object.keys(params).length > 0) {
    throw new KeelsonError('internal', 'a planned step carries params that its kind does not know');
  }
  return {};
}

/** The params of a step that moves clients to the endpoint. With `from`, it moves those that use localhost. */
export type ClientParams = { from?: 'localhost' };

export function clientParams(params: unknown): ClientParams {
  return 'from' in Object(params) ? { from: wordParam(params, 'from', ['localhost']) } : noParams(params);
}

/** The params of a step that serves the endpoint. It keeps serving old endpoints too, unless it has `former`. */
export type FormerParams = { former?: 'drop' };

export function formerParams(params: unknown): FormerParams {
  return 'former' in Object(params) ? { former: wordParam(params, 'former', ['drop']) } : noParams(params);
}

/** Parses a param that has to be one of `words`. */
export function wordParam<W extends string>(params: unknown, key: string, words: readonly W[]): W {
  const value = (params as Record<string, unknown> | null)?.[key];
  const word = words.find((w) => w === value);
  if (word === undefined)
    throw new KeelsonError('internal', `a planned step's param ${key} is none of ${words.join(', ')}`);
  return word;
}

/** Returns the parser of a step whose params are all strings. */
export function textParams<K extends string>(...keys: readonly K[]): (params: unknown) => Record<K, string> {
  return (params) => {
    const given = (params ?? {}) as Record<string, unknown>;
    const wrong = keys.find((key) => typeof given[key] !== 'string');
    if (wrong !== undefined) throw new KeelsonError('internal', `a planned step’s param ${wrong} is no text`);
    return Object.fromEntries(keys.map((key) => [key, given[key]])) as Record<K, string>;
  };
}

/** Parses the param `within`: a step's timeout, as a duration in the format of cluster.yaml. */
export function waitParam(params: unknown): { within: string } {
  const { within } = (params ?? {}) as { within?: unknown };
  if (typeof within !== 'string' || parseGoDuration(within) === null)
    throw new KeelsonError('internal', 'a planned step’s param within is no duration');
  return { within };
}

/** Parses the params named in `keys`, each of which is an optional list of machines. Any other param is an error. */
export function optionalHosts<K extends string>(params: unknown, ...keys: K[]): Record<K, readonly HostId[] | null> {
  const given = Object.entries(Object(params));
  noParams(Object.fromEntries(given.filter(([name]) => !keys.some((key) => key === name))));
  const lists = keys.map((key) => {
    const [, hosts] = given.find(([name]) => name === key) ?? [];
    return [key, hosts === undefined ? null : hostsParam({ hosts })];
  });
  return Object.fromEntries(lists) as Record<K, readonly HostId[] | null>;
}

/** Parses a list of machines: `a,b,c`. Machine names contain no commas. */
export function hostsParam(params: unknown): readonly HostId[] {
  const text = (params as { hosts?: unknown } | null)?.hosts;
  if (typeof text !== 'string') throw new KeelsonError('internal', 'a planned step’s param hosts is no list of names');
  return text.split(',') as HostId[];
}
