import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseAllDocuments } from 'yaml';
import type { KubeObject } from '../../src/model/kube-object.ts';
import type { Servers } from '../../test/control-plane/servers.ts';

const REPLICAS = 20;
/** etcd accepts 128 operations and 1.5 MiB in a transaction. */
const AT_ONCE = 100;

/**
 * Fills a cluster with copies of the objects in large-cluster.yaml. The API server creates each original, and adds its defaults and managed fields. The copies
 * go straight to etcd, because the API would need half an hour for them.
 */
export async function fillCluster(servers: Servers, nodes: number, pods: number, signal: AbortSignal): Promise<void> {
  const text = readFileSync(join(import.meta.dirname, 'large-cluster.yaml'), 'utf8');
  const counts: Readonly<Record<string, number>> = {
    Node: nodes,
    Namespace: Math.ceil(pods / REPLICAS / 8),
    PodDisruptionBudget: pods / REPLICAS,
    Pod: pods,
  };
  for (const document of parseAllDocuments(text)) {
    const original = await create(servers, document.toJS());
    const count = counts[original.kind] ?? 1;
    const template = JSON.stringify({ ...original, metadata: { ...original.metadata, resourceVersion: undefined } });
    const copy = (n: number): KubeObject => JSON.parse(renamed(template, original, n, nodes));
    for (let first = 1; first < count; first += AT_ONCE) {
      const copies = Array.from({ length: Math.min(AT_ONCE, count - first) }, (_, n) => copy(first + n));
      await store(servers, copies, signal);
    }
    await untilListed(servers, original, signal);
  }
}

async function create({ api, call }: Servers, object: KubeObject): Promise<KubeObject> {
  const { apiVersion, kind, metadata, status = {} } = object;
  const created = await api.create(call, object);
  const patched = await api.mergePatch(call, { apiVersion, kind, ...metadata }, { status }, { subresource: 'status' });
  if (patched.is !== 'ok') throw new Error(`the API server refuses the ${kind}: ${JSON.stringify([created, patched])}`);
  return patched.object;
}

/** Returns the nth copy. A namespace has 8 workloads, and the pods of a workload are on different nodes. */
function renamed(template: string, { kind, metadata }: KubeObject, n: number, nodes: number): string {
  const app = kind === 'Pod' ? Math.floor(n / REPLICAS) : n;
  return template
    .replace(metadata.uid ?? '', randomUUID())
    .replaceAll('worker-0', `worker-${n % nodes}`)
    .replaceAll('team-0', `team-${kind === 'Namespace' ? n : app >> 3}`)
    .replaceAll('app-0', `app-${app}`)
    .replaceAll('replica-0', `replica-${n % REPLICAS}`);
}

/** The API server also reads objects that are stored as JSON. */
async function store({ etcd }: Servers, objects: readonly KubeObject[], signal: AbortSignal): Promise<void> {
  const success = objects.map((object) => {
    const { kind, metadata } = object;
    const path = [kind === 'Node' ? 'minions' : `${kind.toLowerCase()}s`, metadata.namespace ?? [], metadata.name];
    return { requestPut: { key: btoa(`/registry/${path.flat().join('/')}`), value: btoa(JSON.stringify(object)) } };
  });
  const answer = await fetch(`${etcd}/v3/kv/txn`, { method: 'POST', body: JSON.stringify({ success }), signal });
  const said = await answer.text();
  if (!answer.ok) throw new Error(`etcd refuses the objects: ${said}`);
}

/** Waits until the API server's cache has caught up with etcd. A list fails, or takes seconds, until then. */
async function untilListed({ api, call }: Servers, kind: KubeObject, signal: AbortSignal): Promise<void> {
  for (let quick = 0; quick < 3; await sleep(1_000, undefined, { signal })) {
    const began = performance.now();
    const page = await api.list(call, kind, { limit: 1 }).catch(() => null);
    quick = page?.is === 'ok' && performance.now() - began < 1_000 ? quick + 1 : 0;
  }
}
