import { expect } from 'vitest';
import { CONTROL_PLANES, FAULT_MS, type HaCluster } from '../../e2e/ha-cluster.ts';
import { hostsOf, type TestCluster } from '../../e2e/harness.ts';
import { expectUnchanged } from '../../e2e/machine-state.ts';
import type { Case } from '../journey.ts';
import { becomesHealthy, proxiesCatchUp } from '../settled.ts';
import { timed, underWriter, writesGoOn } from './writer.ts';

// The journey `stacked` cuts the power of the machine that holds the virtual IP.

export const faultCases: readonly Case[] = [
  {
    name: 'a second apply changes nothing, and the API answers when haproxy is stopped or an API server is killed',
    run: async (cluster) => {
      await expectUnchanged(hostsOf(cluster), async () => {
        expect((await cluster.keelsonEnds(0, ['apply', '--yes'])).stdout).toMatch(/[Nn]othing to do/);
      });
      await withFaults(cluster, 'processes', stopHaproxy, killApiServer);
    },
  },
  {
    name: 'the API answers when another control plane loses power, and a worker that is off is not called healthy',
    run: (cluster) => withFaults(cluster, 'power', cutControlPlane, cutWorker),
  },
  {
    name: 'the first control plane bootstraps no second etcd when its data is wiped, and apply gives it that of the others',
    run: (cluster) => withFaults(cluster, 'wiped', wipeFirstMember),
  },
];

/** Makes the faults in their order under a writer, and waits until the cluster has recovered. */
async function withFaults(
  cluster: TestCluster,
  label: string,
  ...faults: readonly ((ha: HaCluster) => Promise<void>)[]
): Promise<void> {
  await underWriter(cluster, label, async (ha) => {
    try {
      for (const fault of faults) await fault(ha);
    } finally {
      // The later cases need every machine, also if this one has failed.
      for (const machine of hostsOf(cluster)) if (machine.condition() === 'off') await machine.boot();
    }
    await becomesHealthy(cluster);
  });
  await proxiesCatchUp(cluster);
}

async function stopHaproxy(ha: HaCluster): Promise<void> {
  const was = await ha.holder();
  await ha.measured('haproxy is stopped', async () => {
    await was.exec(['systemctl', 'stop', 'haproxy']);
    await writesGoOn(ha);
  });
  expect((await ha.holder()).name).not.toBe(was.name);
  const { steps } = await ha.cluster.document(2, ['plan', '--detailed-exitcode']);
  const start = expect.objectContaining({ summary: expect.stringContaining('start haproxy.service') });
  expect(steps).toContainEqual(expect.objectContaining({ on: was.name, changes: expect.arrayContaining([start]) }));
  await ha.measured('apply starts haproxy', async () => {
    await ha.cluster.keelsonEnds(0, ['apply', '--yes']);
    await writesGoOn(ha, FAULT_MS / 3);
  });
  expect((await was.exec(['systemctl', 'is-active', 'haproxy'])).stdout.trim()).toBe('active');
}

async function killApiServer(ha: HaCluster): Promise<void> {
  await ha.measured('an API server is killed', async () => {
    await (await ha.holder()).exec(['pkill', '-KILL', '-x', 'kube-apiserver']);
    await writesGoOn(ha);
  });
  await ha.allBack();
}

async function cutControlPlane(ha: HaCluster): Promise<void> {
  const holder = await ha.holder();
  const other = ha.machine(CONTROL_PLANES.find((name) => name !== holder.name) ?? '');
  await ha.measured('another control plane loses power', async () => {
    await other.powerOff();
    await writesGoOn(ha);
  });
  await ha.measured('it is back', async () => {
    await other.boot();
    await ha.allBack();
  });
}

async function cutWorker(ha: HaCluster): Promise<void> {
  await ha.machine('worker-0').powerOff();
  const seen = await ha.status();
  expect(seen.kubernetes.nodes).toContainEqual(expect.objectContaining({ name: 'worker-0', ready: true }));
  expect(seen.healthy).toBe(false);
  expect(seen.findings).toContainEqual(
    expect.objectContaining({ code: 'host.unreachable', severity: 'error', host: 'worker-0' }),
  );
  await ha.machine('worker-0').boot();
}

async function wipeFirstMember(ha: HaCluster): Promise<void> {
  const first = ha.machine('cp-0');
  const [ours, ...others] = await ha.cluster.gateways(CONTROL_PLANES);
  const before = await ours?.status();
  await timed(ha, 'cp-0 is wiped and booted', async () => {
    await first.exec(['rm', '-rf', '/var/lib/etcd/member']);
    await first.powerOff();
    await first.boot();
    await writesGoOn(ha);
    const seen = await ha.status();
    expect(seen.healthy).toBe(false);
    expect(seen.findings).toContainEqual(
      expect.objectContaining({ code: 'safety.data-gone', severity: 'error', host: 'cp-0' }),
    );
  });
  await expect(ours?.status()).rejects.toThrow();
  for (const member of others) {
    expect((await member.status()).clusterId).toBe(before?.clusterId);
    expect(await member.members()).toHaveLength(3);
  }
  await expect(ha.servers[0]?.ready()).rejects.toThrow();
  await ha.measured('its member is replaced', async () => {
    await ha.cluster.keelsonEnds(0, ['apply', '--yes']);
    await ha.allBack();
  });
  await ha.cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
  expect((await ours?.status())?.clusterId).toBe(before?.clusterId);
}
