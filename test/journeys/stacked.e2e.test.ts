import { basename, join } from 'node:path';
import { expect } from 'vitest';
import { expectFailover, expectHighlyAvailable } from '../e2e/ha-cases.ts';
import { CONTROL_PLANES, createHaNodes, watchHaCluster } from '../e2e/ha-cluster.ts';
import type { ClusterYaml, TestCluster } from '../e2e/harness.ts';
import { putToUse } from '../e2e/in-use/index.ts';
import { expectWorkloads } from '../e2e/in-use/workloads.ts';
import { applyKilledIn } from '../e2e/killed-apply.ts';
import { kubectl } from '../e2e/nodes.ts';
import { exchangeAll } from '../e2e/other-times.ts';
import { expectControlPlaneMoves, expectMoveToAnotherNetwork } from '../e2e/relocation-cases.ts';
import { type Bare, expectBare, lookAtBare } from '../e2e/reset-aftermath.ts';
import { expectWorkload } from '../e2e/workload.ts';
import { journey } from './journey.ts';
import { becomesHealthy, proxiesCatchUp } from './settled.ts';

// Four bare machines become three control planes and a worker, and end as bare machines.

const DAY_S = 86_400;

let bare: Bare;

async function create(): Promise<TestCluster> {
  const cluster = await createHaNodes('stacked', { source: 'bundle' });
  bare = await lookAtBare(cluster);
  return cluster;
}

/** Returns the machines with a certificate that `apply` renews, and that expires within a month. */
async function dueIn(cluster: TestCluster): Promise<string[]> {
  const { certificates } = await cluster.document(0, ['certificates']);
  const isDue = ({ renewedBy, notAfter }: ClusterYaml) =>
    renewedBy === 'apply' && Date.parse(notAfter) < Date.now() + 30 * DAY_S * 1000;
  return [...new Set<string>(certificates.filter(isDue).map(({ host }: ClusterYaml) => host))].sort();
}

/** Returns the names of a machine's files with a certificate that `apply` renews, and that begins over a year ago. */
async function begunLastYear(cluster: TestCluster, machine: string): Promise<string[]> {
  const { certificates } = await cluster.document(0, ['certificates']);
  const isOld = ({ host, renewedBy, notBefore }: ClusterYaml) =>
    host === machine && renewedBy === 'apply' && Date.parse(notBefore) < Date.now() - 366 * DAY_S * 1000;
  return certificates
    .filter(isOld)
    .map(({ path }: ClusterYaml) => basename(path))
    .sort();
}

