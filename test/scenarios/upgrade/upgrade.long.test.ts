import { describe, expect, it } from 'vitest';
import { planLines } from '../../../src/cli/views/human/plan.ts';
import { plainStyle } from '../../../src/cli/views/human/style.ts';
import { hostId } from '../../../src/model/ids.ts';
import { planReport } from '../../../src/operations/reports/plan-report.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { checkMade } from '../../../src/testing/sim/invariants.ts';
import { withoutVersions } from '../../../src/testing/sim/vault-cache.ts';
import { expectGolden } from '../../golden.ts';
import { planOf } from '../sim/apply.ts';
import { applyOnce, applyUntil, become } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { settingsNotApplied } from '../sim/settings.ts';
import { otherVersions } from '../sim/versions.ts';
import { type Shape, shapeOf, subjectOf } from '../sim/world.ts';

const FROM = 'v1.35.4';
const TO = 'v1.36.3';

const at = (text: string, version: string): Shape => ({ ...shapeOf(text, 'bundle'), version });

/** Returns everything that is wrong once an upgrade has ended. */
function wrongIn(sim: SimCluster): readonly string[] {
  return [...sim.check(), ...otherVersions(sim), ...settingsNotApplied(sim), ...checkMade(sim)];
}

/** Whether a node with this spec takes no new pods. */
const closed = (spec: unknown): boolean => Object(spec).unschedulable === true;

async function stepsOf(sim: SimCluster, shape: Shape): Promise<readonly string[]> {
  const shown = await planOf(sim, shape);
  return 'plan' in shown
    ? shown.plan.steps.map(({ kind, on }) => `${kind} on ${on}`)
    : shown.refusals.map(({ code, message }) => `${code}: ${message}`);
}

describe.each(['stacked-3+2', 'external-3+2+1', 'stacked-1+1', 'stacked-3+1@pods'])('an upgrade of %s', (text) => {
  it('by plan and apply', async () => {
    const sim = await runningCluster(at(text, FROM), 1);
    expect(wrongIn(sim)).toEqual([]);
    const to = at(text, TO);
    become(sim, to);
    const shown = await planOf(sim, to);
    if (!('plan' in shown)) throw new Error(JSON.stringify(shown.refusals));
    const subject = subjectOf(to);
    const { ports } = sim.process();
    const report = planReport({ subject, ports }, { kind: 'apply' }, { ok: true, plan: shown.plan, warnings: [] });
    const lines = planLines(report, { style: plainStyle, columns: 120, diff: false, verbose: false });
    expectGolden(import.meta.dirname, `upgrade ${text}`.replaceAll(/[ @]/g, '-'), `${lines.join('\n')}\n`);
    expect(await applyOnce(sim, to)).toBe('done');
    expect(wrongIn(sim)).toEqual([]);
    expect(await stepsOf(sim, to)).toEqual([]);
  });
});

it('an argument that the new version lacks is found before anything ends', async () => {
  const gate: Shape['changed'] = ['a feature gate that v1.36 no longer has'];
  const sim = await runningCluster({ ...at('stacked-3+1', FROM), changed: gate }, 1);
  const before = [...sim.machines.values()].map(({ id }) => sim.kube.versionOn(id));
  expect(await applyOnce(sim, { ...at('stacked-3+1', TO), changed: gate })).toMatch(
    /^upgrade\.setting: .* WatchFromStorageWithoutResourceVersion, which v1\.36 no longer knows$/,
  );
  expect([...sim.machines.values()].map(({ id }) => sim.kube.versionOn(id))).toEqual(before);
});

it('a value that the new API server reads and then refuses is found before anything ends', async () => {
  const to = at('stacked-1+1', TO);
  const sim = await runningCluster(at('stacked-1+1', FROM), 1);
  const changed: Shape['changed'] = ['a value that the API server refuses when it starts'];
  expect(await applyOnce(sim, { ...to, changed })).toMatch(
    /^upgrade\.refused: kube-apiserver v1\.36\.3 on cp-0 .* settings: the service-account-max-token-expiration must be/,
  );
  expect([...sim.machines.values()].map(({ id }) => sim.kube.versionOn(id))).not.toContain(TO);
  expect(await applyOnce(sim, to)).toBe('done');
  expect(wrongIn(sim)).toEqual([]);
});

