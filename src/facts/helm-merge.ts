import { canonicalJson } from '../model/canonical-json.ts';
import { type Fields, isMap } from '../model/fields.ts';
import { isBuiltIn, type KubeObject } from '../model/kube-object.ts';

// helm has no dry run for its patches, and a server-side apply would not remove the fields that a chart drops. So keelson works out what helm's patch makes of
// a live object. See createPatch in https://github.com/helm/helm/blob/main/pkg/kube/client.go

/** The lists that a strategic merge patch merges item by item, with the field that identifies an item. It replaces all other lists. */
const MERGE_KEYS: readonly (readonly [path: RegExp, key: string])[] = [
  [/\.(?:containers|initContainers|env|volumes|spec\.imagePullSecrets|secrets|webhooks|matchConditions)$/, 'name'],
  [/\.volumeMounts$/, 'mountPath'],
  [/\.hostAliases$/, 'ip'],
  [/\.topologySpreadConstraints$/, 'topologyKey'],
  [/ontainers\.ports$/, 'containerPort'],
  [/^Service\.spec\.ports$/, 'port'],
];

/** The maps that keep only the fields that the patch names, because their fields exclude each other. */
const RETAINS_KEYS = /^Deployment\.spec\.strategy$|\.volumes$/;

/**
 * Returns what helm makes of `live` when its manifest changes from `before` to `after`. In Kubernetes' own kinds helm sets every field of the manifest again. In
 * a custom resource it sets only the fields that differ between the two manifests.
 */
export function afterUpgrade(live: KubeObject, before: Fields, after: KubeObject): KubeObject {
  const { labels, annotations, namespace: _namespace, ...metadata } = after.metadata;
  // helm adds a label and annotations of its own, so it never removes these maps as a whole.
  const kept = { ...metadata, labels: labels ?? {}, annotations: annotations ?? {} };
  const { namespace: _earlier, ...old } = isMap(before.metadata) ? before.metadata : {};
  const path = isBuiltIn(after) && after.kind !== 'APIService' ? after.kind : null;
  return merged(live, { ...before, metadata: old }, { ...after, metadata: kept }, path) as KubeObject;
}

/** `path` is null within a custom resource. Returns undefined for a field that is removed. */
function merged(live: unknown, before: unknown, after: unknown, path: string | null): unknown {
  if (path === null && before !== undefined && canonicalJson(before) === canonicalJson(after)) return live;
  if (Array.isArray(after)) {
    const key = MERGE_KEYS.find(([pattern]) => pattern.test(path ?? ''))?.[1];
    return key === undefined ? after : mergedList(itemsOf(live, key), itemsOf(before, key), itemsOf(after, key), path);
  }
  if (!isMap(after)) return after ?? undefined;
  const [now, old] = [isMap(live) ? live : {}, isMap(before) ? before : {}];
  const fields = Object.keys({ ...now, ...after }).map((name) => {
    if (Object.hasOwn(after, name)) return [name, merged(now[name], old[name], after[name], path && `${path}.${name}`)];
    return [name, Object.hasOwn(old, name) || RETAINS_KEYS.test(path ?? '') ? undefined : now[name]];
  });
  return Object.fromEntries(fields.filter(([, value]) => value !== undefined));
}

type Items = ReadonlyMap<string, unknown>;

/** Returns a list's items by their key, and ports also by their protocol, as keelson corrects them after helm. Items that share a key are numbered. */
function itemsOf(list: unknown, key: string): Items {
  const items = new Map<string, unknown>();
  for (const item of Array.isArray(list) ? list.filter(isMap) : []) {
    let id = JSON.stringify([item[key], protocolOf(item)]);
    while (items.has(id)) id += '+';
    items.set(id, item);
  }
  return items;
}

/** Items that somebody else has added stay, and keep their place among the others. */
function mergedList(live: Items, before: Items, after: Items, path: string | null): readonly unknown[] {
  const order = [...live.keys()];
  const added = order.filter((id) => !before.has(id) && !after.has(id));
  const ids = [...after.keys()].flatMap((id) => [...added.filter((one) => order.indexOf(one) < order.indexOf(id)), id]);
  return [...new Set([...ids, ...added])].map((id) =>
    after.has(id) ? merged(live.get(id), before.get(id), after.get(id), path) : live.get(id),
  );
}

/**
 * Returns the port numbers whose change helm gets wrong. Its patch identifies a port by the number alone. So it does not add a second protocol, removes both
 * protocols instead of one, and writes the fields of one into the other. See https://github.com/kubernetes/kubernetes/issues/105610
 */
export function confusedPorts(live: KubeObject, before: Fields, after: KubeObject): readonly string[] {
  if (!isBuiltIn(after)) return [];
  const confused = portListsIn(after, live.kind).flatMap(({ owner, key, ports }) => {
    const withNumber = (object: Fields, number: unknown) =>
      portsOf(object, live.kind, owner.name).filter((port) => port[key] === number);
    return ports
      .map((port) => port[key])
      .filter((number) => {
        const [now, old, next] = [withNumber(live, number), withNumber(before, number), withNumber(after, number)];
        const protocols = (all: readonly Fields[]) => all.map(protocolOf).join();
        if (old.length < 2 && next.length < 2) return false;
        return protocols(now) !== protocols(next) || canonicalJson(old) !== canonicalJson(next);
      });
  });
  return [...new Set(confused.map((number) => JSON.stringify(number)))];
}

/** The ports of each container, by its name. Those of a Service have the empty name. */
export type PortsByOwner = Readonly<Record<string, readonly Fields[]>>;

export function portsByOwner(object: KubeObject): PortsByOwner {
  return Object.fromEntries(portListsIn(object, object.kind).map(({ owner, ports }) => [nameOf(owner), ports]));
}

/** Returns a Service or a workload with the ports of another version of it. */
export function withPorts(object: KubeObject, others: PortsByOwner): KubeObject {
  const copy = structuredClone(object);
  for (const { owner } of portListsIn(copy, copy.kind)) {
    const ports = others[nameOf(owner)] ?? [];
    if (ports.length > 0) Object.assign(owner, { ports });
  }
  return copy;
}

function nameOf({ name }: Fields): string {
  return typeof name === 'string' ? name : '';
}

function protocolOf({ protocol }: Fields): unknown {
  return protocol || 'TCP';
}

interface PortList {
  /** A container, or the spec of a Service. */
  owner: Fields;
  /** The field with a port's number. */
  key: string;
  ports: readonly Fields[];
}

function portsOf(object: Fields, kind: string, container: unknown): readonly Fields[] {
  return portListsIn(object, kind).find(({ owner }) => owner.name === container)?.ports ?? [];
}

function portListsIn(value: unknown, path: string): readonly PortList[] {
  if (Array.isArray(value)) return value.flatMap((item) => portListsIn(item, path));
  if (!isMap(value)) return [];
  const key = MERGE_KEYS.find(([pattern]) => pattern.test(`${path}.ports`))?.[1];
  if (key === undefined) return Object.entries(value).flatMap(([name, field]) => portListsIn(field, `${path}.${name}`));
  return [{ owner: value, key, ports: Array.isArray(value.ports) ? value.ports.filter(isMap) : [] }];
}
