import { isMap } from '../model/fields.ts';
import { memoize } from '../model/memoize.ts';
import { quantityValue } from '../model/quantity.ts';
import { parsedFields } from './fields.ts';
import { flagsIn } from './manifest.ts';

/** Whether two manifests describe the same static pod. Comments, quoting, empty values and the order of keys, volumes, mounts and flags do not count. */
export function sameManifest(a: string, b: string): boolean {
  return a === b || (meaningOf(a) !== null && meaningOf(a) === meaningOf(b));
}

/**
 * Whether two commands run the same binary with the same flags. The order of the flags is ignored. But if a flag is repeated, its values must be in the same
 * order.
 */
export function sameCommand(a: readonly string[], b: readonly string[]): boolean {
  return JSON.stringify(commandMeaning(a)) === JSON.stringify(commandMeaning(b));
}

/**
 * Returns the text that a manifest file must have. If the present text already has the wanted settings, it is kept, because rewriting it would make the kubelet
 * restart the pod.
 */
export function keptManifest(present: string | undefined, wanted: string): string {
  return present !== undefined && sameManifest(present, wanted) ? present : wanted;
}

const meaningOf = memoize((text): string | null => {
  const pod = parsedFields(text);
  return pod === null ? null : JSON.stringify(normalForm(pod, []) ?? {});
});

function commandMeaning(argv: readonly string[]): unknown {
  const flags = flagsIn(argv);
  const servers = flags.get('etcd-servers')?.map((urls) => urls.split(',').sort().join(','));
  if (servers !== undefined) flags.set('etcd-servers', servers);
  return [...flags].sort(([a], [b]) => (a < b ? -1 : 1));
}

/**
 * Fields of a manifest with their default values. For example, `readOnly: false` means the same as no `readOnly` field. The fields are listed by name, because
 * `false` is not always the default: a missing `allowPrivilegeEscalation` means true.
 */
const UNSET: ReadonlyMap<string, unknown> = new Map<string, unknown>([
  ...['readOnly', 'hostPID', 'hostIPC', 'stdin', 'tty'].map((name) => [name, false] as const),
  ['initialDelaySeconds', 0],
  ['type', ''],
  ['value', ''],
]);

/** Returns a value with sorted keys and without empty fields; undefined when nothing is left. `path` has the keys that lead to the value. */
function normalForm(value: unknown, path: readonly string[]): unknown {
  const key = path.at(-1) ?? '';
  if (Array.isArray(value)) {
    const items = value.map((item) => JSON.stringify(normalForm(item, path) ?? null));
    if (key === 'volumes' || key === 'volumeMounts') items.sort();
    return items.length === 0 ? undefined : items;
  }
  if (value === null || value === UNSET.get(key)) return undefined;
  // Resource quantities are compared by value, because kubeadm rewrites 0.5 as 500m, and 1024Mi as 1Gi.
  const isQuantity = path.includes('resources') && (typeof value === 'string' || typeof value === 'number');
  if (!isMap(value)) return (isQuantity && quantityValue(String(value))) || value;
  const { command, args, ...others } = value;
  const words = [command, args].flatMap((list) => (Array.isArray(list) ? list.map(String) : []));
  // Flags are sorted only for Kubernetes' components and etcd. For any other program, the order of the flags may matter.
  const isComponent = key === 'containers' && /^(?:kube-[a-z-]+|etcd)$/.test(words[0] ?? '');
  const fields = Object.entries(isComponent ? { ...others, command: JSON.stringify(commandMeaning(words)) } : value)
    .map(([name, inner]) => [name, normalForm(inner, [...path, name])] as const)
    .filter(([, inner]) => inner !== undefined)
    .sort(([a], [b]) => (a < b ? -1 : 1));
  return fields.length === 0 ? undefined : fields;
}