it('images that the kubelet has removed since the machine was prepared are there again before anything ends', async () => {
  const sim = await runningCluster(at('stacked-3+1', FROM), 1);
  const to = at('stacked-3+1', TO);
  const isClosed = (id: string): boolean =>
    sim.kube
      .stores()[0]
      ?.all('Node')
      .some(({ metadata, spec }) => metadata.name === id && closed(spec)) === true;
  const removed = new Set<string>();
  const removeOnce = (): boolean => {
    for (const { id, images } of sim.machines.values()) {
      if (!id.startsWith('cp-') || removed.has(id) || !isClosed(id)) continue;
      removed.add(id);
      for (const image of images) if (image.endsWith(TO)) images.delete(image);
    }
    return false;
  };
  expect(await applyUntil(sim, to, removeOnce)).toBe(false);
  expect(removed.size).toBe(3);
  expect(wrongIn(sim)).toEqual([]);
});

it('a control plane that dies in the middle is taken out of cluster.yaml, and the others get the new version', async () => {
  const [from, to] = [at('stacked-5+1', FROM), at('stacked-5+1', TO)];
  const sim = await runningCluster(from, 1);
  const old = () => [...sim.machines.values()].filter(({ id }) => sim.kube.versionOn(id) === FROM);
  expect(await applyUntil(sim, to, () => old().length === 3 && sim.kube.serverVersions().size === 2)).toBe(true);
  const dead = old()[0]?.id ?? hostId('none');
  sim.destroy(dead);
  await sim.clock.advance(60_000);
  expect(await applyOnce(sim, at(`stacked-5+1-${dead}`, TO))).toBe('done');
  expect(wrongIn(sim)).toEqual([]);
});

it('a control plane that leaves does not stay behind with the old version', async () => {
  const sim = await runningCluster(at('stacked-3+1', FROM), 1);
  const replaced = 'stacked-4+1-cp-0';
  become(sim, at(replaced, TO));
  expect(await stepsOf(sim, at(replaced, TO))).toEqual([
    'change.kubernetes-version: control planes that are being removed stay at v1.35.4, and kubelets must not be newer than their API servers: cp-0',
  ]);
  for (const version of [FROM, TO]) expect(await applyOnce(sim, at(replaced, version))).toBe('done');
  expect(wrongIn(sim)).toEqual([]);
});

it('an operator with an old vault and an old cluster.yaml does not take the version back', async () => {
  const [from, to] = [at('stacked-3+1', FROM), at('stacked-3+1', TO)];
  const sim = await runningCluster(from, 1);
  const old = { ...sim.vault };
  expect(await applyOnce(sim, to)).toBe('done');
  sim.vault = old;
  withoutVersions(sim);
  become(sim, from);
  expect(await stepsOf(sim, from)).toEqual([
    'change.kubernetes-version: all control planes have v1.36.3, and their data may no longer be compatible with v1.35.4',
  ]);
  expect(await applyOnce(sim, to)).toBe('done');
  expect(wrongIn(sim)).toEqual([]);
});

it.each<{ what: string; text: string; changed: Shape['changed'] }>([
  { what: 'labels and taints', text: 'stacked-3+1', changed: ['what nodes are given'] },
  {
    what: 'arguments',
    text: 'stacked-3+1',
    changed: ['an argument of the API server', 'an argument of the scheduler', 'an argument of etcd'],
  },
  { what: 'a field of the kubelet', text: 'stacked-3+1', changed: ['a field of the kubelet'] },
  { what: 'a worker', text: 'stacked-3+2', changed: [] },
])('another edit in the same file is done, too: $what', async ({ text, changed = [] }) => {
  const sim = await runningCluster(at('stacked-3+1', FROM), 1);
  const to = { ...at(text, TO), changed };
  expect(await applyOnce(sim, to)).toBe('done');
  expect(wrongIn(sim)).toEqual([]);
  expect(await stepsOf(sim, to)).toEqual([]);
});

it('an API server that does not start with its new version stays the only one, until cluster.yaml is corrected', async () => {
  const changed: Shape['changed'] = ['a feature gate with which v1.35 does not start'];
  const to = at('stacked-3+1', 'v1.35.4');
  const sim = await runningCluster({ ...at('stacked-3+1', 'v1.34.2'), changed }, 1);
  const old = () => [...sim.machines.values()].filter(({ id }) => sim.kube.versionOn(id) === 'v1.34.2').length;
  expect(await applyOnce(sim, { ...to, changed })).toMatch(/^kube\.component-down: kube-apiserver on cp-\d /);
  expect(old()).toBe(2);
  expect(await applyOnce(sim, { ...to, changed })).toMatch(/^(?:kube\.component-down|safety\.others-down): /);
  expect(old()).toBe(2);
  expect(await applyOnce(sim, to)).toBe('done');
  expect(wrongIn(sim)).toEqual([]);
});

