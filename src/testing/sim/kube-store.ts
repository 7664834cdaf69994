import { isMap } from '../../model/fields.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { FIELD_MANAGER } from '../../model/managed-fields.ts';
import { Secret } from '../../model/secret.ts';
import type {
  KubeApplied,
  KubeCreated,
  KubeGot,
  KubePage,
  KubePageQuery,
  KubePatched,
  KubeRef,
  KubeRemoval,
  KubeRemoved,
} from '../../ports/kube-api.ts';
import { type Envelopes, formsOf } from './encryption.ts';
import { matches } from './kube-selector.ts';
import { mergePatched } from './merge-patch.ts';
import type { RecordedObject } from './recorded.ts';

type Json = Readonly<Record<string, unknown>>;
interface Stored {
  object: KubeObject;
  /** The field managers of each field, as in server-side apply. A list counts as one field. */
  owners: ReadonlyMap<string, ReadonlySet<string>>;
}

const APPLY = 'keelson, by apply';
const UPDATE = 'keelson, by update';
/** The field manager for manifests that are applied without keelson. */
export const KUBECTL = 'kubectl';
/** Matches the API versions that are built into every API server. */
const BUILT_IN = /^(?:v1|(?:apps|batch|policy|autoscaling)\/v\d\S*|\S+\.k8s\.io\/v\d\S*)$/;
const OF_THE_CLUSTER: ReadonlySet<string> = new Set([
  'Namespace',
  'Node',
  'ClusterRole',
  'ClusterRoleBinding',
  'APIService',
  'CustomResourceDefinition',
  'PriorityClass',
  'StorageClass',
  'CSIDriver',
  'IngressClass',
]);

/** Simulates the API server's object storage and its rules for changes. Stored objects are never mutated: each change stores a new object. */
export class KubeStore {
  readonly #objects = new Map<string, Stored>();
  /** An index of `#objects` by kind, with the same keys in the same order. */
  readonly #kinds = new Map<string, Map<string, KubeObject>>();
  /** The objects of each kind in the order of their keys, until one of them changes. */
  readonly #sorted = new Map<string, readonly KubeObject[]>();
  #revision = 1;
  /** How the value of each encrypted object begins in etcd. */
  readonly #encrypted = new Map<string, { kind: string; envelope: string }>();
  /** The encryption of the API server that was last asked for this store. */
  writesWith: Envelopes = new Map();