journey(create, [
  {
    name: 'a killed apply resumes, and makes a highly available cluster',
    needed: true,
    run: async (cluster) => {
      await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
      await applyKilledIn(cluster, 'control-plane-join');
      await cluster.keelsonEnds(0, ['apply', '--yes']);
      await expectHighlyAvailable(cluster);
    },
  },
  {
    name: 'a power cut under a writer moves the virtual IP, and loses no write',
    run: async (cluster) => {
      await using ha = await watchHaCluster(cluster, 'power-cut', 200);
      await expectFailover(ha);
      await becomesHealthy(cluster);
      await proxiesCatchUp(cluster);
      await ha.expectNothingLost();
    },
  },
  {
    name: 'a renewal on request finishes under an old CA',
    run: async (cluster) => {
      // kubeadm has dated the kubeconfigs from the beginning of the CA, so they are renewed although they are new.
      expect(await begunLastYear(cluster, 'cp-1')).toEqual(['admin.conf', 'controller-manager.conf', 'scheduler.conf']);
      await cluster.keelsonEnds(0, ['certificates', 'renew', 'cp-1', '--yes']);
      expect(await begunLastYear(cluster, 'cp-1')).toEqual([]);
    },
  },
  {
    name: 'a setting that crashes kube-proxy is rolled back, and the corrected one rolls out',
    further: true,
    run: async (cluster) => {
      const settings = () =>
        kubectl(
          cluster.machine('cp-0'),
          '-n',
          'kube-system',
          'get',
          'configmap',
          'kube-proxy',
          '-o',
          'jsonpath={.data}',
        );
      const listenOn = (metricsBindAddress: string) =>
        cluster.editConfig(({ spec }) =>
          Object.assign(spec.kubeProxy, { metricsBindAddress, bindAddressHardFail: true }),
        );
      const before = await settings();
      // The kubelet has this port.
      listenOn('127.0.0.1:10248');
      expect((await cluster.keelsonEnds(1, ['apply', '--yes'])).stderr).toContain('[kube.component-down]');
      expect(await settings()).toBe(before);
      listenOn('127.0.0.1:10349');
      await cluster.keelsonEnds(0, ['apply', '--yes']);
      for (const name of [...CONTROL_PLANES, 'worker-0'])
        await cluster.machine(name).exec(['curl', '--fail', '--noproxy', '*', 'http://127.0.0.1:10349/proxyMode']);
    },
  },
  {
    name: 'one apply renews expired certificates, although a member is stopped and arguments change',
    further: true,
    run: async (cluster) => {
      const stop = 'rm /etc/kubernetes/manifests/etcd.yaml; while pgrep -x etcd; do sleep 0.2; done';
      await cluster.machine('cp-2').exec(['sh', '-c', stop]);
      for (const name of CONTROL_PLANES) await exchangeAll({ validitySeconds: 1 }, cluster.machine(name), []);
      const findings = async () => (await cluster.document(3, ['status'])).findings;
      const expired = expect.objectContaining({ code: 'status.certificate-invalid' });
      await expect.poll(findings, { timeout: 120_000 }).toContainEqual(expired);
      cluster.editConfig(({ spec }) => {
        spec.etcd.extraArgs = [{ name: 'max-txn-ops', value: '256' }];
        spec.controlPlane.apiServer = { extraArgs: [{ name: 'event-ttl', value: '2h' }] };
      });
      await cluster.keelsonEnds(0, ['apply', '--yes']);
      for (const machine of CONTROL_PLANES.map(cluster.machine))
        for (const command of ['^etcd .*--max-txn-ops=256', '^kube-apiserver .*--event-ttl=2h'])
          await machine.exec(['pgrep', '-f', command]);
    },
  },
  {
    name: 'a restore brings back what the backup has, and nothing newer',
    run: async (cluster) => {
      const [first, backup] = [cluster.machine('cp-0'), join(cluster.folder, 'lab.backup')];
      await kubectl(first, 'create', 'secret', 'generic', 'before', '--from-literal=is=there');
      const stored = () => kubectl(first, 'get', 'secrets,configmaps', '-o', 'jsonpath={.items[*].data}');
      const before = await stored();
      expect(before).toContain(btoa('there'));
      await cluster.keelsonEnds(0, ['backup', 'create', '--out', backup]);
      await kubectl(first, 'delete', 'secret', 'before');
      await kubectl(first, 'create', 'secret', 'generic', 'since', '--from-literal=is=gone');
      await cluster.keelsonEnds(0, ['restore', backup, '--yes', '--confirm', 'lab']);
      expect(await stored()).toBe(before);
      for (const { members } of await cluster.gateways(CONTROL_PLANES))
        expect((await members()).map(({ isLearner }) => isLearner)).toEqual([false, false, false]);
      // Controllers, scheduler and kubelets work on, without a restart by hand.
      await expectWorkload(first, 4);
    },
  },
  {
    name: 'without one control plane, a cluster in use renews certificates and adds a worker',
    further: true,
    run: async (cluster) => {
      let worker: ClusterYaml;
      cluster.editConfig(({ spec }) => {
        worker = spec.hosts.pop();
      });
      await cluster.keelsonEnds(0, ['apply', '--yes', '--remove', 'worker-0']);
      await putToUse(cluster);
      for (const name of ['cp-1', 'cp-2'])
        await exchangeAll({ validitySeconds: 20 * DAY_S, backdateSeconds: 345 * DAY_S }, cluster.machine(name), []);
      expect(await dueIn(cluster)).toEqual(['cp-1', 'cp-2']);
      cluster.editConfig(({ spec }) => spec.hosts.push(worker));
      await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
      await using ha = await watchHaCluster(cluster, 'minority', 500);
      await ha.measured('apply without cp-2', async () => {
        await cluster.machine('cp-2').powerOff();
        const { stderr } = await cluster.keelsonEnds(1, ['apply', '--yes']);
        expect(stderr.trimEnd().split('\n').slice(-3).join()).toContain('host.unreachable');
      });
      expect(await dueIn(cluster)).toEqual([]);
      await kubectl(cluster.machine('cp-0'), 'wait', '--for=condition=Ready', '--timeout=0', 'node/worker-0');
      await cluster.machine('cp-2').boot();
      await ha.allBack();
      await cluster.keelsonEnds(0, ['apply', '--yes']);
      expect(await dueIn(cluster)).toEqual([]);
      await ha.expectNothingLost();
      await expectWorkloads(
        cluster.machine('cp-0'),
        Object.fromEntries(cluster.machines().map(({ name }) => [name, 110])),
      );
    },
  },
  { name: 'all machines move to another network, and lose no write', further: true, run: expectMoveToAnotherNetwork },
  { name: 'one control plane gets another address', further: true, run: expectControlPlaneMoves },
  {
    name: 'a reset leaves the machines as they were',
    last: true,
    run: async (cluster) => {
      await cluster.keelsonEnds(0, ['reset', '--confirm', 'lab']);
      // The local volumes of a cluster in use are not keelson's.
      for (const machine of cluster.machines()) await machine.exec(['rm', '-rf', '/srv/db']);
      await expectBare(cluster, bare);
    },
  },
]);
