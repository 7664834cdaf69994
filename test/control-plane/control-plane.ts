import { setTimeout } from 'node:timers/promises';
import { afterAll } from 'vitest';
import type { KubeKind, KubeObject } from '../../src/model/kube-object.ts';
import { selects } from '../../src/model/label-selector.ts';
import type { KubeRef, KubeSelection } from '../../src/ports/kube-api.ts';
import { listAll } from '../../src/ports/kube-list.ts';
import { BUDGET, type Budget, NODE, node, POD, type Pod, serves } from './objects.ts';
import { createProcesses, type Processes } from './processes.ts';
import { type Options, type Servers, startServers } from './servers.ts';

type Patch = Readonly<Record<string, unknown>>;

interface Wait {
  withinMs: number;
  everyMs: number;
}

/** A real control plane. The methods throw when the API server refuses; `api` returns refusals. */
export interface ControlPlane extends Servers, Pick<Processes, 'replace'> {
  readonly create: (...objects: readonly KubeObject[]) => Promise<void>;
  readonly list: <T extends KubeObject = KubeObject>(kind: KubeKind, selection?: KubeSelection) => Promise<T[]>;
  readonly patch: (object: KubeObject, patch: Patch, subresource?: 'status') => Promise<void>;
  /** Waits until `condition` holds. Fails early, with its log, when a server has exited. */
  readonly until: (what: string, condition: () => Promise<boolean>, wait?: Wait) => Promise<void>;
  /** Creates a namespace with nodes of its own, `NAME-0` and so on. Tests in different pools can run at once. */
  readonly pool: (name: string, nodes: number) => Promise<Pool>;
}

/** A namespace whose pods run only on its own nodes. */
export interface Pool {
  readonly namespace: string;
  readonly nodes: readonly string[];
  /** Returns the object with the pool's namespace. */
  readonly within: (object: KubeObject) => KubeObject;
  /** Creates objects in the namespace. */
  readonly create: ControlPlane['create'];
  /** Adds nodes, for example after the first pods were placed. */
  readonly grow: (nodes: number) => Promise<void>;
  readonly pods: (app: string) => Promise<Pod[]>;
  /** Waits until exactly `count` pods of `app` are ready, and returns them. */
  readonly ready: (app: string, count: number) => Promise<Pod[]>;
  /** Waits until the status of each budget agrees with the present pods. */
  readonly budgetsCounted: () => Promise<void>;
}

/** Starts a control plane for the tests of one file. Call it at the top level: it stops after the last test. */
export async function useControlPlane(options: Options = {}): Promise<ControlPlane> {
  const processes = createProcesses();
  afterAll(processes.stop);
  const servers = await startServers(processes, options);
  const { api, call } = servers;
  afterAll(api.close);
  const plane: ControlPlane = {
    ...servers,
    replace: processes.replace,
    create: async (...objects) => {
      for (const object of objects) ok(await api.create(call, object));
    },
    list: async <T>(kind: KubeKind, selection?: KubeSelection) =>
      ok(await listAll(api, call, kind, selection)).objects as T[],
    patch: async (object, patch, subresource) => {
      ok(await api.mergePatch(call, refOf(object), patch, subresource === undefined ? {} : { subresource }));
    },
    until: async (what, condition, { withinMs, everyMs } = { withinMs: 120_000, everyMs: 400 }) => {
      for (const end = performance.now() + withinMs; !(await condition()); await setTimeout(everyMs)) {
        processes.requireRunning();
        if (performance.now() > end) throw new Error(`timed out waiting until ${what}`);
      }
    },
    pool: (name, nodes) => createPool(plane, name, nodes),
  };
  return plane;
}

async function createPool(plane: ControlPlane, namespace: string, count: number): Promise<Pool> {
  const nodes: string[] = [];
  const labels = `pool=${namespace}`;
  const pods = (app: string) => plane.list<Pod>(POD, { namespace, labels: `app=${app}` });
  const within: Pool['within'] = (object) => ({ ...object, metadata: { ...object.metadata, namespace } });
  async function grow(more: number): Promise<void> {
    const names = Array.from({ length: more }, (_, n) => `${namespace}-${nodes.length + n}`);
    nodes.push(...names);
    await plane.create(...names.map((name) => node(name, { pool: namespace })));
    // A new node has the taint `not-ready`, until the controller manager has seen its status.
    await plane.until(`the nodes of ${namespace} take pods`, async () =>
      (await plane.list(NODE, { labels })).every(({ spec }) => !JSON.stringify(spec).includes('not-ready')),
    );
  }
  // The admission plugin PodNodeSelector gives this selector to each pod in the namespace.
  const annotations = { 'scheduler.alpha.kubernetes.io/node-selector': labels };
  await plane.create({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace, annotations } });
  await grow(count);
  return {
    namespace,
    nodes,
    grow,
    pods,
    within,
    create: (...objects) => plane.create(...objects.map(within)),
    budgetsCounted: () =>
      plane.until(`the budgets of ${namespace} are counted`, async () => {
        const ready = (await plane.list<Pod>(POD, { namespace })).filter(serves);
        return (await plane.list<Budget>(BUDGET, { namespace })).every(
          ({ metadata, spec: { selector }, status }) =>
            status.observedGeneration === metadata.generation &&
            status.currentHealthy ===
              ready.filter((one) => selector && selects(selector, one.metadata.labels ?? {})).length,
        );
      }),
    ready: async (app, wanted) => {
      let found: Pod[] = [];
      await plane.until(`${wanted} pods of ${namespace}/${app} are ready`, async () => {
        found = (await pods(app)).filter(serves);
        return found.length === wanted;
      });
      return found;
    },
  };
}

export function refOf({ apiVersion, kind, metadata: { name, namespace } }: KubeObject): KubeRef {
  return { apiVersion, kind, name, ...(namespace === undefined ? {} : { namespace }) };
}

/** Returns a successful answer of the API server, and throws any other. */
export function ok<T extends { is: string }>(answer: T): Extract<T, { is: 'ok' }> {
  if (answer.is !== 'ok') throw new Error(`the API server answers ${JSON.stringify(answer)}`);
  return answer as Extract<T, { is: 'ok' }>;
}
