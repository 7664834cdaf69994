import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Machine } from '../../lab/index.ts';
import { type ApiAccess, apiClient, operatorAccess } from './api-client.ts';
import { type ApiLoad, startApiLoad } from './api-load.ts';
import type { ClusterYaml, TestCluster } from './harness.ts';
import { createNodes, holderOf, kubectl, withVirtualIp } from './nodes.ts';

const LABEL = 'changes';
/** The longest time until the cluster misses a machine that has lost its power. */
const MISSED_MS = 120_000;

describe('control planes of a cluster in use', () => {
  let cluster: TestCluster;
  let access: ApiAccess;
  let load: ApiLoad;
  let virtualIp: string;
  /** The entries of all lab machines in cluster.yaml, by name. */
  const entries = new Map<string, ClusterYaml>();
  beforeAll(async () => {
    cluster = await createNodes({
      name: 'e2e-changes',
      machines: ['cp-0', 'cp-1', 'cp-2', 'cp-3'].map((name) => ({ name })),
      config: (file, lab) => {
        virtualIp = withVirtualIp(file, lab);
        for (const host of file.spec.hosts) entries.set(host.name, host);
        file.spec.hosts = file.spec.hosts.filter(({ name }: { name: string }) => name !== 'cp-3');
      },
    });
    await cluster.install();
    access = await operatorAccess(cluster);
    load = await startApiLoad(access, { name: LABEL });
  }, 400_000);
  afterAll(async () => {
    await load?.stop();
    await cluster?.[Symbol.asyncDispose]();
  });

  const machine = (name: string): Machine => cluster.machine(name);
  const lists = (...names: readonly string[]): void =>
    cluster.editConfig((file) => {
      file.spec.hosts = names.map((name) => entries.get(name));
    });
  const nodes = async (through: string): Promise<string[]> =>
    (await kubectl(machine(through), 'get', 'nodes', '-o', 'jsonpath={.items[*].metadata.name}')).split(' ').sort();
  const apply = async (what: string, ...flags: readonly string[]): Promise<void> => {
    load.begin();
    const began = performance.now();
    await cluster.keelsonEnds(0, ['apply', '--yes', ...flags]);
    const { reads, writes } = load.longest();
    const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;
    process.stdout.write(
      `${what}: ${seconds(performance.now() - began)}; longest gap of reads ${seconds(reads)}, of writes ${seconds(writes)}\n`,
    );
    expect(load.wrong).toEqual([]);
  };
  /** Waits until keelson plans again: it refuses until the cluster misses the machine that is gone. */
  const untilMissed = async (): Promise<void> => {
    const planned = async (): Promise<number> => (await cluster.keelson(['plan', '--detailed-exitcode'])).exitCode;
    await expect.poll(planned, { timeout: MISSED_MS, interval: 5_000 }).toBe(2);
  };
  const expectSettled = async (names: readonly string[], voters: number): Promise<void> => {
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
    const report = await cluster.document(0, ['status']);
    expect(report).toMatchObject({ healthy: true, etcd: { quorum: { voters, learners: 0, healthy: voters } } });
    expect(report.kubernetes.nodes.map(({ name }: { name: string }) => name).sort()).toEqual([...names].sort());
    const inventory = JSON.parse(readFileSync(join(cluster.vault, 'inventory.json'), 'utf8'));
    expect(inventory.hosts.map(({ name }: { name: string }) => name).sort()).toEqual([...names].sort());
    const known = readFileSync(join(cluster.vault, 'known_hosts'), 'utf8');
    for (const { name, address } of cluster.machines())
      expect(known.includes(`${address} `), name).toBe(names.includes(name));
  };
  /**
   * Expects that nothing of the cluster is left: no keys, records, programs, firewall rules or pod network. `.kubelet-keep` belongs to the kubelet's package.
   */
  const expectBare = async (name: string): Promise<void> => {
    const script = [
      'find /etc/kubernetes /etc/keelson /var/lib/etcd /var/lib/kubelet /etc/haproxy/haproxy.cfg /etc/keepalived/keepalived.conf -type f ! -name .kubelet-keep 2>/dev/null',
      'for p in kubelet etcd kube-apiserver kube-proxy haproxy keepalived; do pidof "$p" >/dev/null && echo "$p runs"; done',
      'iptables-save 2>/dev/null | grep -E "KUBE-|FLANNEL|CNI-"',
      'ip -o link show | grep -E "cni0|flannel"',
      `ip -o addr show to ${virtualIp}`,
      'true',
    ].join('; ');
    expect((await machine(name).exec(['sh', '-c', script])).stdout, name).toBe('');
  };

  it('the healthy first control plane is replaced by one that is listed before all others', {
    timeout: 400_000,
  }, async () => {
    lists('cp-3', 'cp-1', 'cp-2');
    await cluster.keelsonEnds(0, ['hosts', 'trust', 'cp-3', '--yes']);
    const plan = await cluster.keelsonEnds(2, ['plan', '--detailed-exitcode']);
    expect(plan.stdout).toMatch(/Taken out of the cluster permanently\n {2}- cp-0 /);
    await apply('the first control plane is replaced');
    expect(await nodes('cp-1')).toEqual(['cp-1', 'cp-2', 'cp-3']);
    await expect.poll(() => holderOf(cluster, virtualIp), { timeout: 20_000 }).toEqual(['cp-3']);
    await expectSettled(['cp-3', 'cp-1', 'cp-2'], 3);
    await expectBare('cp-0');
  });

  it('a dead control plane is replaced, by a machine that was in the cluster before', {
    timeout: 500_000,
  }, async () => {
    await machine('cp-3').powerOff();
    lists('cp-0', 'cp-1', 'cp-2');
    await cluster.keelsonEnds(0, ['hosts', 'trust', 'cp-0', '--yes']);
    // The cluster does not know at once that the machine is dead.
    const early = await cluster.keelson(['plan', '-o', 'json']);
    expect(JSON.parse(early.stdout).refusals.map(({ code }: { code: string }) => code)).toContain('leave.not-dead');
    expect(early.exitCode).toBe(5);
    await untilMissed();
    await apply('a dead control plane is replaced');
    expect(await nodes('cp-1')).toEqual(['cp-0', 'cp-1', 'cp-2']);
    await expectSettled(['cp-0', 'cp-1', 'cp-2'], 3);
  });

  it('another machine takes the name and the place of a control plane that is gone', {
    timeout: 500_000,
  }, async () => {
    const machineId = (): Promise<string> =>
      kubectl(machine('cp-1'), 'get', 'node', 'cp-0', '-o', 'jsonpath={.status.nodeInfo.machineID}');
    const old = await machineId();
    await cluster.lab.exchange('cp-0');
    expect((await cluster.keelsonEnds(5, ['apply', '--yes'])).stderr).toContain('host.key-changed');
    await cluster.keelsonEnds(0, ['hosts', 'trust', '--replace', 'cp-0', '--yes']);
    await untilMissed();
    await apply('a control plane is replaced by one of its name');
    expect(await machineId()).toBe((await machine('cp-0').readFile('/etc/machine-id')).trim());
    expect(await machineId()).not.toBe(old);
    await expect.poll(() => holderOf(cluster, virtualIp), { timeout: 20_000 }).toEqual(['cp-0']);
    await expectSettled(['cp-0', 'cp-1', 'cp-2'], 3);
  });

  it('two machines at once leave only when each is named', { timeout: 400_000 }, async () => {
    lists('cp-1');
    const refused = await cluster.keelson(['apply', '--yes', '--remove', 'cp-0']);
    expect(refused.exitCode).toBe(5);
    expect(refused.stderr).toContain('--remove cp-0 --remove cp-2');
    await apply('two control planes leave', '--remove', 'cp-0', '--remove', 'cp-2');
    await expectSettled(['cp-1'], 1);
    await expectBare('cp-0');
    await expectBare('cp-2');
  });

  it('no write that was acknowledged is lost', async () => {
    await sleep(1_000);
    await load.stop();
    expect(load.wrong).toEqual([]);
    expect(load.acknowledged.size).toBeGreaterThan(200);
    const server = apiClient({ ...access, server: `https://${machine('cp-1').address}:6443` }, { label: LABEL });
    expect(await load.lost(server)).toEqual([]);
    server.close();
  });
});