  constructor() {
    for (const name of ['default', 'kube-system', 'kube-public', 'kube-node-lease'])
      this.put({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } }, 'the server');
  }

  copy(): KubeStore {
    const twin = new KubeStore();
    twin.#objects.clear();
    twin.#kinds.clear();
    for (const [key, stored] of this.#objects) twin.#set(key, stored);
    for (const [key, stored] of this.#encrypted) twin.#encrypted.set(key, stored);
    twin.#revision = this.#revision;
    return twin;
  }

  recorded(): RecordedObject[] {
    return [...this.#objects.values()].map(({ object, owners }) => {
      const setBy: Record<string, string[]> = {};
      for (const [path, names] of owners)
        for (const name of names) setBy[name] = [...(setBy[name] ?? []), path.replaceAll(SEPARATOR, ' ')];
      const envelope = this.#encrypted.get(keyOf(refOf(object)))?.envelope;
      return { object, setBy, ...(envelope === undefined ? {} : { envelope }) };
    });
  }

  static restored(recorded: readonly RecordedObject[]): KubeStore {
    const store = new KubeStore();
    store.#objects.clear();
    store.#kinds.clear();
    for (const { object, setBy, envelope } of recorded) {
      const owners = new Map<string, Set<string>>();
      for (const [name, paths] of Object.entries(setBy))
        for (const path of paths.map((text) => text.replaceAll(' ', SEPARATOR)))
          owners.set(path, (owners.get(path) ?? new Set()).add(name));
      store.#set(keyOf(refOf(object)), { object, owners });
      if (envelope !== undefined) store.#encrypted.set(keyOf(refOf(object)), { kind: object.kind, envelope });
      store.#revision = Math.max(store.#revision, Number(object.metadata.resourceVersion));
    }
    return store;
  }

  /** A counter that increases with every write. */
  get revision(): number {
    return this.#revision;
  }

  find(ref: KubeRef): KubeObject | undefined {
    return this.#objects.get(keyOf(ref))?.object;
  }

  /** Returns the object with `metadata.managedFields`, as the API server answers a GET. */
  withManagedFields(object: KubeObject): KubeObject {
    const owners = this.#objects.get(keyOf(refOf(object)))?.owners ?? new Map();
    // Few callers read the field.
    const metadata = {
      ...object.metadata,
      get managedFields() {
        return managedFieldsOf(owners);
      },
    };
    return { ...object, metadata };
  }

  all(kind: string): KubeObject[] {
    return [...(this.#kinds.get(kind)?.values() ?? [])];
  }

  /** Returns how the objects of a kind are stored, by `namespace/name`. */
  envelopes(kind: string): ReadonlyMap<string, string> {
    const of = (object: KubeObject) => this.#encrypted.get(keyOf(refOf(object)))?.envelope ?? '';
    return new Map(
      this.all(kind).map((one) => [`${one.metadata.namespace ?? 'default'}/${one.metadata.name}`, of(one)]),
    );
  }

  isReadableWith(envelopes: Envelopes): boolean {
    return [...this.#encrypted.values()].every(({ kind, envelope }) => formsOf(envelopes, kind).includes(envelope));
  }

  /** Creates or replaces an object on behalf of the field manager `by`, such as a controller. */
  put(object: KubeObject, by: string): KubeObject {
    const ref = refOf(object);
    const old = this.#objects.get(keyOf(ref));
    if (old !== undefined && same(old.object, { ...object, metadata: { ...old.object.metadata, ...object.metadata } }))
      return old.object;
    const owners = new Map(old?.owners);
    for (const { path, value, before } of leaves(object, old?.object))
      if (old === undefined || !same(before, value)) owners.set(path, new Set([...(owners.get(path) ?? []), by]));
    return this.#keep(object, owners, old?.object);
  }

  get(ref: KubeRef): KubeGot {
    if (!this.#serves(ref)) return unknownKind(ref);
    const object = this.find(ref);
    return object === undefined ? { is: 'absent' } : { is: 'ok', object };
  }

  list({ apiVersion, kind }: { apiVersion: string; kind: string }, query: KubePageQuery): KubePage {
    if (!this.#serves({ apiVersion, kind })) return unknownKind({ apiVersion, kind });
    const begin = Number(query.continue ?? 0);
    const ofKind = this.#kinds.get(kind);
    const sorted =
      this.#sorted.get(kind) ?? [...(ofKind?.keys() ?? [])].sort().flatMap((key) => ofKind?.get(key) ?? []);
    this.#sorted.set(kind, sorted);
    const found = sorted.filter((object) => object.apiVersion === apiVersion && matches(object, query));
    const end = begin + query.limit;
    return {
      is: 'ok',
      objects: found.slice(begin, end),
      resourceVersion: String(this.#revision),
      continue: end < found.length ? String(end) : null,
    };
  }

  create(sent: KubeObject): KubeCreated {
    const object = asKept(sent);
    if (!this.#serves(object)) return unknownKind(object);
    if (this.find(refOf(object)) !== undefined) return { is: 'exists' };
    const missing = this.#namespaceMissing(object);
    if (missing !== null) return missing;
    return { is: 'ok', object: this.put(object, UPDATE) };
  }

  apply(sent: KubeObject, { force = false, whole = false }: { force?: boolean; whole?: boolean } = {}): KubeApplied {
    const wanted = asKept(sent);
    if (!this.#serves(wanted)) return unknownKind(wanted);
    const missing = this.#namespaceMissing(wanted);
    if (missing !== null) return missing;
    const old = this.#objects.get(keyOf(refOf(wanted)));
    const owners = new Map(old?.owners);
    const given = new Map(leaves(wanted).map(({ path, value }) => [path, value]));
    let object: Json = old?.object ?? { apiVersion: wanted.apiVersion, kind: wanted.kind, metadata: wanted.metadata };
    const isOwn = (who: string, path: string) =>
      who === APPLY || (whole && who === KUBECTL && !path.startsWith(`metadata${SEPARATOR}`));
    for (const [path, by] of owners) {
      if (given.has(path) || ![...by].some((who) => isOwn(who, path))) continue;
      const others = new Set([...by].filter((who) => !isOwn(who, path)));
      if (others.size > 0) {
        owners.set(path, others);
        continue;
      }
      owners.delete(path);
      object = without(object, path.split(SEPARATOR));
    }
    for (const [path, value] of given) {
      // Applying an empty map does not remove the entries that other managers have set in it.
      if (isMap(value) && isMap(at(object, path))) continue;
      const by = owners.get(path) ?? new Set();
      const others = [...by].filter((who) => who !== APPLY);
      const changes = !same(at(object, path), value);
      if (changes && others.length > 0 && !force)
        return { is: 'conflict', message: `conflict with ${others.join(', ')}: .${path.split(SEPARATOR).join('.')}` };
      owners.set(path, new Set([APPLY, ...(changes ? [] : others)]));
      object = set(object, path.split(SEPARATOR), value);
    }
    if (wanted.kind === 'Job' && old !== undefined && !same(at(object, TEMPLATE), at(old.object, TEMPLATE)))
      return { is: 'refused', status: 422, reason: 'Invalid', message: 'spec.template: field is immutable' };
    if (old !== undefined && same(object, old.object)) {
      this.#set(keyOf(refOf(wanted)), { object: old.object, owners });
      return { is: 'ok', object: old.object, made: false };
    }
    return { is: 'ok', object: this.#keep(object as KubeObject, owners, old?.object), made: old === undefined };
  }

  mergePatch(ref: KubeRef, sent: Json): KubePatched {
    if (!this.#serves(ref)) return unknownKind(ref);
    const old = this.#objects.get(keyOf(ref));
    if (old === undefined) return { is: 'absent' };
    const patch = plain(sent) as Json;
    const seen = (patch.metadata as { resourceVersion?: string } | undefined)?.resourceVersion;
    if (seen !== undefined && seen !== old.object.metadata.resourceVersion)
      return {
        is: 'conflict',
        message: 'the object has been modified; please apply your changes to the latest version',
      };
    const object = mergePatched(old.object, patch) as KubeObject;
    const isStale = (this.#encrypted.get(keyOf(ref))?.envelope ?? '') !== formsOf(this.writesWith, ref.kind)[0];
    if (same(object, old.object) && !isStale) return { is: 'ok', object: old.object };
    const owners = new Map<string, ReadonlySet<string>>();
    for (const { path, value, before } of leaves(object, old.object))
      owners.set(path, (same(value, before) ? old.owners.get(path) : undefined) ?? new Set([UPDATE]));
    return { is: 'ok', object: this.#keep(object, owners, old.object) };
  }

  remove(ref: KubeRef, { uid, propagation = 'Background' }: KubeRemoval = {}): KubeRemoved {
    if (!this.#serves(ref)) return unknownKind(ref);
    const old = this.find(ref);
    if (old === undefined) return { is: 'absent' };
    if (uid !== undefined && uid !== old.metadata.uid)
      return { is: 'conflict', message: `the UID in the precondition (${uid}) is not that of the object` };
    // Only the finalizers of Nodes are simulated. A test removes them, and keelson's next deletion then succeeds.
    if (ref.kind === 'Node' && Array.isArray(old.metadata.finalizers)) return { is: 'ok', pending: true };
    this.#drop(ref, propagation !== 'Orphan');
    return { is: 'ok', pending: false };
  }

  #set(key: string, stored: Stored): void {
    const { object } = stored;
    this.#objects.set(key, stored);
    this.#sorted.delete(object.kind);
    this.#kinds.set(object.kind, (this.#kinds.get(object.kind) ?? new Map()).set(key, object));
  }

  #drop(ref: KubeRef, withOwned: boolean): void {
    const gone = this.find(ref);
    this.#objects.delete(keyOf(ref));
    this.#kinds.get(ref.kind)?.delete(keyOf(ref));
    this.#sorted.delete(ref.kind);
    this.#encrypted.delete(keyOf(ref));
    this.#revision += 1;
    if (gone === undefined || !withOwned) return;
    for (const { object } of this.#objects.values()) {
      const owners = object.metadata.ownerReferences ?? [];
      if (owners.length > 0 && owners.every((owner) => owner.uid === gone.metadata.uid))
        this.#drop(refOf(object), true);
    }
  }

  #keep(object: KubeObject, owners: ReadonlyMap<string, ReadonlySet<string>>, old: KubeObject | undefined): KubeObject {
    this.#revision += 1;
    const kept: KubeObject = {
      ...object,
      metadata: {
        ...object.metadata,
        uid: old?.metadata.uid ?? `uid-${this.#revision}`,
        resourceVersion: String(this.#revision),
      },
    };
    this.#set(keyOf(refOf(kept)), { object: kept, owners });
    const [envelope = ''] = formsOf(this.writesWith, kept.kind);
    if (envelope === '') this.#encrypted.delete(keyOf(refOf(kept)));
    else this.#encrypted.set(keyOf(refOf(kept)), { kind: kept.kind, envelope });
    return kept;
  }

  #serves({ apiVersion, kind }: { apiVersion: string; kind: string }): boolean {
    if (BUILT_IN.test(apiVersion)) return true;
    return this.all('CustomResourceDefinition').some((definition) => {
      const spec = definition.spec as { group?: string; names?: { kind?: string } } | undefined;
      return spec?.names?.kind === kind && apiVersion.startsWith(`${spec.group}/`);
    });
  }

  #namespaceMissing({ kind, metadata: { namespace = 'default' } }: KubeObject) {
    if (OF_THE_CLUSTER.has(kind)) return null;
    if (this.find({ apiVersion: 'v1', kind: 'Namespace', name: namespace }) !== undefined) return null;
    const message = `namespaces "${namespace}" not found`;
    return { is: 'refused', status: 404, reason: 'NotFound', message } as const;
  }
}

interface FieldSet {
  [field: string]: FieldSet;
}

function managedFieldsOf(owners: Stored['owners']) {
  const fields = new Map<string, FieldSet>();
  for (const [path, names] of owners) {
    for (const name of names) {
      let inner = fields.get(name) ?? {};
      fields.set(name, inner);
      for (const part of path.split(SEPARATOR)) inner = inner[`f:${part}`] ??= {};
    }
  }
  return [...fields].map(([name, fieldsV1]) => ({
    manager: name === APPLY || name === UPDATE ? FIELD_MANAGER : name,
    operation: name === APPLY ? 'Apply' : 'Update',
    fieldsV1,
  }));
}

function keyOf({ apiVersion, kind, name, namespace = 'default' }: KubeRef): string {
  return `${apiVersion} ${kind} ${OF_THE_CLUSTER.has(kind) ? '' : namespace}/${name}`;
}

function refOf({ apiVersion, kind, metadata: { name, namespace } }: KubeObject): KubeRef {
  return { apiVersion, kind, name, ...(namespace === undefined ? {} : { namespace }) };
}

function unknownKind({ apiVersion, kind }: { apiVersion: string; kind: string }) {
  return { is: 'unknown-kind', message: `no matches for kind "${kind}" in version "${apiVersion}"` } as const;
}

/** Returns an object as the API server stores it: a Secret's `stringData` is converted to `data`. */
function asKept(sent: KubeObject): KubeObject {
  const { stringData, ...object } = plain(sent) as KubeObject & { stringData?: Readonly<Record<string, string>> };
  if (object.kind !== 'Secret' || stringData === undefined) return object as KubeObject;
  const encoded = Object.entries(stringData).map(([name, text]) => [name, Buffer.from(text).toString('base64')]);
  return { ...object, data: { ...(object.data as Json | undefined), ...Object.fromEntries(encoded) } } as KubeObject;
}

function plain(value: unknown): unknown {
  if (value instanceof Secret) return Secret.valueOf(value);
  if (Array.isArray(value)) return value.map(plain);
  if (!isMap(value)) return value;
  return Object.fromEntries(
    Object.entries(value).flatMap(([name, inner]) => (inner === undefined ? [] : [[name, plain(inner)]])),
  );
}

/** Separates the field names in a path. No field name contains this character. */
const SEPARATOR = '\u0000';
const TEMPLATE = `spec${SEPARATOR}template`;
const NOT_OWNED = /^(?:apiVersion|kind|metadata\u0000(?:name|namespace|uid|resourceVersion))$/;

interface Leaf {
  path: string;
  value: unknown;
  before: unknown;
}

/** Returns the fields that can have an owner, each with its value in the object and in the object's `old` version. */
function leaves(object: Json, old?: unknown, parent = '', found: Leaf[] = []): Leaf[] {
  for (const name of Object.keys(object)) {
    const path = parent === '' ? name : `${parent}${SEPARATOR}${name}`;
    if (NOT_OWNED.test(path)) continue;
    const [value, before] = [object[name], isMap(old) ? old[name] : undefined];
    if (isMap(value) && Object.keys(value).length > 0) leaves(value, before, path, found);
    else found.push({ path, value, before });
  }
  return found;
}

function at(value: unknown, path: string): unknown {
  let found = value;
  for (const name of path.split(SEPARATOR)) found = isMap(found) ? found[name] : undefined;
  return found;
}

function set(value: Json, [name = '', ...rest]: readonly string[], leaf: unknown): Json {
  const inner = value[name];
  return { ...value, [name]: rest.length === 0 ? leaf : set(isMap(inner) ? inner : {}, rest, leaf) };
}

function without(value: Json, [name = '', ...rest]: readonly string[]): Json {
  const { [name]: inner, ...others } = value;
  return rest.length === 0 || !isMap(inner) ? others : { ...value, [name]: without(inner, rest) };
}

function same(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (Array.isArray(a) && Array.isArray(b)) return a.length === b.length && a.every((item, n) => same(item, b[n]));
  if (!isMap(a) || !isMap(b)) return false;
  const names = Object.keys(a);
  return names.length === Object.keys(b).length && names.every((name) => name in b && same(a[name], b[name]));
}
