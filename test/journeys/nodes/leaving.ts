import { expect } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import { expectEvictions } from '../../contract/kube-eviction.ts';
import { apiClient, operatorAccess } from '../../e2e/api-client.ts';
import { startApiLoad } from '../../e2e/api-load.ts';
import { specOf, type TestCluster } from '../../e2e/harness.ts';
import { applyObjects } from '../../e2e/upgrade-cases.ts';
import { ctl } from '../commands.ts';
import type { Case } from '../journey.ts';
import { becomesHealthy } from '../settled.ts';
import { contractSubject, GPU, IMAGE, kubeletOf, nodeOf, setKubelets, unwrapped } from './fixture.ts';

/** Returns two pods, one for each worker, and a budget that says how many of them must stay ready. */
const workload = (minAvailable: number): string => `
apiVersion: apps/v1
kind: Deployment
metadata: { name: leaving }
spec:
  replicas: 2
  selector: { matchLabels: { app: leaving } }
  template:
    metadata: { labels: { app: leaving } }
    spec:
      terminationGracePeriodSeconds: 1
      topologySpreadConstraints:
        - { maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: { matchLabels: { app: leaving } } }
      containers:
        - name: pause
          image: ${IMAGE}
          command: ["sleep", "3600"]
          volumeMounts: [{ name: scratch, mountPath: /scratch }]
      volumes: [{ name: scratch, emptyDir: {} }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: leaving-budget }
spec: { minAvailable: ${minAvailable}, selector: { matchLabels: { app: leaving } } }
`;

/** The cluster has two workers before these cases, and one afterwards. */
export const leavingCases: readonly Case[] = [
  {
    name: 'a worker stays while a budget holds its pods, and is uncordoned when it is listed again',
    run: async (cluster) => {
      await expectEvictions({ ...(await contractSubject(cluster)), on: hostId('cp-0'), image: IMAGE });
      await using _pods = await deploy(cluster, 2);
      expect(await placed(cluster)).toEqual([GPU, 'worker-0']);
      await expectHeldByBudget(cluster);
      expect((await cluster.keelsonEnds(2, ['plan', '--detailed-exitcode'])).stdout).toContain('uncordon');
      await cluster.keelsonEnds(0, ['apply', '--yes']);
      expect((await nodeOf(cluster, GPU)).spec.unschedulable).toBeUndefined();
    },
  },
  {
    name: 'a worker is left out while it is down, and gets what it has missed when it is back',
    run: async (cluster) => {
      const maxPodsOf = async (node: string): Promise<number> => (await kubeletOf(cluster, node)).maxPods;
      await cluster.machine('worker-1').powerOff();
      try {
        setKubelets(cluster, { maxPods: 66 });
        const { stderr } = await cluster.keelsonEnds(1, ['apply', '--yes']);
        expect(unwrapped(stderr)).toMatch(/error\[host\.unreachable\].*on gpu-0/);
        expect([await maxPodsOf('cp-0'), await maxPodsOf('worker-0')]).toEqual([66, 66]);
        expect((await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode'])).stdout).toContain('gpu-0');
      } finally {
        await cluster.machine('worker-1').boot();
      }
      await cluster.keelsonEnds(0, ['apply', '--yes']);
      await expect.poll(() => maxPodsOf(GPU), { timeout: 60_000, interval: 1_000 }).toBe(66);
      await becomesHealthy(cluster);
    },
  },
  {
    name: 'a worker leaves when the budget lets its pods go, and no write of a client is lost',
    needed: true,
    run: async (cluster) => {
      // The assertions are soft: the later cases need only the removal.
      await using _pods = await deploy(cluster, 1);
      expect.soft(await placed(cluster)).toEqual([GPU, 'worker-0']);
      cluster.editConfig(({ spec }) => spec.hosts.pop());
      await applyUnderLoad(cluster);
      // The later cases do not need the machine, and the computer is short of CPUs.
      await cluster.machine('worker-1').powerOff();
      expect.soft(await ctl(cluster, 'get', 'nodes', '-o', 'name')).toBe('node/cp-0\nnode/worker-0\n');
      await ctl(cluster, 'rollout', 'status', 'deployment/leaving', '--timeout=60s');
      expect.soft(await placed(cluster)).toEqual(['worker-0', 'worker-0']);
    },
  },
];

/** The pods are gone when the result is disposed of. Their budget would stop later drains. */
async function deploy(cluster: TestCluster, minAvailable: number): Promise<AsyncDisposable> {
  await applyObjects(cluster.machine('cp-0'), workload(minAvailable));
  await ctl(cluster, 'rollout', 'status', 'deployment/leaving', '--timeout=90s');
  const remove = ['delete', 'deployment/leaving', 'pdb/leaving-budget', '--cascade=foreground'];
  return {
    [Symbol.asyncDispose]: async () => {
      await ctl(cluster, ...remove);
    },
  };
}

async function placed(cluster: TestCluster): Promise<string[]> {
  const nodes = await ctl(cluster, 'get', 'pods', '-l', 'app=leaving', '-o', 'jsonpath={.items[*].spec.nodeName}');
  return nodes.split(' ').toSorted();
}

/** Tries to remove the worker, and then lists it again. */
async function expectHeldByBudget(cluster: TestCluster): Promise<void> {
  const { hosts } = specOf(cluster);
  cluster.editConfig(({ spec }) => Object.assign(spec, { hosts: hosts.slice(0, -1), timeouts: { drain: '15s' } }));
  try {
    const { error } = await cluster.document(1, ['apply', '--yes']);
    expect(error.code).toBe('drain.budget');
    expect(error.message).toMatch(/default\/leaving-\S+:.*leaving-budget needs 2 healthy pods and has 2 currently/s);
    expect((await nodeOf(cluster, GPU)).spec.unschedulable).toBe(true);
    expect(await placed(cluster)).toEqual([GPU, 'worker-0']);
  } finally {
    cluster.editConfig(({ spec }) => Object.assign(spec, { hosts, timeouts: undefined }));
  }
}

async function applyUnderLoad(cluster: TestCluster): Promise<void> {
  const access = await operatorAccess(cluster);
  const load = await startApiLoad(access, { name: 'drain' });
  try {
    await cluster.keelsonEnds(0, ['apply', '--yes']);
  } finally {
    await load.stop();
  }
  expect.soft(load.wrong).toEqual([]);
  expect.soft(load.acknowledged.size).toBeGreaterThan(50);
  const client = apiClient(access, { label: 'drain' });
  try {
    expect.soft(await load.lost(client)).toEqual([]);
  } finally {
    client.close();
  }
}
