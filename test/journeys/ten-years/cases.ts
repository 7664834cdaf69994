import { expect } from 'vitest';
import { olderKubernetesVersion } from '../../../lab/bundle/versions.ts';
import { kubernetesPath } from '../../../lab/stand-ins/stand-in.ts';
import type { ClusterYaml, TestCluster } from '../../e2e/harness.ts';
import { bootIdsOf } from '../../e2e/nodes.ts';
import { expectRotationOver } from '../../e2e/rotation-cases.ts';
import { expectNewest, NEWEST } from '../../e2e/upgrade-cases.ts';
import { ctl, sh } from '../commands.ts';
import { expectApplication, inApplication, ordersIn, startApplication, takeOrder } from '../emulated/application.ts';
import { PATIENT, recovers, run, statusOf } from '../emulated/patience.ts';
import type { Case } from '../journey.ts';
import { dayOf, moveToDay } from './clocks.ts';

/** Returns the days on which the certificates expire that keelson and the machine's timer renew. */
async function expiryDays(cluster: TestCluster): Promise<number[]> {
  const { certificates } = JSON.parse((await cluster.keelson(['certificates', '-o', 'json'])).stdout);
  const yearly = certificates.filter(({ path }: ClusterYaml) => !/ca\.crt$|\/kubelet[./]/.test(path));
  expect(yearly).toHaveLength(10);
  return [...new Set<number>(yearly.map(({ notAfter }: ClusterYaml) => dayOf(notAfter)))];
}

/** Waits until a timer's service has run on this day, and expects that it has succeeded. */
async function expectTimerRan(cluster: TestCluster, unit: string): Promise<void> {
  const entries = `journalctl --boot --since=-1h --output=cat --unit=${unit}`;
  await expect.poll(() => sh(cluster, entries), PATIENT).toMatch(/^(?:Finished|Failed to start) /m);
  expect(await sh(cluster, entries)).not.toContain('Failed to start');
}

/** Shuts the machine down, and boots it on a later day. The renewal's timer runs after each boot. */
async function switchOffUntil(cluster: TestCluster, day: number): Promise<void> {
  const machine = cluster.machine('cp-0');
  await machine.exec(['systemctl', 'poweroff'], { allowFailure: true });
  await expect.poll(machine.condition, PATIENT).toBe('off');
  await moveToDay(cluster, day);
  await machine.boot();
  await expectTimerRan(cluster, 'keelson-renewal');
}

/** The backup timer does not make up for the time without power, so `status` advises this command. */
async function makeLateBackup(cluster: TestCluster): Promise<void> {
  await run(cluster, 'backup', 'create', '--to-targets');
}

/** The orders that must outlast the restore and the rotation. A run of the last years alone takes none on day 400. */
const lastingOrders = ['day-0', 'day-3600'];

