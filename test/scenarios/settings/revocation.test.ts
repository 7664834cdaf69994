import { expect, it } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import { bindingText, grantsIn } from '../../../src/model/rbac.ts';
import { preview } from '../../../src/operations/apply.ts';
import type { Subject } from '../../../src/operations/run/run.ts';
import { sealPlan } from '../../../src/plan/make-plan.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { deploy, lonePod } from '../busy/workloads.ts';
import { runningCluster } from '../sim/founded.ts';
import { applied, binding, byHand, having } from '../sim/having.ts';
import { targetIn } from '../sim/target.ts';
import { type Shape, shapeOf } from '../sim/world.ts';

const small = shapeOf('stacked-1+1', 'preinstalled');
const large = shapeOf('stacked-3+1', 'preinstalled');
const STAY = { access: { admins: ['oncall'] }, timeouts: { nodeReady: '30s' } };
const KEPT = 'permissions that cluster.yaml no longer grants are still in effect for leaver (keelson:admins)';

/** Returns a cluster in which somebody is an administrator who is about to leave. */
async function withLeaver(shape: Shape): Promise<SimCluster> {
  const sim = await runningCluster(shape, 1);
  expect(await applied(sim, shape, having(shape, { access: { admins: ['oncall', 'leaver'] } }))).toBe('done');
  return sim;
}

function admins(sim: SimCluster): readonly string[] {
  const all = sim.kube.stores()[0]?.all('ClusterRoleBinding') ?? [];
  return all.flatMap(grantsIn).flatMap((one) => (one.binding === 'keelson:admins' ? [one.subject.name] : []));
}

async function planned(sim: SimCluster, subject: Subject) {
  sim.reconfigure(subject.config, subject.software);
  const process = sim.process();
  const { result } = await sim.clock.drive(preview(targetIn(process, subject)).finally(process.exit));
  return { ...result, steps: result.ok ? result.plan.steps : [], said: result.warnings.map(({ message }) => message) };
}

async function cutOffWorker(sim: SimCluster): Promise<void> {
  sim.cutOff(hostId('worker-0'), 'peers');
  await sim.clock.advance(120_000);
}

it('an administrator loses his permissions although a worker is not Ready', async () => {
  const sim = await withLeaver(small);
  await cutOffWorker(sim);
  const end = await applied(sim, small, having(small, STAY));
  expect(end).toMatch(/^node\.not-ready/);
  expect(end).not.toContain('leaver');
  expect(admins(sim)).toEqual(['oncall']);
});

it('rights are revoked before the first step of an upgrade', async () => {
  const old: Shape = { ...shapeOf('stacked-1+1', 'bundle'), version: 'v1.36.2' };
  const sim = await withLeaver(old);
  const next = having({ ...old, version: 'v1.36.3' }, STAY);
  const { steps } = await planned(sim, next);
  expect(steps[0]).toMatchObject({ title: 'revoke the permissions of leaver (keelson:admins)', needs: [] });
  expect(steps.map(({ kind }) => kind)).toContain('control-plane-upgraded');
  expect([await applied(sim, old, next), admins(sim), sim.check()]).toEqual(['done', ['oncall'], []]);
});

it('rights are revoked although the checks of an upgrade refuse it', async () => {
  const old: Shape = { ...shapeOf('stacked-1+1', 'bundle'), version: 'v1.35.3' };
  const sim = await withLeaver(old);
  await deploy(sim, lonePod('job', 'worker-0', 'Never'));
  const end = await applied(sim, old, having({ ...old, version: 'v1.36.3' }, STAY));
  expect([end, admins(sim)]).toEqual([expect.stringMatching(/^drain\.alone/), ['oncall']]);
});

