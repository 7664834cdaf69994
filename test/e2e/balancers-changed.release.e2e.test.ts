import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { apiClient, operatorAccess } from './api-client.ts';
import { type ApiLoad, startApiLoad } from './api-load.ts';
import type { ClusterYaml, TestCluster } from './harness.ts';
import { createNodes, holderOf, kubectl, withVirtualIp } from './nodes.ts';

const LONGEST_GAP_MS = 10_000;

/**
 * Watches which machines have the address, and returns those that had it together when the watch ends. A short overlap does not count: a new holder may be
 * there before the old one has heard of it.
 */
function watchHolders(cluster: TestCluster, address: string): () => Promise<readonly string[]> {
  const together: string[] = [];
  let going = true;
  const watching = (async () => {
    for (let last = ''; going; ) {
      // A machine that loses its power while it is asked gives no answer.
      const holders = await holderOf(cluster, address).catch(() => []);
      const now = holders.toSorted().join(' and ');
      if (now === last && now.includes(' and ')) together.push(now);
      last = now;
      await sleep(200);
    }
  })();
  return async () => {
    going = false;
    await watching;
    return together;
  };
}

describe('a load balancer’s own machines', () => {
  let cluster: TestCluster;
  let address = '';
  let load: ApiLoad;
  let all: ClusterYaml[];
  let stopWatching: () => Promise<readonly string[]>;
  beforeAll(async () => {
    cluster = await createNodes({
      name: 'e2e-lb-changed',
      machines: ['cp-0', 'lb-0', 'lb-1', 'lb-2', 'lb-3'].map((name) => ({ name })),
      config: (file, lab) => {
        address = withVirtualIp(file, lab);
        file.spec.controlPlane.endpoint = `${address}:6443`;
        file.spec.controlPlane.loadBalancer.hosts = 'load-balancer';
        for (const host of file.spec.hosts) if (host.name.startsWith('lb')) host.roles = ['load-balancer'];
        all = file.spec.hosts;
        file.spec.hosts = all.filter(({ name }) => ['cp-0', 'lb-0', 'lb-1'].includes(name));
      },
    });
    await cluster.install();
    load = await startApiLoad(await operatorAccess(cluster), { name: 'balancers' });
    stopWatching = watchHolders(cluster, address);
  }, 400_000);
  afterAll(async () => {
    await stopWatching?.();
    await load?.stop();
    await cluster?.[Symbol.asyncDispose]();
  });

  const list = (...names: readonly string[]): void =>
    cluster.editConfig((file) => {
      file.spec.hosts = all.filter(({ name }) => name === 'cp-0' || names.includes(name));
    });
  const at = (name: string): string => cluster.machine(name).address;
  const peersOf = async (name: string): Promise<string[]> =>
    [...(await cluster.machine(name).readFile('/etc/keepalived/keepalived.conf')).matchAll(/^ {4}([\d.]+)$/gm)].map(
      ([, peer = '']) => peer,
    );
  const sh = async (name: string, text: string): Promise<string> =>
    (await cluster.machine(name).exec(['sh', '-c', text], { allowFailure: true })).stdout.trim();
  /** Applies while the load reads and writes through the virtual IP. Expects short gaps, and nothing left to do. */
  const apply = async (what: string, ...flags: readonly string[]): Promise<void> => {
    load.begin();
    await cluster.keelsonEnds(0, ['apply', '--yes', ...flags]);
    const { reads, writes } = load.longest();
    process.stdout.write(`${what}: longest gap of reads ${Math.round(reads)} ms, of writes ${Math.round(writes)} ms\n`);
    expect(Math.max(reads, writes)).toBeLessThan(LONGEST_GAP_MS);
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
  };
  const isCleared = async (name: string): Promise<void> => {
    const left = 'ls -d /etc/keelson /etc/haproxy/haproxy.cfg /etc/keepalived/*.conf /etc/keepalived/*.sh 2>/dev/null';
    expect(await sh(name, `${left}; systemctl is-active haproxy keepalived | sort -u`), name).toBe('inactive');
  };

  it('are joined by a third, of which the others hear', { timeout: 300_000 }, async () => {
    list('lb-0', 'lb-1', 'lb-2');
    await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
    await apply('one more');
    expect(await holderOf(cluster, address)).toEqual(['lb-0']);
    expect([await peersOf('lb-0'), await peersOf('lb-2')]).toEqual([
      [at('lb-1'), at('lb-2')],
      [at('lb-0'), at('lb-1')],
    ]);
  });

  it('lose the one that has the virtual IP', { timeout: 300_000 }, async () => {
    list('lb-1', 'lb-2');
    expect((await cluster.keelsonEnds(2, ['plan', '--detailed-exitcode'])).stdout).toMatch(
      /^Taken out of the cluster permanently\n {2}- lb-0 .*, load balancer \[destructive\]/m,
    );
    await apply('the holder leaves');
    expect(await holderOf(cluster, address)).toEqual(['lb-1']);
    expect([await peersOf('lb-1'), await peersOf('lb-2')]).toEqual([[at('lb-2')], [at('lb-1')]]);
    await isCleared('lb-0');
  });

  it('are all replaced in one go, when each is named', { timeout: 300_000 }, async () => {
    list('lb-0', 'lb-3');
    // The vault forgot the host key of lb-0 when that machine left.
    await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
    expect((await cluster.keelsonEnds(5, ['apply', '--yes'])).stderr).toContain('leave.unnamed');
    await apply('all are replaced', '--remove', 'lb-1', '--remove', 'lb-2');
    expect(await holderOf(cluster, address)).toEqual(['lb-0']);
    await isCleared('lb-1');
    await isCleared('lb-2');
  });

  // The test is long because the other machines look for two minutes whether the dead one comes back.
  it('lose one that is dead, and none that is only out of the operator’s sight', { timeout: 500_000 }, async () => {
    list('lb-0');
    await cluster.machine('lb-3').partition({ from: [], operator: true });
    expect((await cluster.keelsonEnds(5, ['apply', '--yes'])).stderr).toContain('leave.not-dead');
    await cluster.machine('lb-3').powerOff();
    await apply('one is dead');
    expect(await holderOf(cluster, address)).toEqual(['lb-0']);
    expect(await peersOf('lb-0')).toEqual([]);
  });

  it('never had the address twice, and lost no write that was acknowledged', async () => {
    expect(await stopWatching()).toEqual([]);
    await load.stop();
    expect(load.wrong).toEqual([]);
    expect(load.acknowledged.size).toBeGreaterThan(100);
    const client = apiClient(await operatorAccess(cluster), { label: 'balancers' });
    expect(await load.lost(client)).toEqual([]);
    client.close();
    expect((await kubectl(cluster.machine('cp-0'), 'get', 'nodes', '-o', 'name')).trim()).toBe('node/cp-0');
  });
});
