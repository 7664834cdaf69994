import { expect, it } from 'vitest';
import { componentManifests, staticPodComponents } from '../../../src/desired/components.ts';
import { hostId } from '../../../src/model/ids.ts';
import { makePlan } from '../../../src/operations/run/run.ts';
import { readStatus } from '../../../src/operations/status/status.ts';
import { manifestCommand, manifestImage } from '../../../src/render/manifest.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { emptyVault } from '../../../src/testing/sim/vault.ts';
import { decodeInventory, encodeInventory } from '../../../src/vault/records.ts';
import { apply, describeApplied, planOf } from '../sim/apply.ts';
import { applyOnce, applyUntil, become } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { asked, having } from '../sim/having.ts';
import { recover } from '../sim/recovering.ts';
import { otherVersions } from '../sim/versions.ts';
import { type Shape, shapeOf, subjectOf } from '../sim/world.ts';

const [FROM, TO] = ['v1.36.3', 'v1.37.3'];
const DAY_MS = 86_400_000;
const plain = (source: Shape['source'] = 'bundle', text = 'stacked-3+1'): Shape => ({
  ...shapeOf(text, source),
  version: FROM,
});
const trying = (shape: Shape): Shape => ({ ...shape, trial: TO });

/** Returns the distinct tags and emulated versions of all components. */
function running(sim: SimCluster): readonly string[] {
  const manifests = [...sim.machines.values()].flatMap(({ files }) =>
    staticPodComponents.flatMap((name) => files.get(componentManifests[name])?.content ?? []),
  );
  const describe = (text: string) =>
    [manifestImage(text)?.split(':')[1], ...manifestCommand(text).filter((word) => word.includes('emulated'))].join(
      ' ',
    );
  return [...new Set(manifests.map(describe))].sort();
}
const IN_TRIAL = [`${TO} --emulated-version=1.36`];

async function stepsOf(sim: SimCluster, shape: Shape) {
  become(sim, shape);
  const planned = await planOf(sim, shape);
  return 'plan' in planned ? planned.plan.steps : expect.fail(planned.refusals[0]?.message);
}

async function statusOf(sim: SimCluster, shape: Shape) {
  const { healthy, findings } = await asked(sim, subjectOf(shape), readStatus);
  return { healthy, trial: findings.find(({ code }) => code === 'status.trial')?.message };
}

it.each(['bundle', 'packages', 'preinstalled'] as const)('a trial is rolled back after weeks: %s', async (source) => {
  const shape = plain(source);
  const sim = await runningCluster(shape, 1);
  const steps = await stepsOf(sim, trying(shape));
  expect(new Set(steps.map(({ kind }) => kind))).toEqual(
    new Set(['trial-prepared', 'control-plane-component', 'inventory']),
  );
  expect(await applyOnce(sim, trying(shape))).toBe('done');
  expect(running(sim)).toEqual(IN_TRIAL);
  expect(otherVersions(sim)).toEqual([]);
  expect(await stepsOf(sim, trying(shape))).toEqual([]);

  sim.stopClients();
  await sim.clock.advance(20 * DAY_MS);
  expect(await statusOf(sim, trying(shape))).toEqual({
    healthy: true,
    trial: `a trial of Kubernetes ${TO} has run for 20 days: API server, controller manager and scheduler emulate ${FROM}`,
  });

  // Somebody has pruned the unused images meanwhile.
  for (const { images } of sim.machines.values()) images.delete(`registry.k8s.io/kube-scheduler:${FROM}`);
  const prepared = (await stepsOf(sim, shape)).find(({ kind }) => kind === 'trial-prepared');
  const restarts = (await stepsOf(sim, shape)).filter(({ risk }) => risk !== 'safe');
  expect(restarts.slice(0, 3).map(({ title }) => title)).toEqual(
    staticPodComponents.toReversed().map((name) => `roll ${name} on cp-0 back to ${FROM}`),
  );
  expect(prepared?.title).toBe('prepare the rollback of the trial on cp-0');
  expect(prepared?.changes).toContainEqual({
    summary: `${source === 'bundle' ? 'import' : 'pull'} registry.k8s.io/kube-scheduler:${FROM}`,
  });
  expect(await applyOnce(sim, shape)).toBe('done');
  expect([...sim.check(), ...otherVersions(sim), ...running(sim)]).toEqual([FROM]);
  expect([await statusOf(sim, shape), sim.vault.inventory?.trial]).toEqual([{ healthy: true }, undefined]);
});

it('raising kubernetesVersion finishes a trial, also if its field stays', async () => {
  const shape = trying(plain());
  const sim = await runningCluster(shape, 1);
  expect(running(sim)).toEqual(IN_TRIAL);
  const finished = { ...shape, version: TO };
  expect(await applyOnce(sim, finished)).toBe('done');
  expect([...sim.check(), ...otherVersions(sim), ...running(sim)]).toEqual([TO]);
  expect([await stepsOf(sim, finished), sim.vault.inventory?.trial]).toEqual([[], undefined]);
});

it.each(['v1.35.4', 'v1.36.1'])('one apply upgrades from %s, and then begins the trial', async (version) => {
  const shape = plain('packages', 'stacked-1+1');
  const sim = await runningCluster({ ...shape, version }, 1);
  expect(await applyOnce(sim, trying(shape))).toBe('done');
  expect([...sim.check(), ...running(sim)]).toEqual(IN_TRIAL);
  expect(await stepsOf(sim, trying(shape))).toEqual([]);
});

