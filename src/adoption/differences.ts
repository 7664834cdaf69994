import { BOOTSTRAP_FLAGS } from '../desired/kubeadm-cluster.ts';
import { type Fields, isMap } from '../model/fields.ts';
import { at, parsedFields } from '../render/fields.ts';
import { flagsIn, manifestCommand } from '../render/manifest.ts';
import { sameCommand, sameManifest } from '../render/manifest-difference.ts';

/** A flag that differs between a running pod and kubeadm's manifest. `values` are the running pod's values; the list is empty if the pod lacks the flag. */
export interface OwnFlag {
  name: string;
  values: readonly string[];
}

/**
 * Returns the flags that differ between kubeadm's manifest (`made`) and the running pod's manifest. etcd's `--initial-cluster*` flags are ignored. The first
 * apply sets them anyway, so that a member without data cannot start a second cluster.
 */
export function ownFlags(made: string, running: string): readonly OwnFlag[] {
  const [given, has] = [flagsIn(manifestCommand(made)), flagsIn(manifestCommand(running))];
  const words = (flags: typeof has, name: string) => (flags.get(name) ?? []).map((value) => `--${name}=${value}`);
  return [...new Set([...has.keys(), ...given.keys()])]
    .filter((name) => !BOOTSTRAP_FLAGS.includes(name) && !sameCommand(words(given, name), words(has, name)))
    .map((name) => ({ name, values: has.get(name) ?? [] }));
}

/**
 * Returns the hostPath volumes that the running pod mounts but kubeadm's manifest (`made`) lacks, as `extraVolumes` entries. A mount with a setting such as
 * `subPath` is left out, because only a patch can express it.
 */
export function ownVolumes(made: string, running: string): readonly Fields[] {
  const [given, has] = [podOf(made), podOf(running)];
  const usual = itemsAt(given, ['spec', 'volumes']).map(({ name }) => name);
  return itemsAt(ownContainer(has), ['volumeMounts']).flatMap(({ name, mountPath, readOnly, ...rest }, _n, mounts) => {
    const volume = itemsAt(has, ['spec', 'volumes']).find((one) => one.name === name)?.hostPath;
    const isPlain = Object.keys(rest).length === 0 && mounts.filter((mount) => mount.name === name).length === 1;
    if (usual.includes(name) || !isMap(volume) || !isPlain) return [];
    return [
      { name, hostPath: volume.path, mountPath, readOnly: readOnly === true, pathType: volume.type || undefined },
    ];
  });
}

/**
 * Returns a strategic merge patch that turns kubeadm's manifest `made` into the manifest `running`, apart from the flags; null if nothing else differs. The
 * patch has only the fields that differ.
 *
 * It leaves out `command`, because a patch would replace that whole list. It never refers to a list item by its index, because kubeadm changes the order of
 * items between versions.
 */
export function patchBetween(made: string, running: string): Fields | null {
  const [given, has] = [withoutCommand(made), withoutCommand(running)];
  if (sameManifest(JSON.stringify(given), JSON.stringify(has))) return null;
  const patch = difference(given, has, '');
  return isMap(patch) ? patch : {};
}

/**
 * Returns readable names of the fields that a patch sets, such as `resources.requests.cpu` or `env[GOGC]`. The values are left out, because they may be
 * passwords.
 */
export function fieldsOfPatch(patch: unknown, path = '', key = ''): readonly string[] {
  const id = MERGE_KEYS[key];
  if (Array.isArray(patch) && id !== undefined)
    return patch.flatMap(({ [id]: name, ...rest }: Fields) => {
      if (Object.keys(rest).length === 0) return [];
      return key === 'containers' && /^(?:etcd$|kube-)/.test(String(name))
        ? fieldsOfPatch(rest)
        : [`${path}[${String(name)}]`];
    });
  if (!isMap(patch) || Object.keys(patch).length === 0) return [path];
  return Object.entries(patch).flatMap(([name, value]) =>
    fieldsOfPatch(value, path === '' ? name : `${path}.${name}`, name),
  );
}

/** The lists of a Pod that a strategic merge patch merges, and the field that identifies an item. */
const MERGE_KEYS: Readonly<Record<string, string>> = {
  containers: 'name',
  initContainers: 'name',
  env: 'name',
  volumes: 'name',
  imagePullSecrets: 'name',
  volumeMounts: 'mountPath',
  ports: 'containerPort',
  hostAliases: 'ip',
};

const ANY_ORDER = ['volumes', 'volumeMounts'];

/** Returns the patch from one value to another; undefined if they mean the same. */
function difference(from: unknown, to: unknown, key: string): unknown {
  if (sameManifest(JSON.stringify({ [key]: from }), JSON.stringify({ [key]: to }))) return undefined;
  const id = MERGE_KEYS[key];
  if (id !== undefined && Array.isArray(from)) {
    const [before, after] = [from.filter(isMap), Array.isArray(to) ? to.filter(isMap) : []];
    // When kubeadm patches a list, the items named in the patch move to the front. So to change the order, the patch must name every item.
    const isReordered = !ANY_ORDER.includes(key) && after.some((item, n) => item[id] !== before[n]?.[id]);
    const changed = after.flatMap((item) => {
      const patch = difference(
        before.find((one) => one[id] === item[id]),
        item,
        '',
      );
      return isMap(patch) || isReordered ? [{ [id]: item[id], ...(isMap(patch) && patch) }] : [];
    });
    const gone = before.filter((item) => !after.some((one) => one[id] === item[id]));
    return [...changed, ...gone.map((item) => ({ [id]: item[id], $patch: 'delete' }))];
  }
  if (!isMap(from) || !isMap(to)) return to ?? null;
  const fields = [...new Set([...Object.keys(to), ...Object.keys(from)])]
    .map((name) => [name, difference(from[name], to[name], name)] as const)
    .filter(([, patch]) => patch !== undefined);
  return fields.length === 0 ? undefined : Object.fromEntries(fields);
}

function podOf(text: string): Fields {
  return parsedFields(text) ?? {};
}

export function itemsAt(fields: unknown, path: readonly string[]): readonly Fields[] {
  const list = at(fields, path);
  return Array.isArray(list) ? list.filter(isMap) : [];
}

export function ownContainer(pod: Fields): Fields | undefined {
  const containers = itemsAt(pod, ['spec', 'containers']);
  return containers.find(({ name }) => name === at(pod, ['metadata', 'name'])) ?? containers[0];
}

function withoutCommand(text: string): Fields {
  const pod = podOf(text);
  const own = ownContainer(pod);
  const containers = itemsAt(pod, ['spec', 'containers']).map((one) =>
    one === own ? { ...one, command: undefined, args: undefined } : one,
  );
  return { ...pod, spec: { ...(isMap(pod.spec) && pod.spec), containers } };
}
