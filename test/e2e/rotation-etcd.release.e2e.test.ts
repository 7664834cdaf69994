import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { apiClient, operatorAccess } from './api-client.ts';
import { startApiLoad } from './api-load.ts';
import { clientCredentials, etcdGateway } from './etcd-gateway.ts';
import { seconds, tell } from './ha-cluster.ts';
import type { TestCluster } from './harness.ts';
import { configureForUse, putToUse, survives } from './in-use/index.ts';
import type { LoadReport } from './load.ts';
import { createNodes, withVirtualIp } from './nodes.ts';
import { expectNothingLost, watchCluster } from './watched-cluster.ts';

const MEMBERS = ['etcd-0', 'etcd-1', 'etcd-2'];
const CONTROL_PLANES = ['cp-0', 'cp-1'];
const LONGEST_GAP_MS = 5_000;

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await createNodes({
    name: 'e2e-rotation',
    machines: [...MEMBERS, ...CONTROL_PLANES].map((name) => ({ name })),
    config: (file, lab) => {
      withVirtualIp(file, lab);
      configureForUse(file);
    },
  });
  await cluster.install();
  await putToUse(cluster);
}, 600_000);
afterAll(() => cluster?.[Symbol.asyncDispose]());

/** Writes all the time while keelson works, with the certificates that the machines have when it begins. */
async function underLoad(name: string, work: () => Promise<unknown>): Promise<LoadReport> {
  const { load } = await survives(cluster, async () => {
    const watched = watchCluster(await cluster.gateways(MEMBERS), name);
    await work();
    return watched.stop();
  });
  tell(`${name}: longest gap of writes ${seconds(load.longestSilenceMs)}`);
  expect(load.longestSilenceMs).toBeLessThanOrEqual(LONGEST_GAP_MS);
  return load;
}

/** Returns the process ids of the members and the API servers. */
function processes(): Promise<readonly string[]> {
  const pidOf = async (name: string, program: string) => (await cluster.machine(name).exec(['pidof', program])).stdout;
  return Promise.all([
    ...MEMBERS.map((name) => pidOf(name, 'etcd')),
    ...CONTROL_PLANES.map((name) => pidOf(name, 'kube-apiserver')),
  ]);
}

it('etcd’s CA is replaced with one rolling restart: no write is lost, and the old certificates are refused', {
  timeout: 900_000,
}, async () => {
  const machine = cluster.machine('etcd-0');
  const former = await clientCredentials(machine);
  /** Runs one pass, and lets the next one wait. */
  const onePass = async (next: string) => {
    const answers = [
      { when: /Run this pass/, type: 'y\r' },
      // The terminal draws an answered question again.
      { when: new RegExp(`${next}[^]*Run this pass`), type: 'n\r' },
    ];
    await cluster.atTerminal(['rotate', 'etcd-ca'], answers);
  };
  const progress = async () => (await cluster.document(0, ['rotate', '--status'])).rotation;
  const access = await operatorAccess(cluster);
  const api = await startApiLoad(access, { name: 'rotation' });

  const first = await processes();
  const restarted = async () => (await processes()).filter((pid, n) => pid !== first[n]).length;

  const loads = [await underLoad('trust', () => onePass('pass 2 of 3'))];
  expect(await progress()).toMatchObject({ pass: 'trust', missing: [] });
  loads.push(await underLoad('issue', () => onePass('pass 3 of 3')));
  expect(await progress()).toMatchObject({ pass: 'issue', missing: [] });
  expect(await restarted()).toBe(0);
  // A client that knows only the old CA can still open a connection.
  const unaware = etcdGateway('etcd-0', machine.address, former);
  await unaware.put('case/unaware', 'yes');
  unaware.close();
  // An ordinary plan goes by the rotation, and has nothing to do.
  expect((await cluster.document(0, ['plan'])).steps).toEqual([]);
  loads.push(
    await underLoad('drop', () => cluster.keelsonEnds(0, ['rotate', 'etcd-ca', '--yes'], { timeoutMs: 300_000 })),
  );
  expect(await progress()).toBeUndefined();
  expect(await restarted()).toBe(first.length);

  const { reads, writes } = api.longest();
  tell(`through the API servers: longest gap of reads ${seconds(reads)}, of writes ${seconds(writes)}`);
  await api.stop();
  const client = apiClient(access, { label: 'rotation' });
  expect(await api.lost(client)).toEqual([]);
  client.close();
  const members = await cluster.gateways(MEMBERS);
  for (const load of loads) await expectNothingLost(members, load);

  const present = await clientCredentials(machine);
  expect(present.ca).toBe(readFileSync(join(cluster.vault, 'etcd-ca.crt'), 'utf8'));
  expect(present.ca).not.toBe(former.ca);
  const late = etcdGateway('etcd-0', machine.address, { ...former, ca: present.ca });
  await expect(late.put('case/former', 'no')).rejects.toThrow(/alert|certificate|socket|ECONNRESET/i);
  late.close();
  expect((await cluster.document(0, ['plan'])).steps).toEqual([]);
});