it('rights are revoked although a control plane is off, if the user agrees', async () => {
  const sim = await withLeaver(large);
  const subject = having(large, STAY);
  sim.powerOff(hostId('cp-0'));
  await sim.clock.advance(120_000);
  expect((await planned(sim, subject)).steps[0]?.kind).toBe('rights-revoked');
  // A further control plane needs all machines, so this plan is refused.
  const growing = having(shapeOf('stacked-4+1', 'preinstalled'), STAY);
  expect(await planned(sim, growing)).toMatchObject({ ok: false, said: [KEPT] });

  const declined = await applied(sim, large, growing, { request: { confirm: async () => false } });
  expect([declined, admins(sim)]).toEqual([expect.stringContaining(KEPT), ['oncall', 'leaver']]);

  const end = await applied(sim, large, subject);
  expect(end).toMatch(/^host\.unreachable/);
  expect(end).not.toContain('leaver');
  expect(admins(sim)).toEqual(['oncall']);

  sim.powerOn(hostId('cp-0'));
  await sim.clock.advance(120_000);
  expect([await applied(sim, large, subject), await applied(sim, large, subject)]).toEqual(['done', 'nothing-to-do']);
  expect(sim.check()).toEqual([]);
});

it('a cluster.yaml with a forbidden change revokes nothing', async () => {
  const sim = await withLeaver(small);
  const end = await applied(sim, small, having({ ...small, changed: ['the port of the API server'] }, STAY));
  expect([end, admins(sim)]).toEqual([expect.stringMatching(/^change\..*in effect for leaver/), ['oncall', 'leaver']]);
});

it('a saved plan without the first step still runs, and names who has permissions when it ends early', async () => {
  const sim = await withLeaver(small);
  const subject = having(small, STAY);
  await cutOffWorker(sim);
  const made = await planned(sim, subject);
  if (!made.ok) throw new Error('the plan is refused');
  const steps = made.steps.filter(({ kind }) => kind !== 'rights-revoked');
  const approved = sealPlan(made.plan.intent, made.plan.basis, steps);
  expect(await applied(sim, small, subject, { approved })).toMatch(/^node\.not-ready.*in effect for leaver/s);
  expect(admins(sim)).toEqual(['oncall', 'leaver']);
  // The advice is to apply without the saved plan.
  expect(await applied(sim, small, subject)).not.toContain('leaver');
  expect(admins(sim)).toEqual(['oncall']);
});

it('somebody who is promoted keeps his permissions until he gets the greater ones', async () => {
  const sim = await runningCluster(small, 1);
  await applied(sim, small, having(small, { access: { editors: ['up', 'down'] } }));
  const { steps } = await planned(sim, having(small, { access: { admins: ['up'], viewers: ['down'] } }));
  expect(steps[0]?.title).toBe('revoke the permissions of down (keelson:editors)');
});

it('the plan lists the other bindings of a name that goes', async () => {
  const sim = await withLeaver(small);
  byHand(sim, binding('default/mine', 'admin', 'leaver', 'oncall'), binding('other', 'view', 'guest'));
  expect((await planned(sim, having(small, STAY))).said).toEqual([
    expect.stringContaining('the removal alone does not end the access of leaver'),
    'User leaver keeps the permissions of other bindings: default/mine (admin)',
  ]);
  byHand(sim, binding('default/mine', 'admin', 'oncall'));
  expect((await planned(sim, having(small, STAY))).said).toEqual([expect.stringContaining('the removal alone')]);
});

it('a run that ends early gives the permissions that replace the revoked ones, and no others', async () => {
  const sim = await runningCluster(small, 1);
  const shop = { name: 'shop' };
  await applied(sim, small, having(small, { access: { admins: ['old'], editors: ['ci'] }, namespaces: [shop] }));
  await cutOffWorker(sim);
  const access = { admins: ['new'], viewers: ['guest'] };
  const subject = having(small, { ...STAY, access, namespaces: [{ ...shop, editors: ['ci', 'other'] }] });
  const granted = () =>
    ['ClusterRoleBinding', 'RoleBinding']
      .flatMap((kind) => sim.kube.stores()[0]?.all(kind).flatMap(grantsIn) ?? [])
      .flatMap((one) => (one.binding.startsWith('keelson:') ? `${one.subject.name} ${bindingText(one)}` : []));
  expect(await applied(sim, small, subject)).toMatch(/^node\.not-ready/);
  expect(granted()).toEqual(['new keelson:admins', 'ci shop/keelson:editors']);
  expect((await planned(sim, subject)).steps.flatMap(({ changes }) => changes.map(({ summary }) => summary))).toEqual(
    expect.arrayContaining(['editors in shop: add other', 'viewers everywhere: add guest']),
  );
});
