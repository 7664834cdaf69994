import { readdirSync, readFileSync, statSync } from 'node:fs';
import { uptime } from 'node:os';
import { join } from 'node:path';
import { expect, vi } from 'vitest';
import type { Machine } from '../../../lab/index.ts';
import { tell } from '../ha-cluster.ts';
import type { ClusterYaml, TestCluster } from '../harness.ts';
import { kubectl } from '../nodes.ts';
import { failuresIn, isServedSince, isServedSteadily } from './requests.ts';
import { snapshot } from './snapshot.ts';
import { type ShownStep, unshownChanges } from './unshown.ts';
import { expectWorkloads, refillRacks, startWorkloads } from './workloads.ts';

// The fixture "a cluster in use". A test passes `configureForUse` as its `config`, installs the cluster, calls
// `putToUse`, and runs each operation inside `survives`. workloads.yaml describes what runs in the cluster.

/** The longest time for which requests to the Deployment may fail. */
const LONGEST_FAILURE_S = 2;

/** Adds a kubelet patch to cluster.yaml, and accepts the pod without a controller. */
export function configureForUse({ spec }: ClusterYaml): void {
  spec.kubeadm = { ...spec.kubeadm, patches: join(import.meta.dirname, 'patches') };
  spec.upgrade = { ...spec.upgrade, accept: ['in-use/debug'] };
}

/** Starts the workloads on the last two nodes, and waits until each node's agent reaches all pods of the Deployment. */
export async function putToUse(cluster: Pick<TestCluster, 'machine'>): Promise<void> {
  const first = cluster.machine('cp-0');
  await requestCpuForProxy(first);
  await startWorkloads(first, (await nodesOf(cluster)).slice(-2));
  await kubectl(first, '-n', 'kube-system', 'rollout', 'status', 'daemonset/kube-proxy', '--timeout=600s');
  await servedLogs(cluster, isServedSteadily);
}

/**
 * kubeadm's kube-proxy has no CPU request. On a busy control plane it then gets no CPU time for many seconds, and keeps
 * sending requests to pods that have ended. Each operation must also keep this edit by hand.
 */
async function requestCpuForProxy(machine: Machine): Promise<void> {
  await kubectl(machine, '-n', 'kube-system', 'set', 'resources', 'daemonset/kube-proxy', '--requests=cpu=250m');
  // This replaces all pods at once. Their rules stay meanwhile.
  await kubectl(machine, '-n', 'kube-system', 'delete', 'pods', '--selector=k8s-app=kube-proxy', '--wait=false');
}

/**
 * Runs an operation, and returns its result. Expects that the Deployment has answered meanwhile, that all workloads work
 * afterwards, and that nothing has changed on a machine or in kube-system that the operation's plans did not show.
 * `ownMaxPods` has the nodes whose `maxPods` is not that of the patch.
 */
export async function survives<T>(
  cluster: TestCluster,
  operation: () => Promise<T>,
  ownMaxPods: Readonly<Record<string, number>> = {},
): Promise<T> {
  const first = cluster.machine('cp-0');
  const before = await snapshot(cluster.machines(), first);
  const [began, beganAt] = [uptime(), Date.now()];
  const result = await operation();
  await expectWorkloads(first, ownMaxPods);

  const failures = (await servedLogs(cluster))
    .flatMap(({ node, log }) => failuresIn(log).map((failure) => ({ ...failure, node })))
    .filter(({ from }) => from >= began)
    .map(({ node, from, seconds }) => ({ node, seconds, at: new Date(beganAt + (from - began) * 1000) }));
  const longest = Math.max(0, ...failures.map(({ seconds }) => seconds));
  tell(`requests to the Deployment failed ${failures.length} times, for at most ${longest.toFixed(1)} s`);
  expect
    .soft(
      failures.filter(({ seconds }) => seconds > LONGEST_FAILURE_S),
      'failed requests',
    )
    .toEqual([]);

  const after = await snapshot(cluster.machines(), first);
  expect.soft(unshownChanges(before, after, stepsSince(cluster, beganAt)), 'changes that no plan showed').toEqual([]);
  return result;
}

/** Runs a restore on new machines, and returns its result. Expects that all workloads work afterwards, on the same nodes as before. */
export function survivesTotalLoss<T>(cluster: TestCluster, restore: () => Promise<T>): Promise<T> {
  return survivesOutage(cluster, async () => {
    const result = await restore();
    await refillRacks(cluster.machine('cp-0'), (await nodesOf(cluster)).slice(-2));
    return result;
  });
}

/** Runs an operation during which the cluster is down, and returns its result. Expects that all workloads work afterwards, with their data. */
export async function survivesOutage<T>(cluster: TestCluster, operation: () => Promise<T>): Promise<T> {
  const result = await operation();
  await expectWorkloads(cluster.machine('cp-0'));
  await servedLogs(cluster);
  return result;
}

/** Returns the machines that are nodes, sorted by name: control planes come before workers. */
async function nodesOf(cluster: Pick<TestCluster, 'machine'>): Promise<readonly Machine[]> {
  const names = await kubectl(cluster.machine('cp-0'), 'get', 'nodes', '-o', 'jsonpath={.items[*].metadata.name}');
  return names.split(' ').map((name) => cluster.machine(name));
}

/** Waits until the agent of each node gets an answer, and returns the agents' logs. */
async function servedLogs(
  cluster: Pick<TestCluster, 'machine'>,
  isEnough: (log: string) => boolean = () => true,
): Promise<readonly { node: string; log: string }[]> {
  const since = uptime();
  const served = async (node: Machine) => {
    const read = async (): Promise<string> => {
      const log = await node.readFile('/var/log/in-use/requests');
      expect(isServedSince(log, since) && isEnough(log), `the agent on ${node.name} reaches the Deployment`).toBe(true);
      return log;
    };
    return { node: node.name, log: await vi.waitFor(read, { timeout: 180_000, interval: 1_000 }) };
  };
  return Promise.all((await nodesOf(cluster)).map(served));
}

/** Returns the steps of all plans that have run since this time. Each run saves its plan in the vault. */
function stepsSince({ vault }: TestCluster, since: number): readonly ShownStep[] {
  return readdirSync(join(vault, 'plans'))
    .filter((name) => name.endsWith('.json'))
    .map((name) => join(vault, 'plans', name))
    .filter((path) => statSync(path).mtimeMs >= since)
    .flatMap(
      (path) => (JSON.parse(readFileSync(path, 'utf8')) as { plan: { steps: readonly ShownStep[] } }).plan.steps,
    );
}