it('the only API server comes back when the argument that stops it is corrected', async () => {
  const changed: Shape['changed'] = ['a feature gate with which v1.35 does not start'];
  const to = at('stacked-1+1', 'v1.35.4');
  const sim = await runningCluster({ ...at('stacked-1+1', 'v1.34.2'), changed }, 1);
  expect(await applyOnce(sim, { ...to, changed })).toMatch(/^kube\.component-down: kube-apiserver on cp-0 /);
  expect(await applyOnce(sim, to)).toBe('done');
  expect(wrongIn(sim)).toEqual([]);
});

it('a flag that an older kubeadm has left does not keep the new kubelet from starting', async () => {
  const [from, to] = [at('stacked-1+1', 'v1.34.2'), at('stacked-1+1', 'v1.35.4')];
  const sim = await runningCluster(from, 1);
  for (const machine of sim.machines.values())
    expect(machine.files.get('/var/lib/kubelet/kubeadm-flags.env')?.content).toContain('pod-infra-container-image');
  expect(await applyOnce(sim, to)).toBe('done');
  expect(wrongIn(sim)).toEqual([]);
});

it('a flag that somebody has added for a kubelet is refused before pods leave, also in the middle of the upgrade', async () => {
  const sim = await runningCluster(at('stacked-3+1', FROM), 1);
  const to = at('stacked-3+1', TO);
  const worker = hostId('worker-0');
  const machine = sim.machines.get(worker);
  const add = (): void =>
    machine?.putFile('/etc/default/kubelet', 'KUBELET_EXTRA_ARGS=--pod-infra-container-image=pause\n', '644', 0);
  const refused = /^upgrade\.refused: the kubelet v1\.36\.3 on worker-0 .*--pod-infra-container-image/;
  const isClosed = (): boolean =>
    sim.kube
      .stores()[0]
      ?.all('Node')
      .some(({ metadata, spec }) => metadata.name === worker && closed(spec)) === true;
  add();
  expect(await applyOnce(sim, to)).toMatch(refused);
  const servers = ['cp-0', 'cp-1', 'cp-2'].map(hostId);
  const have = (version: string): boolean => servers.every((id) => sim.kube.versionOn(id) === version);
  expect(have(FROM)).toBe(true);
  machine?.remove('/etc/default/kubelet');
  expect(await applyUntil(sim, to, () => have(TO))).toBe(true);
  add();
  expect(await applyOnce(sim, to)).toMatch(refused);
  expect(isClosed()).toBe(false);
  machine?.remove('/etc/default/kubelet');
  expect(await applyOnce(sim, to)).toBe('done');
  expect(wrongIn(sim)).toEqual([]);
});

it('a worker that is away comes to the new version when it is back', async () => {
  const sim = await runningCluster(at('stacked-3+2', FROM), 1);
  const to = at('stacked-3+2', TO);
  sim.powerOff(hostId('worker-1'));
  await sim.clock.advance(60_000);
  await applyOnce(sim, to);
  expect(otherVersions(sim).filter((line) => !/worker-1|inventory/.test(line))).toEqual([]);
  sim.powerOn(hostId('worker-1'));
  await sim.clock.advance(30_000);
  expect(await applyOnce(sim, to)).toBe('done');
  expect(wrongIn(sim)).toEqual([]);
});

it('the version may be put back while not all machines have the new one', async () => {
  const [from, to] = [at('stacked-3+1', FROM), at('stacked-3+1', TO)];
  const sim = await runningCluster(from, 1);
  const servers = () => ['cp-0', 'cp-1', 'cp-2'].map((id) => sim.kube.versionOn(hostId(id)));
  const isHalf = () => servers().includes(TO) && servers().filter((v) => v === FROM).length === 1;
  expect(await applyUntil(sim, to, isHalf)).toBe(true);
  expect(await applyOnce(sim, from)).toBe('done');
  expect(wrongIn(sim)).toEqual([]);
  expect(await stepsOf(sim, from)).toEqual([]);
});

it.each([
  ['stacked-1+1', 'stacked-3+1'],
  ['stacked-3+1', 'stacked-4+1'],
  ['external-3+1+1', 'external-3+2+1'],
])('control planes that are added with the new version join after the upgrade: %s becomes %s', async (from, to) => {
  const sim = await runningCluster(at(from, FROM), 1);
  const ends = [];
  for (let n = 0; n < 3; n += 1) ends.push(await applyOnce(sim, at(to, TO)));
  expect([ends[0], ends[2], wrongIn(sim)]).toEqual(['done', 'nothing-to-do', []]);
});
