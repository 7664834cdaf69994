import { describe, expect, it } from 'vitest';
import { etcdCa } from '../../../src/desired/certificates.ts';
import { hostId } from '../../../src/model/ids.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { cutForms } from '../../../src/testing/sim/gate.ts';
import { emptyVault } from '../../../src/testing/sim/vault.ts';
import { age, oldCertificates } from '../sim/ageing.ts';
import { apply, codeOf, describeApplied, planOf } from '../sim/apply.ts';
import { runningCluster } from '../sim/founded.ts';
import { recover } from '../sim/recovering.ts';
import { notOf, onePass, rotate } from '../sim/rotation.ts';
import { type Shape, shapeOf } from '../sim/world.ts';

const ONE_PASS = { findings: [{ code: 'recover.ca-replaced', message: expect.stringContaining('in one pass') }] };

function membership(sim: SimCluster): unknown {
  return [...sim.machines.keys()].map((id) => {
    const data = sim.etcd.data(id);
    return [data?.clusterId, data?.memberId, data?.members.map((member) => member.id)];
  });
}

async function expired(shape: Shape, seed = 1): Promise<SimCluster> {
  const sim = await runningCluster(shape, seed);
  await age(sim, 400);
  sim.vault = emptyVault();
  return sim;
}

/** Expects that the cluster has only the vault's CA, and works. The invariants include that no write is lost. */
async function expectBack(sim: SimCluster, shape: Shape, members: unknown): Promise<void> {
  expect(sim.vault.rotation).toBeNull();
  await sim.clock.advance(20_000);
  expect(notOf(sim, sim.vault.ca?.certificate ?? '')).toEqual([]);
  expect(oldCertificates(sim)).toEqual([]);
  expect(membership(sim)).toEqual(members);
  expect(await planOf(sim, shape)).toMatchObject({ plan: { steps: [] } });
}

describe.each(['external-3+2+1', '3'])('an external etcd with expired certificates and no vault: %s', (text) => {
  const shape = shapeOf(text, 'preinstalled');

  it.each(['still runs', 'was off'])('gets a new CA in one pass if it %s', async (state) => {
    const sim = await expired(shape);
    const members = membership(sim);
    if (state === 'was off') {
      for (const id of sim.machines.keys()) sim.powerOff(id);
      await sim.rest();
    }
    expect(await recover(sim, shape)).toMatchObject(ONE_PASS);
    const shown = JSON.stringify(await planOf(sim, shape));
    expect(shown).toContain('etcd serves no client until most members have restarted');
    expect(shown.match(/"summary":"(?:re)?start etcd/g)).toHaveLength(3);
    expect(codeOf(await onePass(sim, shape, { undo: true }))).toBe('rotate.direction');
    expect(describeApplied(await onePass(sim, shape))).toBe('done');
    await expectBack(sim, shape, members);
  });

  it('goes on by the same command when it is cut off', async () => {
    let cut = 0;
    for (const at of [55, 70, 85, 100, 150]) {
      const sim = await expired(shape, at);
      const members = membership(sim);
      await recover(sim, shape);
      await onePass(sim, shape, { cuts: [{ at, form: cutForms[at % cutForms.length] ?? 'not-run' }] });
      await sim.rest();
      if (sim.vault.rotation) cut += 1;
      if (sim.vault.rotation) expect(describeApplied(await rotate(sim, shape)), `call ${at}`).toBe('done');
      await expectBack(sim, shape, members);
    }
    expect(cut).toBeGreaterThan(2);
  });

  it('is recovered again when the new vault is lost while the members have different CAs', async () => {
    const sim = await expired(shape);
    const members = membership(sim);
    await recover(sim, shape);
    const hasIt = (host: string) =>
      sim.machines.get(hostId(host))?.files.get(etcdCa.certPath)?.content === sim.vault.ca?.certificate;
    await onePass(sim, shape, { onCall: () => hasIt('etcd-0') && sim.killOperators() });
    await sim.rest();
    sim.vault = emptyVault();
    expect(await recover(sim, shape)).toMatchObject(ONE_PASS);
    expect(describeApplied(await onePass(sim, shape))).toBe('done');
    await expectBack(sim, shape, members);
  });

  it('is recovered again when the certificates expire before the first pass', async () => {
    const sim = await runningCluster(shape, 1);
    const members = membership(sim);
    sim.vault = emptyVault();
    await recover(sim, shape);
    expect(await recover(sim, shape)).toBe('nothing-lost');
    await age(sim, 400);
    expect(await recover(sim, shape)).toMatchObject(ONE_PASS);
    expect(describeApplied(await sim.clock.drive(apply(sim.process(), shape), 6 * 3_600_000))).toBe('done');
    expect(describeApplied(await rotate(sim, shape))).toBe('done');
    await expectBack(sim, shape, members);
  });
});

it('an external etcd whose vault is lost while it has certificates of two CAs gets a third one', async () => {
  const shape = shapeOf('external-3+2+1', 'preinstalled');
  const sim = await runningCluster(shape, 1);
  const members = membership(sim);
  await onePass(sim, shape);
  const isIssued = () =>
    [...sim.machines.values()].some(({ files }) => files.get(etcdCa.certPath)?.content === sim.vault.ca?.certificate);
  await onePass(sim, shape, {
    onCall: () => sim.vault.rotation?.pass === 'issue' && isIssued() && sim.killOperators(),
  });
  await sim.rest();
  sim.vault = emptyVault();
  expect(await recover(sim, shape)).toMatchObject(ONE_PASS);
  expect(describeApplied(await onePass(sim, shape))).toBe('done');
  await expectBack(sim, shape, members);
});

it.each(['issue', 'drop'])(
  'a borrowed certificate expires in the pass %s, and all members still drop the lost CA',
  async (pass) => {
    const shape = shapeOf('3', 'preinstalled');
    const sim = await runningCluster(shape, 1);
    const members = membership(sim);
    await age(sim, 350);
    sim.vault = emptyVault();
    await recover(sim, shape);
    for (let n = 0; n < 2; n += 1) expect(describeApplied(await onePass(sim, shape))).toBe('done');
    if (pass === 'drop')
      await onePass(sim, shape, { onCall: () => sim.vault.rotation?.pass === 'drop' && sim.killOperators() });
    await sim.rest();
    await age(sim, 30);
    expect(sim.vault.rotation?.pass).toBe(pass);
    expect(describeApplied(await rotate(sim, shape))).toBe('done');
    await expectBack(sim, shape, members);
  },
);

it('a recovery between two passes of a stacked etcd names the commands after which nobody trusts the old CA', async () => {
  const shape = shapeOf('stacked-1+1', 'preinstalled');
  const sim = await runningCluster(shape, 1);
  const members = membership(sim);
  for (let n = 0; n < 2; n += 1) await onePass(sim, shape, { stolen: true });
  sim.vault = emptyVault();
  expect(await recover(sim, shape)).toMatchObject({ findings: [{ code: 'recover.rotation' }] });
  expect(describeApplied(await sim.clock.drive(apply(sim.process(), shape)))).toBe('done');
  expect(describeApplied(await rotate(sim, shape, { stolen: true }))).toBe('done');
  await expectBack(sim, shape, members);
});
