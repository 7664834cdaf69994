import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { apiClient, operatorAccess } from '../../e2e/api-client.ts';
import { startApiLoad } from '../../e2e/api-load.ts';
import { type ClientCredentials, clientCredentials, etcdGateway } from '../../e2e/etcd-gateway.ts';
import { seconds, tell } from '../../e2e/ha-cluster.ts';
import { hostsOf, type TestCluster } from '../../e2e/harness.ts';
import { survives } from '../../e2e/in-use/index.ts';
import { type LoadReport, startLoad } from '../../e2e/load.ts';
import { expectNothingLost } from '../../e2e/watched-cluster.ts';
import type { Case } from '../journey.ts';
import { MEMBERS } from './machines.ts';

const LONGEST_GAP_MS = 5_000;

export const etcdCaCase: Case = {
  name: 'etcd’s CA is replaced with one rolling restart: no write is lost, and the old certificates are refused',
  run: async (cluster) => {
    const machine = cluster.machine('etcd-0');
    const former = await clientCredentials(machine);
    const loads = await underApiLoad(cluster, () => threePasses(cluster, former));
    const members = await cluster.gateways(MEMBERS);
    for (const load of loads) await expectNothingLost(members, load);

    const { ca } = await clientCredentials(machine);
    expect(ca).toBe(readFileSync(join(cluster.vault, 'etcd-ca.crt'), 'utf8'));
    expect(ca).not.toBe(former.ca);
    await expect(writeWith(cluster, { ...former, ca })).rejects.toThrow(/alert|certificate|socket|ECONNRESET/i);
  },
};

/** Runs the passes one by one, and returns what was written to etcd during each. */
async function threePasses(cluster: TestCluster, former: ClientCredentials): Promise<readonly LoadReport[]> {
  const progress = async () => (await cluster.document(0, ['rotate', '--status'])).rotation;
  const first = await processes(cluster);
  const restarted = async () => (await processes(cluster)).filter((pid, n) => pid !== first[n]).length;

  const trust = await underLoad(cluster, 'trust', () => onePass(cluster, 'pass 2 of 3'));
  expect(await progress()).toMatchObject({ pass: 'trust', missing: [] });
  const issue = await underLoad(cluster, 'issue', () => onePass(cluster, 'pass 3 of 3'));
  expect(await progress()).toMatchObject({ pass: 'issue', missing: [] });
  expect(await restarted()).toBe(0);
  // A client that knows only the old CA can still open a connection.
  await writeWith(cluster, former);
  // An ordinary plan goes by the rotation, and has nothing to do.
  expect((await cluster.document(0, ['plan'])).steps).toEqual([]);

  const lastPass = () => cluster.keelsonEnds(0, ['rotate', 'etcd-ca', '--yes'], { timeoutMs: 300_000 });
  const drop = await underLoad(cluster, 'drop', lastPass);
  expect(await progress()).toBeUndefined();
  expect(await restarted()).toBe(first.length);
  return [trust, issue, drop];
}

/** Runs one pass, and declines the next one. */
function onePass(cluster: TestCluster, next: string): Promise<unknown> {
  const answers = [
    { when: /Run this pass/, type: 'y\r' },
    // The terminal draws an answered question again.
    { when: new RegExp(`${next}[^]*Run this pass`), type: 'n\r' },
  ];
  return cluster.atTerminal(['rotate', 'etcd-ca'], answers);
}

/** Writes to etcd all the time while keelson works, with the certificates that the machines have when it begins. */
async function underLoad(cluster: TestCluster, name: string, work: () => Promise<unknown>): Promise<LoadReport> {
  const written = await survives(cluster, async () => {
    const load = startLoad(await cluster.gateways(MEMBERS), { name });
    try {
      await work();
      return await load.stop();
    } finally {
      await load.stop();
    }
  });
  tell(`${name}: longest gap of writes ${seconds(written.longestSilenceMs)}`);
  expect(written.longestSilenceMs).toBeLessThanOrEqual(LONGEST_GAP_MS);
  return written;
}

/** Writes through the API servers during the work, and expects that no acknowledged write is lost. */
async function underApiLoad<T>(cluster: TestCluster, work: () => Promise<T>): Promise<T> {
  const access = await operatorAccess(cluster);
  const load = await startApiLoad(access, { name: 'rotation' });
  const client = apiClient(access, { label: 'rotation' });
  try {
    const result = await work();
    const { reads, writes } = load.longest();
    tell(`through the API servers: longest gap of reads ${seconds(reads)}, of writes ${seconds(writes)}`);
    await load.stop();
    expect(await load.lost(client)).toEqual([]);
    return result;
  } finally {
    await load.stop();
    client.close();
  }
}

/** Writes one key through a new connection. */
async function writeWith(cluster: TestCluster, credentials: ClientCredentials): Promise<void> {
  const gateway = etcdGateway('etcd-0', cluster.machine('etcd-0').address, credentials);
  try {
    await gateway.put('case/former', 'yes');
  } finally {
    gateway.close();
  }
}

/** Returns the process ids of the members and the API servers. */
function processes(cluster: TestCluster): Promise<readonly string[]> {
  const pidOf = async (name: string, program: string) => (await cluster.machine(name).exec(['pidof', program])).stdout;
  return Promise.all([
    ...MEMBERS.map((name) => pidOf(name, 'etcd')),
    ...hostsOf(cluster, 'control-plane').map(({ name }) => pidOf(name, 'kube-apiserver')),
  ]);
}