export const cases: readonly Case[] = [
  {
    name: 'day 0: the file of init becomes a cluster on cgroup v2',
    needed: true,
    run: async (cluster) => {
      await run(cluster, 'hosts', 'trust', '--yes');
      await run(cluster, 'check');
      await run(cluster, 'apply', '--yes');
      await sh(cluster, 'apt-get install --yes kubectl');
      await startApplication(cluster);
      expect(await inApplication(cluster, 'cat', '/sys/fs/cgroup/cgroup.controllers')).toContain('memory');
      await expect.poll(() => ctl(cluster, 'top', 'nodes').catch(String), PATIENT).toMatch(/^cp-0 +\d+m/m);
      await takeOrder(cluster, 'day-0');
    },
  },
  {
    name: 'day 30: the certificates are renewed on request',
    run: async (cluster) => {
      await moveToDay(cluster, 30);
      await expectTimerRan(cluster, 'keelson-backup');
      await expectTimerRan(cluster, 'keelson-renewal');
      expect(await expiryDays(cluster)).toEqual([365]);
      await run(cluster, 'certificates', 'renew', '--yes');
      expect(await expiryDays(cluster)).toEqual([395]);
      await expectApplication(cluster);
    },
  },
  {
    name: 'day 345: the timers make a backup and renew the certificates',
    run: async (cluster) => {
      await moveToDay(cluster, 345);
      await expectTimerRan(cluster, 'keelson-backup');
      await expectTimerRan(cluster, 'keelson-renewal');
      expect(await expiryDays(cluster)).toEqual([710]);
      expect(dayOf((await statusOf(cluster)).backup.at)).toBe(345);
      // The kubelet renews its own certificate by a monotonic timer, which does not notice the jump.
      await sh(cluster, 'systemctl restart kubelet');
      await recovers(cluster);
      await expectApplication(cluster);
    },
  },
  {
    name: 'day 400: an upgrade to the next minor version',
    run: async (cluster) => {
      await moveToDay(cluster, 400);
      await expectTimerRan(cluster, 'keelson-backup');
      await recovers(cluster);
      cluster.editConfig(({ spec }) => {
        const { repository } = spec.software;
        repository.url = repository.url.replace(kubernetesPath(olderKubernetesVersion), kubernetesPath(NEWEST));
        spec.kubernetesVersion = NEWEST;
      });
      await run(cluster, 'prepare', '--yes');
      await run(cluster, 'apply', '--yes');
      await expectNewest(cluster);
      await expectApplication(cluster);
    },
  },
  {
    name: 'day 400: keelson reboots the machine',
    run: async (cluster) => {
      const before = await bootIdsOf(cluster);
      await run(cluster, 'reboot', 'cp-0', '--yes');
      expect(await bootIdsOf(cluster)).not.toEqual(before);
      await expectApplication(cluster);
    },
  },
  {
    name: 'day 400: a power cut loses no confirmed write, and needs no repair',
    run: async (cluster) => {
      await takeOrder(cluster, 'day-400');
      lastingOrders.push('day-400');
      await cluster.machine('cp-0').powerOff();
      await cluster.machine('cp-0').boot();
      await expectApplication(cluster);
      await recovers(cluster);
      expect(await ordersIn(cluster)).toEqual(['day-0', 'day-400']);
      await run(cluster, 'backup', 'create', '--out', 'day-400.backup');
    },
  },
  {
    name: 'day 1140: after two years without power, one apply brings the cluster back',
    run: async (cluster) => {
      await switchOffUntil(cluster, 1140);
      expect(await expiryDays(cluster)).toEqual([1505]);
      const { findings } = await cluster.document(3, ['status']);
      expect(findings[0]).toMatchObject({
        message: expect.stringContaining('expired'),
        action: expect.stringContaining('keelson apply'),
      });
      await run(cluster, 'apply', '--yes');
      await makeLateBackup(cluster);
      await expectApplication(cluster);
      await takeOrder(cluster, 'day-1140');
      expect(await ordersIn(cluster)).toEqual(['day-0', 'day-1140', 'day-400']);
    },
  },
  {
    name: 'day 1140: a backup of two years ago is restored',
    run: async (cluster) => {
      await run(cluster, 'restore', 'day-400.backup', '--yes', '--confirm', 'lab');
      expect(await ordersIn(cluster)).toEqual(['day-0', 'day-400']);
      await expectApplication(cluster);
    },
  },
  {
    name: 'day 3600: status warns of the CAs, and all keys are rotated',
    needed: true,
    run: async (cluster) => {
      await switchOffUntil(cluster, 3600);
      await run(cluster, 'apply', '--yes');
      await makeLateBackup(cluster);
      await takeOrder(cluster, 'day-3600');
      const { findings } = await statusOf(cluster);
      const ofCas = findings.filter(({ code }: ClusterYaml) => code === 'status.ca-ends-first');
      expect(ofCas.map(({ severity }: ClusterYaml) => severity)).toEqual(['warning', 'warning', 'warning']);
      const { stderr } = await run(cluster, 'rotate', 'all', '--yes');
      expect(stderr).toMatch(/paused before its last pass.*shop/s);
      await ctl(cluster, 'rollout', 'restart', 'deployment/shop');
      await ctl(cluster, 'rollout', 'status', 'deployment/shop');
      await run(cluster, 'rotate', 'all', '--yes');
      await recovers(cluster);
      await expectRotationOver(cluster);
      await expectApplication(cluster);
    },
  },
  {
    name: 'day 3700: the cluster boots after its first CAs have expired',
    run: async (cluster) => {
      await switchOffUntil(cluster, 3700);
      await expectApplication(cluster);
      await makeLateBackup(cluster);
      await recovers(cluster);
      expect(await ordersIn(cluster)).toEqual(lastingOrders);
    },
  },
];
