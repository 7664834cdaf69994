import type { Ports } from '../../../src/engine/types.ts';
import type { KubeObject } from '../../../src/model/kube-object.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { CRASHES_BESIDE } from '../../../src/testing/sim/workloads.ts';
import { agent, budget, deploy, readyOn, replicaSet, statefulSet, webhook } from '../busy/workloads.ts';
import { present } from '../sim/versions.ts';
import { listed } from './edits.ts';
import { type Kinds, seconds } from './kind.ts';
import type { Life } from './life.ts';

/** The workloads of a cluster in use, by the label `app` of their pods. Each function gets the workers. */
const workloads = {
  /** This ReplicaSet has a budget. */
  shop: (workers) => [replicaSet('shop', workers.length + 1), budget('shop', 1)],
  /** This ReplicaSet has no budget, so only keelson protects it. */
  blog: (workers) => [replicaSet('blog', workers.length * 2)],
  /** The budget of this ReplicaSet allows no eviction. */
  frozen: () => [replicaSet('frozen', 1), budget('frozen', 0)],
  /** Each pod of this StatefulSet has a local volume. */
  database: (workers) => [statefulSet('database', workers), budget('database', 1)],
  /** These pods serve a webhook that must admit every new pod. */
  policy: () => [replicaSet('policy', 2)],
  /** The only pod of such a webhook. */
  'lone-policy': () => [replicaSet('lone-policy', 1)],
  network: () => [agent('network')],
  /** This agent crashes beside the newest kubelet. */
  mesh: () => [agent('mesh', 'v1.36.3')],
} satisfies Record<string, (workers: readonly string[]) => readonly KubeObject[]>;

export type App = keyof typeof workloads;
export const apps = Object.keys(workloads) as [App, ...App[]];
export const webhookApps: readonly App[] = ['policy', 'lone-policy'];

/** The events that the users of a cluster cause. */
export type UseEvent =
  | { is: 'deploy'; app: App }
  /** The agents get a version that works beside every kubelet. */
  | { is: 'repair-agents' }
  /** The API servers are overloaded, and answer 429 to every request for a list of pods. */
  | { is: 'overload'; ms: number };

export const useKinds: Kinds<UseEvent> = {
  deploy: {
    fits: ({ sim, shape }, { app }) =>
      sim.vault.inventory !== null &&
      present(sim) !== undefined &&
      listed(shape, 'worker').length > 0 &&
      objectsOf(sim, app).length === 0,
    happens: async (life, { app }) => {
      const { sim, shape } = life;
      life.use.begin();
      await deploy(sim, ...workloads[app](listed(shape, 'worker')));
      if (webhookApps.includes(app) && readyOn(sim, app).length > 0) await deploy(sim, ...webhook(app));
    },
    line: ({ app }) => `users deploy ${app}`,
  },
  'repair-agents': {
    fits: ({ sim }) => crashingAgents(sim).length > 0,
    happens: repairAgents,
    line: () => 'users repair the agents that crash',
  },
  overload: {
    fits: ({ shape }) => shape.nodes !== undefined,
    happens: (life, { ms }) => {
      life.overloadedUntil = life.sim.clock.monotonicMs() + ms;
    },
    line: ({ ms }) => `the API servers list no pods for ${seconds(ms)}`,
  },
};

/** Returns an API that refuses to list pods while `isOverloaded` says so. */
export function overloaded(kube: Ports['kube'], isOverloaded: () => boolean): Ports['kube'] {
  return {
    ...kube,
    list: async (call, kind, query) => {
      const page = await kube.list(call, kind, query);
      if (kind.kind !== 'Pod' || !isOverloaded()) return page;
      return { is: 'refused', status: 429, reason: 'TooManyRequests', message: 'too many requests' };
    },
  };
}

/** Returns whether there was an agent to repair. */
export async function repairAgents({ sim }: Life): Promise<boolean> {
  const crashing = crashingAgents(sim);
  if (crashing.length > 0) await deploy(sim, ...crashing.map(({ metadata }) => agent(metadata.name)));
  return crashing.length > 0;
}

/** Deletes the workloads that an error names, as their owners may. Returns whether it names any. */
export function removeNamed({ sim }: Life, message: string): boolean {
  const named = apps.filter((app) => new RegExp(`(?:default/|webhook |budget )${app}\\b`).test(message));
  const objects = named.flatMap((app) => objectsOf(sim, app));
  for (const { apiVersion, kind, metadata } of objects) present(sim)?.remove({ apiVersion, kind, ...metadata });
  if (objects.length > 0) sim.note(`users delete ${named.join(' and ')}`);
  return objects.length > 0;
}

function crashingAgents(sim: SimCluster): readonly KubeObject[] {
  const agents = present(sim)?.all('DaemonSet') ?? [];
  return agents.filter(({ metadata }) => metadata.annotations?.[CRASHES_BESIDE]?.startsWith('v') === true);
}

function objectsOf(sim: SimCluster, app: App): readonly KubeObject[] {
  const kinds = [
    'ValidatingWebhookConfiguration',
    'Service',
    'PodDisruptionBudget',
    'ReplicaSet',
    'StatefulSet',
    'DaemonSet',
    'Pod',
  ];
  return kinds
    .flatMap((kind) => present(sim)?.all(kind) ?? [])
    .filter(({ metadata }) => metadata.name === app || metadata.labels?.app === app);
}
