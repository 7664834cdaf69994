import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { apiClient, operatorAccess } from '../../e2e/api-client.ts';
import { type ApiLoad, startApiLoad } from '../../e2e/api-load.ts';
import type { TestCluster } from '../../e2e/harness.ts';
import type { Case } from '../journey.ts';
import { proxiesCatchUp } from '../settled.ts';
import { expectCleared, expectOnlyNode, listBalancers } from './dedicated.ts';
import { holders, KEEPALIVED_CONFIG, LONGEST_GAP_MS } from './machines.ts';

export const changesCase: Case = {
  name: 'dedicated load balancers join, leave, are replaced and die under a writer, and never have the virtual IP twice',
  run: async (cluster) => {
    const access = await operatorAccess(cluster);
    const load = await startApiLoad(access, { name: 'balancers' });
    const watch = watchHolders(cluster);
    try {
      await addThird(cluster, load);
      await removeHolder(cluster, load);
      await replaceAll(cluster, load);
      await removeDead(cluster, load);
    } finally {
      await Promise.all([watch.stop(), load.stop()]);
    }
    expect(watch.together).toEqual([]);
    expect(load.wrong).toEqual([]);
    expect(load.acknowledged.size).toBeGreaterThan(100);
    const client = apiClient(access, { label: 'balancers' });
    try {
      expect(await load.lost(client)).toEqual([]);
    } finally {
      client.close();
    }
    await expectOnlyNode(cluster);
    await proxiesCatchUp(cluster);
  },
};

async function addThird(cluster: TestCluster, load: ApiLoad): Promise<void> {
  listBalancers(cluster, ['lb-0', 'lb-1', 'lb-2']);
  await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
  await applyUnderLoad(cluster, load, 'one more');
  expect(await holders(cluster)).toEqual(['lb-0']);
  await expectPeers(cluster, 'lb-0', ['lb-1', 'lb-2']);
  await expectPeers(cluster, 'lb-2', ['lb-0', 'lb-1']);
}

async function removeHolder(cluster: TestCluster, load: ApiLoad): Promise<void> {
  listBalancers(cluster, ['lb-1', 'lb-2']);
  expect((await cluster.keelsonEnds(2, ['plan', '--detailed-exitcode'])).stdout).toMatch(
    /^Taken out of the cluster permanently\n {2}- lb-0 .*, load balancer \[destructive\]/m,
  );
  await applyUnderLoad(cluster, load, 'the holder leaves');
  expect(await holders(cluster)).toEqual(['lb-1']);
  await expectPeers(cluster, 'lb-1', ['lb-2']);
  await expectPeers(cluster, 'lb-2', ['lb-1']);
  await expectCleared(cluster.machine('lb-0'));
}

async function replaceAll(cluster: TestCluster, load: ApiLoad): Promise<void> {
  listBalancers(cluster, ['lb-0', 'lb-3']);
  // The vault forgot the host key of lb-0 when that machine left.
  await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
  expect((await cluster.keelsonEnds(5, ['apply', '--yes'], { onlyYes: true })).stderr).toContain('leave.unnamed');
  await applyUnderLoad(cluster, load, 'all are replaced', ['--remove', 'lb-1', '--remove', 'lb-2']);
  expect(await holders(cluster)).toEqual(['lb-0']);
  await expectCleared(cluster.machine('lb-1'));
  await expectCleared(cluster.machine('lb-2'));
}

/** This takes long, because keelson waits two minutes in case the dead machine comes back. */
async function removeDead(cluster: TestCluster, load: ApiLoad): Promise<void> {
  listBalancers(cluster, ['lb-0']);
  // A machine is not dead while only the operator cannot reach it.
  await cluster.machine('lb-3').partition({ from: [], operator: true });
  try {
    expect((await cluster.keelsonEnds(5, ['apply', '--yes'])).stderr).toContain('leave.not-dead');
  } finally {
    await cluster.machine('lb-3').powerOff();
  }
  await applyUnderLoad(cluster, load, 'one is dead');
  expect(await holders(cluster)).toEqual(['lb-0']);
  await expectPeers(cluster, 'lb-0', []);
}

/** Applies while the load reads and writes through the virtual IP. Expects short gaps, and nothing left to do. */
async function applyUnderLoad(
  cluster: TestCluster,
  load: ApiLoad,
  what: string,
  flags: readonly string[] = [],
): Promise<void> {
  load.begin();
  await cluster.keelsonEnds(0, ['apply', '--yes', ...flags]);
  const { reads, writes } = load.longest();
  process.stdout.write(`${what}: longest gap of reads ${Math.round(reads)} ms, of writes ${Math.round(writes)} ms\n`);
  expect(Math.max(reads, writes), what).toBeLessThan(LONGEST_GAP_MS);
  await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
}

async function expectPeers(cluster: TestCluster, name: string, peers: readonly string[]): Promise<void> {
  const config = await cluster.machine(name).readFile(KEEPALIVED_CONFIG);
  const found = [...config.matchAll(/^ {4}([\d.]+)$/gm)].map(([, address]) => address);
  expect(found, `the peers of ${name}`).toEqual(peers.map((peer) => cluster.machine(peer).address));
}

/** Records the machines that have the virtual IP together. A short overlap does not count: a new holder may be there before the old one has heard of it. */
function watchHolders(cluster: TestCluster): { together: readonly string[]; stop: () => Promise<void> } {
  const together: string[] = [];
  let going = true;
  const watching = (async () => {
    for (let last = ''; going;) {
      // A machine that loses its power while it is asked gives no answer.
      const now = (await holders(cluster).catch((): string[] => [])).toSorted().join(' and ');
      if (now === last && now.includes(' and ')) together.push(now);
      last = now;
      await sleep(200);
    }
  })();
  return {
    together,
    stop: async () => {
      going = false;
      await watching;
    },
  };
}
