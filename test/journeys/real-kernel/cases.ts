import { expect } from 'vitest';
import type { ClusterYaml, TestCluster } from '../../e2e/harness.ts';
import { ctl, sh } from '../commands.ts';
import { expectApplication, ordersIn, startApplication, takeOrder } from '../emulated/application.ts';
import { PATIENT, recovers, run, statusOf } from '../emulated/patience.ts';
import type { Case } from '../journey.ts';

/** Returns what kube-proxy has made in the kernel for IPVS: virtual servers, sets of addresses, and its interface. */
async function ipvsState(cluster: TestCluster): Promise<string[]> {
  const script =
    "grep -E '^(TCP|UDP)' /proc/net/ip_vs 2>/dev/null; ipset list -n; ls /sys/class/net | grep kube-ipvs; true";
  return (await sh(cluster, script)).split('\n').filter((line) => line !== '');
}

async function bootstrap(cluster: TestCluster): Promise<void> {
  await run(cluster, 'hosts', 'trust', '--yes');
  await run(cluster, 'apply', '--yes');
  await startApplication(cluster);
}

async function changeMode(cluster: TestCluster, mode: string): Promise<void> {
  cluster.editConfig(({ spec }) => {
    spec.kubeProxy.mode = mode;
  });
  await run(cluster, 'apply', '--yes');
  await expectApplication(cluster);
}

export const nodeCases: readonly Case[] = [
  {
    name: 'a cluster with IPVS is bootstrapped on cgroup v2',
    needed: true,
    run: async (cluster) => {
      await bootstrap(cluster);
      // The kernel lists the Service `kubernetes`, 10.96.0.1:443, in hexadecimal.
      expect(await ipvsState(cluster)).toContainEqual(expect.stringMatching(/^TCP +0A600001:01BB /));
    },
  },
  {
    name: 'kube-proxy changes from IPVS to nftables, and back',
    run: async (cluster) => {
      await changeMode(cluster, 'nftables');
      expect(await sh(cluster, 'nft list tables')).toContain('table ip kube-proxy');
      // kube-proxy removes only its IPv4 sets. Those of IPv6 stay empty, and no rule uses them.
      expect((await ipvsState(cluster)).filter((name) => !name.startsWith('KUBE-6-'))).toEqual([]);
      await changeMode(cluster, 'ipvs');
      expect(await sh(cluster, 'nft list tables')).not.toContain('kube-proxy');
    },
  },
  {
    name: 'status reports what node-problem-detector reads in the kernel’s log',
    run: async (cluster) => {
      const condition = ['node', 'cp-0', '-o', 'jsonpath={.status.conditions[?(@.type=="XfsShutdown")].status}'];
      await expect.poll(() => ctl(cluster, 'get', ...condition), PATIENT).toBe('False');
      await sh(cluster, "echo 'XFS (vdb): Log I/O Error (0x2) detected. Shutting down filesystem.' >/dev/kmsg");
      const reported = async () =>
        (await statusOf(cluster)).findings.find(({ code }: ClusterYaml) => code === 'status.node-condition')?.message;
      await expect.poll(reported, PATIENT).toMatch(/^node cp-0 reports XfsShutdown \(XFS \(vdb\)/);
    },
  },
  {
    name: 'reset removes what it can of IPVS, and names the virtual servers, which a reboot clears',
    last: true,
    run: async (cluster) => {
      expect(await ipvsState(cluster)).toEqual(expect.arrayContaining(['KUBE-CLUSTER-IP', 'kube-ipvs0']));
      const { stdout, stderr } = await run(cluster, 'reset', '--yes', '--confirm', 'lab');
      expect(stdout + stderr).toMatch(/left until the next boot: .*IPVS virtual servers/);
      expect((await ipvsState(cluster)).filter((line) => !/^(TCP|UDP) /.test(line))).toEqual([]);
      await cluster.machine('cp-0').reboot();
      expect(await ipvsState(cluster)).toEqual([]);
    },
  },
];

export const memberCases: readonly Case[] = [
  {
    name: 'an external etcd is bootstrapped on cgroup v2',
    needed: true,
    run: async (cluster) => {
      await bootstrap(cluster);
      const { stdout } = await cluster.machine('etcd-0').exec(['sh', '-c', 'cat "/proc/$(pgrep -x etcd)/cgroup"']);
      expect(stdout).toMatch(/^0::\/kubepods/);
    },
  },
  {
    name: 'the etcd member keeps a confirmed write through a power cut, and is restored from a backup',
    run: async (cluster) => {
      await takeOrder(cluster, 'before-cut');
      await cluster.machine('etcd-0').powerOff();
      await cluster.machine('etcd-0').boot();
      await recovers(cluster);
      await run(cluster, 'backup', 'create', '--out', 'lab.backup');
      await takeOrder(cluster, 'after-backup');
      await run(cluster, 'restore', 'lab.backup', '--yes', '--confirm', 'lab');
      expect(await ordersIn(cluster)).toEqual(['before-cut']);
      await expectApplication(cluster);
    },
  },
];
