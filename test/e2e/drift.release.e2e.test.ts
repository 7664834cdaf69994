import { readFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { testDrifts } from './drift-cases.ts';
import { dropIn, manifest, mend, type PlanDocument, rounds } from './drifts.ts';
import { createTestCluster, type TestCluster } from './harness.ts';
import { ofAll, processesOf, treeDifferences, treeOf } from './machine-state.ts';

const names = ['etcd-0', 'etcd-1', 'etcd-2'] as const;

describe('drift on a cluster that a client writes to all the time', () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await createTestCluster({ name: 'e2e-drift', source: 'bundle' });
    await cluster.install();
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  // install.release.e2e.test.ts has the first round.
  testDrifts(() => cluster, rounds.slice(1), testOthersLeftAlone);

  function testOthersLeftAlone(): void {
    it('a machine that has not drifted is left alone while another is mended', async () => {
      const others = [cluster.machine('etcd-1'), cluster.machine('etcd-2')];
      const look = () => ofAll(others, (m) => treeOf(m, ['/etc', '/var/lib/kubelet', '/var/lib/keelson'], ['/etc']));
      const before = await look();
      await cluster.machine('etcd-0').exec(['rm', dropIn]);
      await mend(cluster);
      const after = await look();
      for (const { name } of others) {
        const [old, now] = [before[name], after[name]];
        if (old === undefined || now === undefined) throw new Error(`${name} was not looked at`);
        // The lock leaves its traces on every machine, and so does nothing else.
        expect(treeDifferences(old, now).filter((line) => !/\/var\/lib\/(?:keelson|kubelet)/.test(line))).toEqual([]);
      }
    });

    it('somebody else’s drop-in that would win is named, and nothing is changed; when it is gone the kubelet is ours again', async () => {
      const machine = cluster.machine('etcd-1');
      const before = await ofAll(cluster.machines(), processesOf);
      const foreign = '/etc/systemd/system/kubelet.service.d/zz-foreign.conf';
      const program = '/usr/local/bin/kubelet --config=/etc/keelson/kubelet.yaml --v=3';
      await machine.exec(['sh', '-euc', `printf '[Service]\\nExecStart=\\nExecStart=${program}\\n' > ${foreign}`]);
      // Whether systemd has read it yet or not.
      for (const load of ['true', 'systemctl daemon-reload && systemctl restart kubelet']) {
        await machine.exec(['sh', '-euc', load]);
        const plan: PlanDocument = await cluster.document(5, ['plan']);
        expect(plan.refusals).toMatchObject([{ code: 'kubelet.overridden', host: 'etcd-1' }]);
        expect(JSON.stringify(plan.refusals)).toContain(foreign);
        await cluster.keelsonEnds(5, ['apply', '--yes']);
      }
      // The file is gone, the process that it started is not.
      await machine.exec(['sh', '-euc', `rm ${foreign} && systemctl daemon-reload`]);
      await mend(cluster);
      const after = await ofAll(cluster.machines(), processesOf);
      expect(after['etcd-1']?.etcd).toEqual(before['etcd-1']?.etcd);
      expect(after['etcd-2']).toEqual(before['etcd-2']);
      const { stdout } = await machine.exec(['sh', '-c', 'tr "\\0" " " </proc/$(pgrep -x kubelet)/cmdline']);
      expect(stdout.trim()).toBe('/usr/local/bin/kubelet --config=/etc/keelson/kubelet.yaml');
    });

    it('a setting with which the kubelet exits stops at the first machine, which gets its previous file back', async () => {
      const before = await ofAll(cluster.machines(), processesOf);
      const configs = () => ofAll(cluster.machines(), (machine) => machine.readFile('/etc/keelson/kubelet.yaml'));
      const former = await configs();
      const { kubelet } = parse(readFileSync(cluster.configFile, 'utf8')).spec;
      const set = (fields: object) =>
        cluster.editConfig(({ spec }) => Object.assign(spec, { kubelet: { ...kubelet, ...fields } }));
      set({ cpuManagerPolicy: 'static', reservedSystemCPUs: '0' });
      expect((await cluster.document(5, ['plan'])).refusals).toMatchObject([{ code: 'change.setting' }]);
      // The machines have no such CPU, which no validation of cluster.yaml can know.
      set({ reservedSystemCPUs: '999' });
      const { error } = await cluster.document(1, ['apply', '--yes']);
      cluster.editConfig(({ spec }) => Object.assign(spec, { kubelet }));
      expect(error.code).toBe('kubelet.ends');
      expect(error.message).toMatch(/online-cpus.*It runs again with its previous configuration/);
      expect(await configs()).toEqual(former);
      const after = await ofAll(cluster.machines(), processesOf);
      expect(names.filter((name) => !isDeepStrictEqual(after[name], before[name]))).toEqual([error.host]);
      expect(after[error.host]).toMatchObject({ kubelet: [{}], etcd: before[error.host]?.etcd });
      await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
    });

    it('three members that all need a restart get it one after the other', async () => {
      const before = await ofAll(cluster.machines(), processesOf);
      // The kubelets stop first: they would follow their manifests all at once.
      for (const machine of cluster.machines()) {
        await machine.exec(['systemctl', 'stop', 'kubelet']);
        await machine.exec(['sed', '-i', 's/--snapshot-count=10000/--snapshot-count=10002/', manifest]);
      }
      const plan: PlanDocument = await cluster.document(0, ['plan']);
      expect(new Set(plan.steps.map((s) => s.on))).toEqual(new Set(names));
      await mend(cluster);
      const after = await ofAll(cluster.machines(), processesOf);
      for (const name of names) {
        expect(after[name]).toMatchObject({ kubelet: [{}], containerd: [{}], etcd: [{}] });
        expect(after[name]?.kubelet).not.toEqual(before[name]?.kubelet);
      }
    });
  }
});
