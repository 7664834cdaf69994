import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, it, vi } from 'vitest';
import { adopt, expectEmptyPlan, expectQuietFinish, LONG } from './adopt-cases.ts';
import { type EtcdGateway, etcdGateway } from './etcd-gateway.ts';
import type { ClusterYaml, TestCluster } from './harness.ts';
import { createAsKubespray, ETCD_SSL, logsOf } from './kubespray.ts';
import { type Load, startLoad, violations } from './load.ts';
import { kubectl } from './nodes.ts';
import { sh } from './plain-kubeadm.ts';
import { type QuorumWatch, watchQuorum } from './quorum-watch.ts';

const PATIENT = { timeout: 900_000 };

let cluster: TestCluster;
let members: readonly EtcdGateway[] = [];
let load: Load | undefined;
let watch: QuorumWatch | undefined;

const onAll = (script: string) => Promise.all(cluster.machines().map((machine) => sh(machine, script)));
const units = () => onAll('systemctl is-enabled etcd || :; systemctl is-active etcd || :');
const holds = async () => (await cluster.document(0, ['status'])).holds.map(({ name }: ClusterYaml) => name);

beforeAll(async () => {
  cluster = await createAsKubespray('e2e-adopt-spray');
  const read = (name: string) => cluster.machine('cp-0').readFile(`${ETCD_SSL}/${name}.pem`);
  const admin = { ca: await read('ca'), cert: await read('admin-cp-0'), key: await read('admin-cp-0-key') };
  members = cluster.machines().map(({ name, address }) => etcdGateway(name, address, admin));
  load = startLoad(members, { name: 'writer', writers: 1, pauseMs: 200 });
  watch = watchQuorum(members, 500);
}, PATIENT.timeout);

afterEach(async ({ task }) => {
  if (task.result?.state !== 'fail') return;
  const said = await Promise.all([['plan', '--diff'], ['status']].map((args) => cluster.keelson(args)));
  console.error([await logsOf(cluster), ...said.flatMap(({ stdout, stderr }) => [stdout, stderr])].join('\n'));
}, 120_000);

afterAll(async () => {
  await Promise.all([load?.stop(), watch?.stop()]);
  for (const member of members) member.close();
  await cluster?.[Symbol.asyncDispose]();
}, 120_000);

it('a cluster of Kubespray is adopted without a restart, and status works', PATIENT, async () => {
  const report = await adopt(cluster);
  expect.soft(report).toMatchObject({ installer: 'Kubespray', topology: 'stacked', firstApply: { steps: 9 } });
  await expectQuietFinish(cluster);
  expect(await holds()).toEqual(expect.arrayContaining(['etcd-service', 'installer-directories', 'foreign-kubelet']));
});

it('a pod that does not start is taken away, and the service runs again', PATIENT, async () => {
  cluster.editConfig(({ spec }) => spec.etcd.extraArgs.push({ name: 'log-outputs', value: '/missing/etcd.log' }));
  const { stderr } = await cluster.keelson(['apply', '--yes'], LONG);
  cluster.editConfig(({ spec }) => spec.etcd.extraArgs.pop());
  expect(stderr.replaceAll(/\s+/g, ' ')).toContain('etcd.service is healthy again');
  expect(await units()).toEqual(Array(3).fill('enabled\nactive'));
  expect(await onAll('ls /etc/kubernetes/manifests | grep -c etcd || :')).toEqual(['0', '0', '0']);
});

it(
  'apply converts one member at a time, although a command is killed, and the writer loses nothing',
  PATIENT,
  async () => {
    const ids = () => Promise.all(members.map(async (member) => (await member.status()).memberId));
    const before = await ids();
    // keelson's command on this machine is killed while it stops the service, so its recovery script has to finish the work.
    const killer = '[Service]\nExecStop=systemctl kill --signal=KILL keelson-*.service\n';
    await cluster.machine('cp-1').writeFile('/etc/systemd/system/etcd.service.d/kill.conf', killer);
    await sh(cluster.machine('cp-1'), 'systemctl daemon-reload');
    const { stderr } = await cluster.keelsonEnds(0, ['apply', '--yes'], LONG);
    expect.soft(stderr).toContain('trying again');
    const [written, quorum] = await Promise.all([load?.stop(), watch?.stop()]);
    expect(quorum?.overlaps).toEqual([]);
    expect(written?.acknowledged.size).toBeGreaterThan(100);
    for (const member of members) expect(written && violations(written, await member.list('writer/'))).toEqual([]);
    expect(await ids()).toEqual(before);
    expect(await units()).toEqual(Array(3).fill('masked\ninactive'));
    expect(readdirSync(cluster.folder).join()).toContain('lab-before-conversion-');
    for (const machine of cluster.machines())
      expect(await kubectl(machine, 'get', 'secret/kept', '-o', 'jsonpath={.data.is}')).toBe(btoa('there'));
    const maps = ['configmap/kubeadm-config', 'configmap/kubelet-config'];
    const stored = await kubectl(cluster.machine('cp-0'), '-n', 'kube-system', 'get', ...maps, '-o', 'yaml');
    expect([stored, ...(await onAll('cat /etc/kubernetes/manifests/*'))].join()).not.toMatch(
      /kubernetes\/ssl|ssl\/etcd/,
    );
    await expectEmptyPlan(cluster);
  },
);

it('the guide’s commands lift the hold of Kubespray’s kubelet', PATIENT, async () => {
  const guide = readFileSync(join(import.meta.dirname, '../../docs/guides/adopting.md'), 'utf8');
  await onAll(/```sh\n(cp \/etc\/kubernetes\/kubelet-config\.yaml.*?)```/s.exec(guide)?.[1] ?? 'false');
  await vi.waitFor(async () => expect(await holds()).toEqual(['host-files']), { timeout: 90_000, interval: 2_000 });
  await cluster.keelsonEnds(0, ['apply', '--yes'], LONG);
  await expectEmptyPlan(cluster);
});
