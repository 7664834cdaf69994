import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import type { Machine } from '../../lab/index.ts';
import { type ApiAccess, type ApiClient, apiClient, operatorAccess } from './api-client.ts';
import { type ApiLoad, type ApiLoadOptions, startApiLoad } from './api-load.ts';
import type { ClusterYaml, TestCluster, TestClusterOptions } from './harness.ts';
import { createNodes, holderOf, virtualIpOf, withVirtualIp } from './nodes.ts';

export const CONTROL_PLANES = ['cp-0', 'cp-1', 'cp-2'];
/** The time until a fault has no further effect: adverts and checks take some seconds, and an election one or two. */
export const FAULT_MS = 15_000;
/** The longest gap that any single fault may cause. */
const LONGEST_GAP_MS = 10_000;
const ALL_BACK_MS = 120_000;

/** Three control planes and a worker, with a client that reads and writes all the time through the virtual IP. */
export interface HaCluster extends AsyncDisposable {
  readonly cluster: TestCluster;
  readonly virtualIp: string;
  readonly access: ApiAccess;
  readonly load: ApiLoad;
  /** The clients of the API servers: one for each control plane, without the virtual IP. */
  readonly servers: readonly ApiClient[];
  readonly machine: (name: string) => Machine;
  /** The machine that has the virtual IP. */
  readonly holder: () => Promise<Machine>;
  /** Waits until every API server is ready, which it is only with its own etcd. */
  readonly allBack: () => Promise<void>;
  /** Makes a fault, and fails when the longest gap of reads or of writes is over the limit. */
  readonly measured: (fault: string, strike: () => Promise<unknown>) => Promise<void>;
  readonly status: () => Promise<ClusterYaml>;
  /** Stops the client, and looks for every acknowledged write, through the virtual IP and in each of these API servers. */
  readonly expectNothingLost: (among?: readonly ApiClient[]) => Promise<void>;
}

export type HaClusterOptions = Pick<TestClusterOptions, 'source' | 'config' | 'kubernetesVersion' | 'machines'> &
  Pick<ApiLoadOptions, 'pauseMs'>;

/** Makes the machines and their cluster.yaml, which `config` changes before it is written. */
export function createHaNodes(name: string, { config, ...options }: HaClusterOptions): Promise<TestCluster> {
  return createNodes({
    name,
    machines: [...CONTROL_PLANES, 'worker-0'].map((one) => ({ name: one })),
    ...options,
    config: async (file, lab) => {
      withVirtualIp(file, lab);
      await config?.(file, lab);
    },
  });
}

/** Makes the machines and the cluster, and starts the client. */
export async function createHaCluster(name: string, options: HaClusterOptions = {}): Promise<HaCluster> {
  const cluster = await createHaNodes(name, options);
  try {
    tell(`from machines to a cluster in ${seconds((await cluster.install()).ms)}`);
    const ha = await watchHaCluster(cluster, name, options.pauseMs);
    return {
      ...ha,
      [Symbol.asyncDispose]: async () => {
        await ha[Symbol.asyncDispose]();
        await cluster[Symbol.asyncDispose]();
      },
    };
  } catch (error) {
    await cluster[Symbol.asyncDispose]();
    throw error;
  }
}

/** Starts the client on a running cluster. Disposing of the result ends only the client. */
export async function watchHaCluster(cluster: TestCluster, name: string, pauseMs = 100): Promise<HaCluster> {
  const { machine } = cluster;
  const virtualIp = virtualIpOf(cluster.lab);
  const access = await operatorAccess(cluster);
  const servers = CONTROL_PLANES.map((one) =>
    apiClient({ ...access, server: `https://${machine(one).address}:6443` }, { label: name, timeoutMs: 5_000 }),
  );
  const load = await startApiLoad(access, { name, pauseMs });

  const measured = async (fault: string, strike: () => Promise<unknown>): Promise<void> => {
    load.begin();
    const before = new Map(load.failures);
    await strike();
    const { reads, writes } = load.longest();
    const failures = [...load.failures].flatMap(([why, count]) => {
      const more = count - (before.get(why) ?? 0);
      return more === 0 ? [] : [`${more} × ${why}`];
    });
    tell(`${fault}: longest gap of reads ${seconds(reads)}, of writes ${seconds(writes)} (${failures.join(', ')})`);
    expect(load.wrong).toEqual([]);
    expect(reads, `reads, ${fault}`).toBeLessThanOrEqual(LONGEST_GAP_MS);
    expect(writes, `writes, ${fault}`).toBeLessThanOrEqual(LONGEST_GAP_MS);
  };
  return {
    cluster,
    virtualIp,
    access,
    load,
    servers,
    machine,
    holder: async () => {
      await expect.poll(() => holderOf(cluster, virtualIp), { timeout: 20_000 }).toHaveLength(1);
      return machine((await holderOf(cluster, virtualIp))[0] ?? '');
    },
    allBack: async () => {
      for (const [n, server] of servers.entries())
        await expect
          .poll(() => server.ready().catch(() => false), { timeout: ALL_BACK_MS, message: CONTROL_PLANES[n] ?? '' })
          .toBe(true);
      await sleep(3_000);
    },
    measured,
    status: async () => JSON.parse((await cluster.keelson(['status', '-o', 'json'])).stdout),
    expectNothingLost: async (among = servers) => {
      // A fast computer ends the cases before a client with long pauses has written enough.
      await expect.poll(() => load.acknowledged.size, { timeout: 180_000 }).toBeGreaterThan(300);
      await load.stop();
      tell(`${load.acknowledged.size} writes were acknowledged`);
      expect(load.wrong).toEqual([]);
      const through = apiClient(access, { label: name });
      expect(await load.lost(through)).toEqual([]);
      through.close();
      for (const server of among) expect(await load.lost(server)).toEqual([]);
    },
    [Symbol.asyncDispose]: async () => {
      await load.stop();
      for (const server of servers) server.close();
    },
  };
}

export function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}

/** Prints a line among the test's own output. */
export function tell(line: string): void {
  process.stdout.write(`${line}\n`);
}
