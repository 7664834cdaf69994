import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import type { Machine } from '../../lab/index.ts';
import { pinImages } from '../../src/ports/commands/software/software.ts';
import { createTestCluster, type TestCluster } from './harness.ts';
import { ended } from './keelson-process.ts';
import { sh } from './plain-kubeadm.ts';

const MANIFEST = '/etc/kubernetes/manifests/etcd.yaml';
const CTR = 'ctr -n k8s.io';
/** The machines whose firewalls drop the transfers of others. There are two, because the machine that asks first gets a file through SSH anyway. */
const WALLED = ['etcd-0', 'etcd-4'];

describe('five bare machines that get a bundle', () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    const machines = [0, 1, 2, 3, 4].map((n) => ({ name: `etcd-${n}` }));
    cluster = await createTestCluster({ name: 'e2e-transfer', source: 'bundle', machines });
    for (const machine of cluster.machines()) {
      const verdict = WALLED.includes(machine.name) ? 'drop' : 'accept';
      const rules = `tcp dport 22 counter; tcp dport 10271 counter ${verdict};`;
      const table = `table inet test {\n chain in { type filter hook input priority 0; ${rules} }\n}\n`;
      await machine.exec(['nft', '-f', '-'], { stdin: table });
    }
  }, 600_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  const sshBytes = async (machine: Machine): Promise<number> =>
    Number(/bytes (\d+)/.exec(await sh(machine, 'nft list table inet test'))?.[1]);

  it('pass its files on, except to those behind a firewall, and keep no process for it', {
    timeout: 600_000,
  }, async () => {
    const { stderr } = await cluster.install();
    const notes = stderr.matchAll(/^\[(\S+)\].* from etcd-\d on TCP port 10271, so this computer sends/gm);
    const tables = await Promise.all(WALLED.map((name) => sh(cluster.machine(name), 'nft list table inet test')));
    const blocked = WALLED.filter((_, n) => /bytes [1-9]\d* drop/.test(tables[n] ?? ''));
    expect(blocked).not.toEqual([]);
    expect([...notes].map(([, host]) => host).toSorted()).toEqual(blocked);
    const others = cluster.machines().filter(({ name }) => !WALLED.includes(name));
    const oneCopy = await sshBytes(cluster.machine('etcd-4'));
    const toOthers = (await Promise.all(others.map(sshBytes))).reduce((a, b) => a + b);
    expect(toOthers / oneCopy).toBeLessThan(1.5);
    const left = 'pgrep -a -f "[t]ail --pid|[s]ocket-activate|/dev/[t]cp" || true; ss -Hltn sport = :10271';
    for (const machine of cluster.machines()) await expect.poll(() => sh(machine, left), { timeout: 60_000 }).toBe('');
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
  });

  it('keep etcd’s image while its pod is gone and the disk is full', { timeout: 600_000 }, async () => {
    const machine = cluster.machine('etcd-1');
    const images = () => sh(machine, `${CTR} images ls -q`);
    const etcd = /image: (\S+)/.exec(await machine.readFile(MANIFEST))?.[1] ?? '';
    const other = (await images()).split('\n').find((name) => name.includes('/etcd:') && name !== etcd) ?? '';
    // The bundle's other etcd loses its pin, and shows when the kubelet has removed what it can. The running one keeps its pin, because it is in use.
    await machine.exec(pinImages('/run/containerd/containerd.sock', 'only', []).argv);
    await sh(machine, `mv ${MANIFEST} /root/`);
    await expect.poll(() => sh(machine, `${CTR} containers ls -q`), { timeout: 240_000, interval: 500 }).toBe('');
    expect(await images()).toContain(other);

    const config = (await sh(machine, 'pgrep -a -x kubelet')).match(/--config=(\S+)/)?.[1] ?? '';
    const full = { evictionHard: { 'nodefs.available': '99%', 'imagefs.available': '99%' }, imageMinimumGCAge: '1s' };
    await machine.writeFile(config, stringify({ ...parse(await machine.readFile(config)), ...full }));
    await sh(machine, 'systemctl restart kubelet');
    const reclaims = () =>
      sh(machine, 'journalctl -q -u kubelet | grep -c "attempting to reclaim" || true').then(Number);
    await expect.poll(images, { timeout: 180_000, interval: 500 }).not.toContain(other);
    await expect.poll(reclaims, { timeout: 120_000, interval: 500 }).toBeGreaterThan(await reclaims());
    expect(await images()).toContain(etcd);
  });
});

it('the first Ctrl-C ends a transfer, and the next apply goes on', { timeout: 600_000 }, async () => {
  const machines = [0, 1, 2].map((n) => ({ name: `etcd-${n}` }));
  await using cluster = await createTestCluster({ name: 'e2e-transfer-stopped', source: 'bundle', machines });
  await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
  let isSent = false;
  const running = cluster.start(['apply', '--yes', '-v'], {
    onLine: (line) => {
      if (isSent || !/note: .*\(1 of \d+, \d+ MB to follow\)/.test(line)) return;
      isSent = true;
      running.kill('SIGINT');
    },
  });
  const { stderr } = ended(await running.done, 130);
  expect(stderr).not.toMatch(/note: .*\((\d+) of \1\)/);
  expect(stderr).toMatch(/Z interrupted: place the bundle/);
  expect(stderr).not.toContain('failed');
  expect((await cluster.document(0, ['lock'])).holder).toBeNull();
  await cluster.keelsonEnds(0, ['apply', '--yes']);
  await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
});
