import { isDeepStrictEqual } from 'node:util';
import { expect } from 'vitest';
import {
  dropIn,
  expectMended,
  manifest,
  mend,
  nameOf,
  type PlanDocument,
  type Round,
  rounds,
} from '../../e2e/drifts.ts';
import { hostsOf, specOf } from '../../e2e/harness.ts';
import { ofAll, processesOf, treeDifferences, treeOf } from '../../e2e/machine-state.ts';
import type { Case } from '../journey.ts';
import { underLoad } from './under-load.ts';

const names = ['etcd-0', 'etcd-1', 'etcd-2'];

const others: readonly Case[] = [
  {
    name: 'a machine without drift is left alone while another one is repaired',
    run: async (cluster) => {
      const rest = [cluster.machine('etcd-1'), cluster.machine('etcd-2')];
      const look = () => ofAll(rest, (m) => treeOf(m, ['/etc', '/var/lib/kubelet', '/var/lib/keelson'], ['/etc']));
      const before = await look();
      await cluster.machine('etcd-0').exec(['rm', dropIn]);
      await mend(cluster);
      const after = await look();
      for (const { name } of rest) {
        const [old, now] = [before[name], after[name]];
        if (old === undefined || now === undefined) throw new Error(`${name} was not looked at`);
        // The lock leaves its traces on every machine, and so does nothing else.
        expect(treeDifferences(old, now).filter((line) => !/\/var\/lib\/(?:keelson|kubelet)/.test(line))).toEqual([]);
      }
    },
  },
  {
    name: 'a foreign drop-in that overrides the kubelet’s command blocks apply until it is removed',
    run: async (cluster) => {
      const machine = cluster.machine('etcd-1');
      const before = await ofAll(hostsOf(cluster), processesOf);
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
      const after = await ofAll(hostsOf(cluster), processesOf);
      expect(after['etcd-1']?.etcd).toEqual(before['etcd-1']?.etcd);
      expect(after['etcd-2']).toEqual(before['etcd-2']);
      const { stdout } = await machine.exec(['sh', '-c', 'tr "\\0" " " </proc/$(pgrep -x kubelet)/cmdline']);
      expect(stdout.trim()).toBe('/usr/local/bin/kubelet --config=/etc/keelson/kubelet.yaml');
    },
  },
  {
    name: 'a setting with which the kubelet exits stops at the first machine, and is rolled back',
    run: async (cluster) => {
      const before = await ofAll(hostsOf(cluster), processesOf);
      const configs = () => ofAll(hostsOf(cluster), (machine) => machine.readFile('/etc/keelson/kubelet.yaml'));
      const former = await configs();
      const { kubelet } = specOf(cluster);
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
      const after = await ofAll(hostsOf(cluster), processesOf);
      expect(names.filter((name) => !isDeepStrictEqual(after[name], before[name]))).toEqual([error.host]);
      expect(after[error.host]).toMatchObject({ kubelet: [{}], etcd: before[error.host]?.etcd });
    },
  },
  {
    name: 'three members that all need a restart get it one after the other',
    run: async (cluster) => {
      const before = await ofAll(hostsOf(cluster), processesOf);
      // The kubelets stop first: they would follow their manifests all at once.
      for (const machine of hostsOf(cluster)) {
        await machine.exec(['systemctl', 'stop', 'kubelet']);
        await machine.exec(['sed', '-i', 's/--snapshot-count=10000/--snapshot-count=10002/', manifest]);
      }
      const plan: PlanDocument = await cluster.document(0, ['plan']);
      expect(new Set(plan.steps.map((s) => s.on))).toEqual(new Set(names));
      await mend(cluster);
      const after = await ofAll(hostsOf(cluster), processesOf);
      for (const name of names) {
        expect(after[name]).toMatchObject({ kubelet: [{}], containerd: [{}], etcd: [{}] });
        expect(after[name]?.kubelet).not.toEqual(before[name]?.kubelet);
      }
    },
  },
];

function caseOf(round: Round): Case {
  return {
    name: `drift is repaired: ${nameOf(round)}`,
    run: async (cluster) => {
      const { outages } = await underLoad(await cluster.gateways(), () => expectMended(cluster, round));
      // A watch that misses the restart of a member is blind.
      if (round.flat().some(({ restarts }) => restarts?.includes('etcd'))) expect(outages).not.toEqual([]);
    },
  };
}

/** A client writes during each of these cases. */
export const driftCases: readonly Case[] = [
  ...rounds.map(caseOf),
  ...others.map(
    ({ name, run }): Case => ({
      name,
      run: async (cluster) => underLoad(await cluster.gateways(), () => run(cluster)),
    }),
  ),
];
