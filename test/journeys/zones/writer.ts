import { once } from 'node:events';
import { connect, type TLSSocket } from 'node:tls';
import { expect, vi } from 'vitest';
import type { Machine } from '../../../lab/index.ts';
import { type ApiAccess, apiClient, operatorAccess } from '../../e2e/api-client.ts';
import { type ApiLoad, type Gaps, startApiLoad } from '../../e2e/api-load.ts';
import { seconds, tell } from '../../e2e/ha-cluster.ts';
import { hostsOf, type TestCluster } from '../../e2e/harness.ts';

const PAUSE_MS = 200;
const RELAY = { unit: 'writer-relay', port: 17_445 };

/** A client that reads and writes through the worker's own load balancer. */
export interface Writer {
  /** Runs an action and some further writes. Prints and returns the longest gaps, and the requests that have failed. */
  readonly measure: (what: string, action: () => Promise<unknown>) => Promise<Gaps & { failed: readonly string[] }>;
  /** Cuts a control plane's power. Returns the milliseconds until the worker's haproxy has closed an idle connection to it, such as a kubelet's watch. */
  readonly cutPower: (machine: Machine) => Promise<number>;
}

/** Runs `action` under a writer on worker-0, and expects that each control plane has all acknowledged writes afterwards. `label` must be new in the cluster. */
export async function underWriter(
  cluster: TestCluster,
  label: string,
  action: (writer: Writer) => Promise<unknown>,
): Promise<void> {
  const worker = cluster.machine('worker-0');
  const access = await operatorAccess(cluster);
  // The client runs on this computer, so a relay carries its connections to the worker's loopback.
  const relay = ['socat', `TCP-LISTEN:${RELAY.port},fork,reuseaddr,nodelay`, 'TCP:127.0.0.1:7445,nodelay'];
  await worker.exec(['systemd-run', '--collect', `--unit=${RELAY.unit}`, ...relay]);
  try {
    await expect.poll(async () => (await worker.exec(['ss', '-Hltn'])).stdout).toContain(`:${RELAY.port} `);
    const server = `https://${worker.address}:${RELAY.port}`;
    const load = await startApiLoad(
      { ...access, server, servername: 'kubernetes' },
      { name: label, pauseMs: PAUSE_MS },
    );
    const cutPower = async (machine: Machine): Promise<number> => {
      const socket = await vi.waitFor(() => connectionTo(machine, worker, access), { timeout: 60_000, interval: 0 });
      const closed = new Promise((resolve) => socket.on('error', () => {}).on('close', resolve));
      const began = performance.now();
      // The kernel of a lab machine outlives its power cut, and would reset the connections of its killed processes. A real machine sends nothing.
      await machine.exec(['ip', 'link', 'set', 'host0', 'down']);
      const [ms] = await Promise.all([closed.then(() => performance.now() - began), machine.powerOff()]);
      tell(`the connection to ${machine.name} was closed after ${seconds(ms)}`);
      return ms;
    };
    await action({ measure: (what, act) => measure(load, what, act), cutPower }).finally(load.stop);
    tell(`${load.acknowledged.size} writes were acknowledged`);
    for (const { address } of hostsOf(cluster, 'control-plane')) {
      const client = apiClient({ ...access, server: `https://${address}:6443` }, { label });
      expect(await load.lost(client).finally(client.close), address).toEqual([]);
    }
  } finally {
    await worker.exec(['systemctl', 'stop', RELAY.unit]);
  }
}

/** Connects through the worker's load balancer, and rejects if that has chosen another API server. */
async function connectionTo(server: Machine, worker: Machine, { ca }: ApiAccess): Promise<TLSSocket> {
  const socket = connect({ host: worker.address, port: RELAY.port, servername: 'kubernetes', ca });
  await once(socket, 'secureConnect');
  if (socket.getPeerX509Certificate()?.checkHost(server.name) !== undefined) return socket.resume();
  socket.destroy();
  throw new Error(`the load balancer has not chosen ${server.name}`);
}

async function measure(load: ApiLoad, what: string, action: () => Promise<unknown>): ReturnType<Writer['measure']> {
  const [before, began] = [new Map(load.failures), performance.now()];
  load.begin();
  await action();
  // A request that hangs counts as failed only after its time limit of 5 s.
  const wanted = load.acknowledged.size + 6_000 / PAUSE_MS;
  await expect.poll(() => load.acknowledged.size, { timeout: 120_000 }).toBeGreaterThanOrEqual(wanted);
  const { reads, writes } = load.longest();
  const failed = [...load.failures].flatMap(([why, count]) => {
    const more = count - (before.get(why) ?? 0);
    return more === 0 ? [] : [`${more} × ${why}`];
  });
  const gaps = `longest gap of reads ${seconds(reads)}, of writes ${seconds(writes)}`;
  tell(`${what}: ${seconds(performance.now() - began)}; ${gaps}; failed: ${failed.join(', ') || 'none'}`);
  expect(load.wrong).toEqual([]);
  return { reads, writes, failed };
}
