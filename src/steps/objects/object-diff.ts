import { APPLIED } from '../../desired/network.ts';
import { canonicalJson } from '../../model/canonical-json.ts';
import { isMap } from '../../model/fields.ts';
import { isStructural, mapValues } from '../../model/free-text.ts';
import { type KubeObject, withoutServerFields } from '../../model/kube-object.ts';
import { withoutPrivateKeys } from '../../model/text.ts';
import { yamlText } from '../../render/yaml.ts';
import { diffLines } from '../lib/diff.ts';

/** The annotations that change with every apply. */
const BOOKKEEPING = [APPLIED, 'deployment.kubernetes.io/revision', 'deprecated.daemonset.template.generation'];

/** `structure` hides each value that is not known to be harmless. `all` masks only what looks like a secret. */
export type Detail = 'structure' | 'all';

/** Returns the diff between an object and the result of a dry run. It is empty if they are equal. For a Secret it shows only the type, labels and key names. */
export function objectDiff(live: KubeObject, would: KubeObject, sent: KubeObject, detail: Detail): readonly string[] {
  const hide = detail === 'all' ? undefined : hidingFreeText(live.apiVersion);
  const [before, after] = [textOf(live, live, hide), textOf(would, live, hide)];
  if (before === after) return [];
  // Unchanged lines that are not in the manifest are masked, because they may hold values that somebody deliberately keeps out of files.
  const own = linesOf(sent, live, hide);
  return diffLines(before, after).map((line) =>
    !line.startsWith(' ') || line.endsWith(':') || own.has(bare(line))
      ? line.replace(NUMBERED, '(hidden)')
      : line.replace(/\S.*/, '...'),
  );
}

type Hide = Parameters<typeof mapValues>[1];
const NUMBERED = /\(hidden \d+\)$/;

/** Equal values get equal numbers, so that a changed value is a changed line. */
function hidingFreeText(apiVersion: string): Hide {
  const numbers = new Map<unknown, number>();
  return (_text, path, value) => {
    if (isStructural(apiVersion, path)) return value;
    if (!numbers.has(value)) numbers.set(value, numbers.size);
    return `(hidden ${numbers.get(value)})`;
  };
}

/** Returns the lines of a diff that it removes, although no manifest has them. The cluster has them from somebody else, or from a failed revision. */
export function strayLines(
  diff: readonly string[],
  live: KubeObject,
  manifests: readonly KubeObject[],
): readonly string[] {
  const known = manifests.map((manifest) => linesOf(manifest, live));
  const removed = new Set(diff.filter((line) => line.startsWith('-')).map(bare));
  return diff.filter((line) => {
    // A line that has moved is also added.
    const text = bare(line.slice(1));
    return removed.has(text) && !known.some((lines) => lines.has(text));
  });
}

function linesOf(object: KubeObject, live: KubeObject, hide?: Hide): ReadonlySet<string> {
  return new Set(textOf(object, live, hide).split('\n').map(bare));
}

const bare = (line: string): string => line.replace(/^[ -]+/, '');

function textOf(object: KubeObject, live: KubeObject, hide?: Hide): string {
  const isSecret = object.kind === 'Secret';
  const shown = JSON.parse(canonicalJson(isSecret ? hidden(object, live) : withoutServerFields(object, BOOKKEEPING)));
  if (hide !== undefined && !isSecret) return yamlText(mapValues(shown, hide));
  return yamlText(mapValues(shown, (text, _path, value) => (text === value ? withoutPrivateKeys(text) : value)));
}

/** Returns a Secret without its values, for a diff. Annotations are left out too, because tools keep copies of the data in them. */
function hidden({ metadata: { labels }, type, data }: KubeObject, live: KubeObject): object {
  const old = isMap(live.data) ? live.data : {};
  const keys = Object.entries(isMap(data) ? data : {}).map(([key, value]) => [
    key,
    old[key] === value ? '(hidden)' : '(hidden, new value)',
  ]);
  return { metadata: { labels }, type, data: Object.fromEntries(keys) };
}