it('a patch upgrade during a trial keeps the trial, and its age', async () => {
  const shape = trying(plain('packages', 'stacked-1+1'));
  const sim = await runningCluster({ ...shape, version: 'v1.36.1' }, 1);
  const before = sim.vault.inventory?.trial;
  expect(await applyOnce(sim, shape)).toBe('done');
  expect([...sim.check(), ...running(sim), sim.vault.inventory?.trial]).toEqual([...IN_TRIAL, before]);
});

it.each([
  ['goes on', trying(plain()), IN_TRIAL],
  ['is rolled back', plain(), [FROM]],
  ['is finished', { ...plain(), version: TO }, [TO]],
])('an interrupted trial %s', async (_, next, wanted) => {
  const sim = await runningCluster(plain(), 1);
  expect(await applyUntil(sim, trying(plain()), () => sim.kube.serverVersions().size === 2)).toBe(true);
  expect((await statusOf(sim, trying(plain()))).trial).toContain('has run on cp-0: some components');
  expect(await applyOnce(sim, next)).toBe('done');
  expect([...sim.check(), ...running(sim)]).toEqual(wanted);
});

it('only the rollback from 1.34 warns of StatefulSets', async () => {
  const shape = { ...plain('packages', 'stacked-1+1'), version: 'v1.33.4' };
  const sim = await runningCluster({ ...shape, trial: 'v1.34.3' }, 1);
  const warns = async (next: Shape) => {
    const { result } = await asked(sim, subjectOf(next), ({ subject, ports }, signal) =>
      makePlan(subject, ports, { kind: 'apply' }, signal),
    );
    return result.warnings.some(({ message }) => message.includes('StatefulSets'));
  };
  expect(await warns(shape)).toBe(true);
  expect([await warns({ ...shape, trial: 'v1.34.3' }), await warns({ ...shape, version: 'v1.34.3' })]).toEqual([
    false,
    false,
  ]);
});

it('a recovered vault knows that the cluster still has the old version', async () => {
  const shape = trying(plain());
  const sim = await runningCluster(shape, 1);
  sim.vault = emptyVault();
  await recover(sim, shape);
  expect(sim.vault.inventory?.kubernetesVersion).toBe(FROM);
  expect(await applyOnce(sim, plain())).toBe('done');
  expect([...sim.check(), ...running(sim)]).toEqual([FROM]);
});

it('the inventory has a newer format only during a trial', async () => {
  const inventory = (await runningCluster(trying(plain()), 1)).vault.inventory ?? expect.fail();
  const { trial: _, ...without } = inventory;
  expect([inventory, without].map((one) => JSON.parse(encodeInventory(one)).version)).toEqual([3, 1]);
  expect(decodeInventory(encodeInventory(inventory), 'inventory.json')).toEqual(inventory);
});

const withFlag = (shape: Shape, of: string, name: string, value: string) => {
  const { controlPlane } = subjectOf(shape).config.spec;
  return having(shape, { controlPlane: { ...controlPlane, [of]: { extraArgs: [{ name, value }] } } });
};

async function refusal(shape: Shape, subject = subjectOf(shape), arrange = (_: SimCluster) => {}): Promise<string> {
  const sim = await runningCluster(plain(shape.source), 1);
  arrange(sim);
  sim.reconfigure(subject.config, subject.software);
  const ended = await sim.clock.drive(apply(sim.process(), shape, { subject }), DAY_MS);
  expect(running(sim)).toEqual([FROM]);
  return ended.is === 'failed' ? `${describeApplied(ended)} ${ended.error.action}` : ended.is;
}

it.each([
  ['scheduler', 'feature-gates', 'kube:CBORServingAndStorage = true', 'the alpha feature gate CBORServingAndStorage'],
  ['controllerManager', 'feature-gates', 'AllAlpha=1', 'the alpha feature gate AllAlpha'],
  ['apiServer', 'runtime-config', 'api/beta=true,api/all=true', 'alpha APIs by api/all'],
  ['apiServer', 'runtime-config', 'scheduling.k8s.io/v1alpha2/podgroups', 'alpha APIs by scheduling.k8s.io/v1alpha2'],
  ['apiServer', 'emulated-version', '1.35', 'its own --emulated-version=1.35'],
])('a trial is refused for the %s with --%s=%s', async (of, name, value, what) => {
  const shape = trying(plain('packages'));
  const said = await refusal(shape, withFlag(shape, of, name, value));
  expect(said).toMatch(/^upgrade\.setting: /);
  expect(said).toContain(`has ${what}`);
  expect(said).toContain(`Take it out of spec.controlPlane.${of}.extraArgs`);
});

it('an alpha feature gate that is switched off does not stop a trial', async () => {
  const shape = trying(plain('packages', 'stacked-1+1'));
  const sim = await runningCluster(plain('packages', 'stacked-1+1'), 1);
  const subject = withFlag(shape, 'apiServer', 'feature-gates', 'CBORServingAndStorage=false');
  sim.reconfigure(subject.config);
  expect(await sim.clock.drive(apply(sim.process(), shape, { subject }), DAY_MS)).toEqual({ is: 'done' });
});

it('a trial is refused without its bundle, and names the command that makes it', async () => {
  expect(await refusal({ ...trying(plain()), through: [] })).toMatch(
    /^software\.bundle: .* --kubernetes v1\.37\.3 --out \/bundle\/way\/v1\.37\.3,/,
  );
});

it('no component stops while the last control plane cannot pull the images', async () => {
  const offline = ({ machines }: SimCluster) => Object.assign(machines.get(hostId('cp-2')) ?? {}, { registry: false });
  expect(await refusal(trying(plain('packages')), undefined, offline)).toMatch(/^upgrade\.image: cp-2 cannot pull/);
});
