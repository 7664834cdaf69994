import { writeFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { adoptedLines } from '../../../src/cli/views/human/adoption.ts';
import { plainStyle } from '../../../src/cli/views/human/style.ts';
import { paths } from '../../../src/desired/paths.ts';
import { KeelsonError } from '../../../src/model/errors.ts';
import { hostId } from '../../../src/model/ids.ts';
import { makePlan } from '../../../src/operations/run/run.ts';
import { inspectThrough } from '../../../src/operations/unmanaged/inspect.ts';
import { surveyCluster } from '../../../src/operations/unmanaged/survey.ts';
import { validateCluster } from '../../../src/operations/validate.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { founded } from '../sim/founded.ts';
import { shapeOf, subjectOf } from '../sim/world.ts';
import { adopted, adoptIn, applyIn, finishIn, newFile, planIn } from './adopting.ts';
import { editManifest, machineIn, reachOf } from './by-hand.ts';
import { madeBy } from './installers.ts';
import { byHand, editSpec, refusalsOf } from './owner.ts';

const never = new AbortController().signal;

async function verdictOfInspect(sim: SimCluster) {
  const { topics } = await sim.clock.drive(inspectThrough(reachOf(sim), { hosts: [] }, never));
  const { summary = '', findings = [] } = topics.find(({ id }) => id === 'adoption') ?? {};
  return { summary, findings, warned: findings.filter(({ severity }) => severity === 'warning').map(messageOf) };
}

const messageOf = ({ message }: { message: string }) => message;

function setFlag(sim: SimCluster, pod: Parameters<typeof editManifest>[2], name: string, value: string) {
  return editManifest(sim, 'cp-0', pod, (own) => {
    own.command = [...own.command.filter((word: string) => !word.startsWith(`--${name}=`)), `--${name}=${value}`];
  });
}

function mountInEtcd(sim: SimCluster, name: string, path: string) {
  return editManifest(sim, 'cp-0', 'etcd', ({ volumeMounts }, { spec }) => {
    volumeMounts.push({ name, mountPath: path });
    spec.volumes.push({ name, hostPath: { path } });
  });
}

// The simulated machines are in 10.77.0.0/24.
describe.each([
  ['contains the machines', '10.64.0.0/12', '10.64.0.0/12 holds 10.77.0.', 'config.network-overlap'],
  ['contains the Services', '10.0.0.0/8', '10.0.0.0/8 overlaps serviceSubnet', 'config.network-overlap'],
  ['has host bits', '10.244.0.1/16', '"10.244.0.1/16" is an address within 10.244.0.0/16', 'config.invalid-value'],
  ['has fewer subnets than nodes', '10.244.0.0/24', '10.244.0.0/24 holds only 1 of the /24', 'config.network-size'],
])('A pod network that %s', (_name, podSubnet, text, code) => {
  const said = expect.stringContaining(text);

  it('is a warning for a running cluster, which a worker can join', async () => {
    const [sim, file] = [await byHand(), newFile()];
    await setFlag(sim, 'kube-controller-manager', 'cluster-cidr', podSubnet);
    expect(await verdictOfInspect(sim)).toMatchObject({ summary: expect.stringMatching(/^no obst/), warned: [said] });
    expect((await adoptIn(sim, file))?.warnings.map(messageOf)).toEqual([said]);
    expect(await finishIn(sim, file)).toEqual({ is: 'done' });
    expect(await applyIn(sim, file)).toBe('done');
    editSpec(file, ({ hosts }) => hosts.splice(0, 0, { name: 'worker-1', address: '10.77.0.31', roles: ['worker'] }));
    expect(await applyIn(sim, file)).toBe('done');
    const result = await planIn(sim, file);
    expect(result).toMatchObject({ plan: { steps: [] } });
    expect(result.warnings.map(messageOf)).toContainEqual(said);
  });

  it('is an error for a new cluster', async () => {
    const file = newFile();
    const spec = {
      kubernetesVersion: 'v1.36.3',
      software: { source: 'preinstalled' },
      etcd: { topology: 'stacked' },
      network: { podSubnet, cni: { kind: 'none' } },
      hosts: [
        { name: 'master', address: '10.77.0.10', roles: ['control-plane'] },
        { name: 'node', address: '10.77.0.20', roles: ['worker'] },
      ],
    };
    const head = { apiVersion: 'keelson.dev/v1alpha1', kind: 'Cluster', metadata: { name: 'prod' } };
    writeFileSync(file, JSON.stringify({ ...head, spec }));
    await expect(validateCluster({ file })).rejects.toMatchObject({ details: { findings: [{ code }] } });
  });
});

it('refuses an edit that gives a running cluster such a value', async () => {
  const sim = await byHand();
  const file = await adopted(sim);
  const undo = editSpec(file, ({ hosts }) => hosts.push({ name: 'w', address: '10.244.9.9', roles: ['worker'] }));
  expect(await refusalsOf(sim, file)).toContainEqual(expect.stringMatching(/^config.network-overlap: .*address of w$/));
  undo();
  editSpec(file, (spec) => {
    spec.controlPlane = { apiServer: { extraArgs: [{ name: 'anonymous-auth', value: 'False' }] } };
  });
  expect(await refusalsOf(sim, file)).toEqual([expect.stringMatching(/^config.unsafe-argument: .*"False" would fail/)]);
});

it('keeps the unsafe flags that a cluster runs with, and refuses other values', async () => {
  const [sim, file] = [await byHand(), newFile()];
  await setFlag(sim, 'kube-apiserver', 'enable-admission-plugins', 'PodNodeSelector');
  const warned = [expect.stringContaining('"PodNodeSelector" would let an attacker on one node')];
  expect(await verdictOfInspect(sim)).toMatchObject({ summary: expect.stringMatching(/^no obst/), warned });
  expect((await adoptIn(sim, file))?.warnings.map(messageOf)).toEqual(warned);
  expect(await finishIn(sim, file)).toEqual({ is: 'done' });
  expect(await applyIn(sim, file)).toBe('done');
  const manifest = () => machineIn(sim, 'cp-0').files.get(paths.apiServerManifest)?.content;
  expect(manifest()).toContain('--enable-admission-plugins=PodNodeSelector\n');
  expect((await planIn(sim, file)).warnings.map(messageOf)).toContainEqual(warned[0]);

  const want = (entry: object) =>
    editSpec(file, ({ controlPlane: { apiServer } }) => {
      const others = apiServer.extraArgs.filter(({ name }: { name: string }) => name !== 'enable-admission-plugins');
      apiServer.extraArgs = [...others, { name: 'enable-admission-plugins', ...entry }];
    });
  want({ value: 'AlwaysDeny', adopted: true });
  expect(await refusalsOf(sim, file)).toEqual([expect.stringMatching(/^config.unsafe-argument: .*"AlwaysDeny"/)]);
  want({ value: 'PodNodeSelector' });
  await expect(validateCluster({ file })).rejects.toMatchObject({ code: 'config.invalid' });
  want({ value: 'PodNodeSelector,NodeRestriction' });
  expect(await applyIn(sim, file)).toBe('done');
  expect(manifest()).toContain('PodNodeSelector,NodeRestriction');
});

it('refuses a join and haproxy while the API servers refuse anonymous requests', async () => {
  const sim = await byHand();
  await setFlag(sim, 'kube-apiserver', 'anonymous-auth', 'false');
  const file = await adopted(sim);
  expect(await applyIn(sim, file)).toBe('done');
  const loadBalancer = { kind: 'haproxy-keepalived', virtualIP: '10.77.0.100' };
  const undo = editSpec(file, (spec) =>
    Object.assign(spec.controlPlane, { endpoint: '10.77.0.100:8443', loadBalancer }),
  );
  expect(await refusalsOf(sim, file)).toContainEqual(expect.stringMatching(/^config.unsafe-argument: .*haproxy/));
  undo();
  const addWorker = () =>
    editSpec(file, ({ hosts }) => hosts.push({ name: 'worker-1', address: '10.77.0.31', roles: ['worker'] }));
  const removeWorker = addWorker();
  expect(await refusalsOf(sim, file)).toEqual(['adopt.hold: the hold anonymous-auth blocks joining a node (worker-1)']);
  removeWorker();
  editSpec(file, ({ controlPlane: { apiServer } }) => {
    apiServer.extraArgs = apiServer.extraArgs.filter(({ name }: { name: string }) => name !== 'anonymous-auth');
  });
  expect(await applyIn(sim, file)).toBe('done');
  addWorker();
  expect(await applyIn(sim, file)).toBe('done');
});

it('refuses an adopted flag in a cluster that keelson has created, also without a record of the last apply', async () => {
  const shape = shapeOf('stacked-1+1', 'preinstalled');
  const [sim, subject] = [await founded(shape, 1), subjectOf(shape)];
  delete sim.vault.applied;
  const config = structuredClone(subject.config);
  const extraArgs = [{ name: 'authorization-mode', value: 'AlwaysAllow', adopted: true }];
  Object.assign(config.spec.controlPlane?.apiServer ?? {}, { extraArgs });
  const { result } = await sim.clock.drive(
    makePlan({ ...subject, config }, sim.process().ports, { kind: 'apply' }, never),
  );
  expect(result).toMatchObject({ ok: false, refusals: [{ code: 'config.unsafe-argument' }] });
});

it('adopts a single control plane with the edits of tutorials at the first try', async () => {
  const [sim, file] = [await byHand(), newFile()];
  const { address, files } = machineIn(sim, 'cp-0');
  const metrics = `http://127.0.0.1:2381,http://${address}:2381`;
  await setFlag(sim, 'etcd', 'listen-metrics-urls', metrics);
  await mountInEtcd(sim, 'localtime', '/etc/localtime');
  await setFlag(sim, 'kube-scheduler', 'leader-elect', 'false');
  const { members } = await sim.clock.drive(surveyOf(sim));
  sim.etcd.raft.updateMember(hostId('cp-0'), members[0]?.members[0]?.id ?? '', 'http://localhost:2380');
  const warned = ['the first keelson apply restarts kube-scheduler on cp-0 with --leader-elect=true'];
  expect(await verdictOfInspect(sim)).toMatchObject({ warned });
  expect((await adoptIn(sim, file))?.warnings.map(messageOf)).toEqual(warned);
  expect(await finishIn(sim, file)).toEqual({ is: 'done' });
  expect(await applyIn(sim, file)).toBe('done');
  for (const kept of [metrics, '/etc/localtime']) expect(files.get(paths.manifest)?.content).toContain(kept);
  expect(files.get(`${paths.manifestDirectory}/kube-scheduler.yaml`)?.content).toContain('--leader-elect=true');
  const after = await sim.clock.drive(surveyOf(sim));
  expect(after.members[0]?.members[0]?.peerUrls).toEqual([`https://${address}:2380`]);
  expect(await planIn(sim, file)).toMatchObject({ plan: { steps: [] } });
});

it('inspect and adopt name the same obstacles, all at once', async () => {
  const sim = await byHand();
  await setFlag(sim, 'kube-scheduler', 'leader-elect-resource-name', 'other');
  await setFlag(sim, 'etcd', 'listen-metrics-urls', 'http://127.0.0.1:2381,http://10.1.1.1:2381');
  await mountInEtcd(sim, 'backups', '/srv/backups');
  const both = async () => {
    const error: unknown = await adoptIn(sim, newFile()).catch((thrown: unknown) => thrown);
    const refusals = error instanceof KeelsonError ? (error.details.findings ?? []).map(messageOf) : [];
    expect((await verdictOfInspect(sim)).warned.toSorted()).toEqual(refusals.toSorted());
    return refusals.join('\n');
  };
  const texts = ['--leader-elect-resource-name', 'http://10.1.1.1:2381', 'volumeMounts[/srv/backups]'];
  const ofDryRun = await both();
  expect(texts.filter((text) => !ofDryRun.includes(text))).toEqual([]);
  await editManifest(sim, 'cp-0', 'etcd', (_own, { spec }) => {
    spec.volumes.find(({ name }: { name: string }) => name === 'etcd-data').hostPath.path = '/var/lib/restored';
  });
  const all = await both();
  expect([...texts, 'has its data in /var/lib/restored'].filter((text) => !all.includes(text))).toEqual([]);
});

it('inspect names the same files of Kubespray as adopt', async () => {
  const sim = await madeBy('Kubespray', 'stacked-1+1');
  const { summary, findings } = await verdictOfInspect(sim);
  const holds = (await adoptIn(sim, newFile()))?.holds.filter(({ name }) => name === 'host-files') ?? [];
  expect(summary).toMatch(/^no obstacle/);
  expect(findings.map(messageOf).filter((one) => one.includes('host-files'))).toEqual(
    holds.map(({ what }) => expect.stringContaining(what)),
  );
});

it('promises no apply without restarts while no API server answers', async () => {
  const sim = await byHand();
  const process = sim.process();
  const confirm = async () => {
    machineIn(sim, 'cp-0').files.delete(paths.apiServerManifest);
    await process.ports.clock.sleep(30_000, never);
    return true;
  };
  const report = await adoptIn(sim, newFile(), { confirm, process });
  const text = report === null ? '' : adoptedLines(report, plainStyle, 200).join('\n');
  expect(text).toContain('No API server has answered, so the first keelson apply may restart etcd');
  expect(text).not.toContain('will restart nothing');
});

async function surveyOf(sim: SimCluster) {
  return (await surveyCluster(reachOf(sim), never)).survey;
}
