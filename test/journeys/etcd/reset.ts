import { readdirSync } from 'node:fs';
import { expect } from 'vitest';
import type { Machine } from '../../../lab/index.ts';
import { hostsOf, type TestCluster } from '../../e2e/harness.ts';
import { KILLED } from '../../e2e/keelson-process.ts';
import { ofAll, processesOf, type Tree } from '../../e2e/machine-state.ts';
import { differences, FENCE, killedReset, lookAt, stillThere } from '../../e2e/reset-aftermath.ts';
import type { Case } from '../journey.ts';

type Trees = Readonly<Record<string, Tree>>;

const names = ['etcd-0', 'etcd-1', 'etcd-2'];

/** `bare` returns the machines' files from before the installation. */
export function resetCases(bare: () => Trees): readonly Case[] {
  return [
    {
      name: 'a reset is refused for one member, without the cluster’s name, and with a machine of another cluster',
      run: expectRefusals,
    },
    {
      name: 'a reset that is killed twice removes only what keelson made, and the machines become an etcd again',
      run: async (cluster) => {
        await expectKilledResetResumes(cluster, bare());
        const again = await cluster.keelsonEnds(0, ['reset', '--confirm', 'lab']);
        expect(`${again.stdout}${again.stderr}`).toMatch(
          /etcd-0 carries no record of keelson: there is nothing to do\n\s+the same on etcd-1 and etcd-2\n/,
        );
        await installAgain(cluster);
      },
    },
    {
      name: 'a reset leaves out a machine that is down, and one with foreign containers, until nothing is in the way',
      run: async (cluster) => {
        await expectResetInParts(cluster);
        await installAgain(cluster);
      },
    },
  ];
}

async function expectRefusals(cluster: TestCluster): Promise<void> {
  const before = await ofAll(hostsOf(cluster), processesOf);
  const alone = await cluster.keelsonEnds(5, ['reset', 'etcd-1', '--confirm', 'lab']);
  expect(alone.stderr).toContain('reset.current-member');
  await cluster.keelsonEnds(1, ['reset', '--confirm', 'other']);
  await cluster.keelsonEnds(1, ['reset']);
  await cluster.keelsonEnds(1, ['reset', '--yes']);
  await cluster.keelsonEnds(1, ['reset', 'etcd-9', '--confirm', 'lab']);

  const machine = cluster.machine('etcd-2');
  const record = await machine.readFile('/etc/keelson/host.json');
  const uid = /"clusterUid": "([0-9a-f-]+)"/.exec(record)?.[1] ?? '';
  await machine.writeFile('/etc/keelson/host.json', record.replace(uid, '00000000-0000-4000-8000-000000000000'), 0o644);
  const ran = await cluster.keelsonEnds(5, ['reset', '--confirm', 'lab']);
  expect(ran.stderr).toContain('safety.foreign-host');
  expect(await ofAll(hostsOf(cluster), processesOf)).toEqual(before);
  await machine.writeFile('/etc/keelson/host.json', record, 0o644);
}

async function expectKilledResetResumes(cluster: TestCluster, bare: Trees): Promise<void> {
  const strange = [
    '/etc/kubernetes/pki/sa.key',
    '/var/lib/etcd/notes.txt',
    '/opt/cni/bin/ours',
    '/etc/containerd/ours.toml',
  ];
  for (const path of strange) await cluster.machine('etcd-1').writeFile(path, 'somebody’s\n', 0o600);
  await cluster.machine('etcd-1').writeFile('/etc/kubernetes/pki/etcd/.keelson-tmp-1', 'half of a key\n', 0o600);
  await cluster.machine('etcd-2').writeFile('/usr/local/bin/kubeadm', '#!/bin/sh\n', 0o755);
  // A kubelet that is down ends nothing.
  await cluster.machine('etcd-2').exec(['systemctl', 'stop', 'kubelet']);

  // The machines are worked on side by side: each attempt gets a little further on one or another.
  for (const lines of [1, 3]) expect((await killedReset(cluster, lines)).exitCode).toBe(KILLED);
  const last = await cluster.keelsonEnds(0, ['reset', '--confirm', 'lab']);
  expect(last.stderr).toMatch(/retired-/);

  const after = await ofAll(hostsOf(cluster), lookAt);
  const folders = [
    '/etc/containerd',
    '/etc/kubernetes',
    '/etc/kubernetes/pki',
    '/opt/cni',
    '/opt/cni/bin',
    '/var/lib/etcd',
  ];
  const left: Record<string, string[]> = {
    'etcd-0': FENCE,
    'etcd-1': [...FENCE, ...strange, ...folders],
    'etcd-2': [...FENCE, '/usr/local/bin/kubeadm'],
  };
  for (const name of names) {
    const [old, now] = [bare[name], after[name]];
    if (old === undefined || now === undefined) throw new Error(`${name} was not looked at`);
    expect([name, differences(old, now)]).toEqual([name, left[name]?.map((path) => `${path} is left`).sort()]);
    expect([name, await stillThere(cluster.machine(name))]).toEqual([name, []]);
  }
  for (const path of strange) expect(await cluster.machine('etcd-1').readFile(path)).toBe('somebody’s\n');
  expect(readdirSync(cluster.vault).filter((name) => name.endsWith('.age'))).toEqual([]);
  await cluster.machine('etcd-1').exec(['rm', '-rf', ...folders]);
  await cluster.machine('etcd-2').exec(['rm', '/usr/local/bin/kubeadm']);
}

async function expectResetInParts(cluster: TestCluster): Promise<void> {
  const machine = cluster.machine('etcd-0');
  await inContainerd(machine, 'run -d "$(ctr -n k8s.io images ls -q | grep -m 1 /pause:)" theirs');
  await cluster.machine('etcd-1').powerOff();
  const refused = await cluster.keelson(['reset', '--confirm', 'lab']);
  expect(refused.exitCode).not.toBe(0);
  expect(refused.stderr).toContain('--except etcd-1');

  const before = await processesOf(machine);
  const ran = await cluster.keelsonEnds(5, ['reset', '--confirm', 'lab', '--except', 'etcd-1']);
  expect(ran.stderr).toContain('k8s.io/theirs');
  expect(await processesOf(machine)).toEqual(before);
  expect(await stillThere(cluster.machine('etcd-2'))).toEqual([]);

  for (const words of ['tasks kill -s KILL theirs', 'tasks rm -f theirs', 'containers rm theirs'])
    await inContainerd(machine, words);
  await cluster.machine('etcd-1').boot();
  await cluster.keelsonEnds(0, ['reset', '--confirm', 'lab']);
  for (const name of names) expect(await stillThere(cluster.machine(name))).toEqual([]);
  expect(readdirSync(cluster.vault).filter((name) => name.endsWith('.age'))).toEqual([]);
}

/** The number that keeps old runs out survives a reset, and grows. */
async function installAgain(cluster: TestCluster): Promise<void> {
  const number = Number(await cluster.machine('etcd-0').readFile('/var/lib/keelson/fence'));
  await cluster.keelsonEnds(0, ['apply', '--yes']);
  expect((await cluster.document(0, ['status'])).etcd.quorum.healthy).toBe(3);
  expect(Number(await cluster.machine('etcd-0').readFile('/var/lib/keelson/fence'))).toBeGreaterThan(number);
}

function inContainerd(machine: Machine, words: string): Promise<unknown> {
  return machine.exec(['sh', '-c', `ctr -n k8s.io ${words} 2>&1`], { allowFailure: true });
}
