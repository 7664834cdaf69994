import type { KubeObject } from '../../model/kube-object.ts';
import type { KubeSelection } from '../../ports/kube-api.ts';

/** Whether an object matches a namespace, a label selector and a field selector. keelson's selectors are comma-separated lists of `a=b` or `a`. */
export function matches(object: KubeObject, { namespace, labels, fields }: KubeSelection): boolean {
  if (namespace !== undefined && object.metadata.namespace !== namespace) return false;
  if (labels === undefined && fields === undefined) return true;
  const own = object.metadata.labels ?? {};
  return (
    terms(labels).every((term) => holds(term, (name) => own[name])) &&
    terms(fields).every((term) => holds(term, (path) => field(object, path)))
  );
}

function terms(selector = ''): string[] {
  if (/[!( ]/.test(selector)) throw new Error(`the selector ${selector} is not simulated`);
  return selector.split(',').filter((term) => term !== '');
}

function holds(term: string, of: (name: string) => string | undefined): boolean {
  const [name = '', value] = term.split('=');
  return value === undefined ? of(name) !== undefined : of(name) === value;
}

function field(object: KubeObject, path: string): string | undefined {
  let value: unknown = object;
  for (const name of path.split('.'))
    value = typeof value === 'object' && value !== null ? Reflect.get(value, name) : undefined;
  return typeof value === 'string' || typeof value === 'boolean' ? `${value}` : undefined;
}
