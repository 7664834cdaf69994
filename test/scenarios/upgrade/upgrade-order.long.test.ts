import { describe, expect, it } from 'vitest';
import { KUBELET_CERTIFICATE } from '../../../src/desired/node-certificates.ts';
import { control, unitOf } from '../../../src/testing/sim/systemd.ts';
import {
  applyWith,
  at,
  FROM,
  holding,
  isBound,
  machineOf,
  nodesAt,
  TO,
  withOneControlPlaneAhead,
} from '../busy/behind.ts';
import { agent, deploy, lonePod, replicaSet } from '../busy/workloads.ts';
import { age, endedCertificates, oldCertificates } from '../sim/ageing.ts';
import { applyOnce, applyUntil } from '../sim/changing.ts';
import { spoil } from '../sim/drift.ts';
import { runningCluster } from '../sim/founded.ts';
import { cordoned } from '../sim/reboot.ts';
import { otherVersions } from '../sim/versions.ts';
import { issuer, subjectOf } from '../sim/world.ts';

describe('while control planes are held', () => {
  it('the settings and the workers wait, and the same command without them goes on', async () => {
    const [sim] = await withOneControlPlaneAhead();
    const to = at(TO, 'stacked-3+1');
    expect(otherVersions(sim)).toContain(`kubeadm’s ConfigMap has ${FROM}`);
    expect(await applyWith(sim, to, { intent: holding('cp-1', 'cp-2') })).toBe('nothing-to-do');
    expect([await applyOnce(sim, to), otherVersions(sim), sim.check()]).toEqual(['done', [], []]);
  });

  it('a rollback stays possible', async () => {
    const [sim] = await withOneControlPlaneAhead();
    expect([await applyOnce(sim, at(FROM, 'stacked-3+1')), otherVersions(sim), sim.check()]).toEqual(['done', [], []]);
  });

  it('permissions are taken away', async () => {
    const [sim] = await withOneControlPlaneAhead({ changed: ['people and namespaces'] });
    const to = at(TO, 'stacked-3+1', { changed: ['fewer people and namespaces'] });
    expect(await applyWith(sim, to, { intent: holding('cp-1', 'cp-2') })).toBe('done');
    expect([isBound(sim, 'oncall'), nodesAt(sim, TO)]).toEqual([false, ['cp-0']]);
  });

  it('expired certificates are renewed', async () => {
    const [sim] = await withOneControlPlaneAhead();
    await age(sim, 366);
    expect(await applyWith(sim, at(TO, 'stacked-3+1'), { intent: holding('cp-1', 'cp-2') })).toBe('done');
    expect([endedCertificates(sim), nodesAt(sim, TO), sim.check()]).toEqual([[], ['cp-0'], []]);
  });

  it('a control plane is repaired although a pod forbids the drain of the next one', async () => {
    const [sim, ahead] = await withOneControlPlaneAhead();
    await deploy(sim, lonePod('one', 'cp-1', 'Never'), lonePod('two', 'cp-2', 'Never'));
    spoil(sim, ahead, 'remove kube-apiserver manifest');
    await sim.clock.advance(60_000);
    expect(await applyOnce(sim, at(TO, 'stacked-3+1'))).toMatch(/^drain\.alone: /);
    expect([sim.kube.server(ahead).is, nodesAt(sim, TO), cordoned(sim)]).toEqual(['ready', ['cp-0'], []]);
  });
});

it.each([
  ['a worker', ['worker-0']],
  ['control planes', ['cp-1', 'cp-2']],
])('a renewal of certificates leaves %s behind', async (_what, held) => {
  const to = at(TO, 'stacked-3+1');
  const sim = await runningCluster(at(FROM, 'stacked-3+1'), 1);
  expect(await applyWith(sim, to, { intent: holding(...held) })).toBe('done');
  await age(sim, 340);
  const behind = nodesAt(sim, FROM);
  expect(oldCertificates(sim)).not.toEqual([]);
  const renewal = { hosts: [], issuedBefore: '2020-01-01T00:00:00Z' };
  expect(await applyWith(sim, to, { subject: { ...subjectOf(to), renewal } })).toBe('done');
  expect([oldCertificates(sim), nodesAt(sim, FROM), sim.check()]).toEqual([[], behind, []]);
});

describe('a worker', () => {
  it('that was off until its certificate expired is repaired and upgraded', async () => {
    const sim = await runningCluster(at(FROM, 'stacked-1+2'), 1);
    const to = at(TO, 'stacked-1+2');
    const worker = machineOf(sim, 'worker-1');
    sim.powerOff(worker.id);
    await sim.clock.advance(60_000);
    expect(await applyOnce(sim, to)).toMatch(/^host\.unreachable: /);
    const lives = { algorithm: 'ecdsa-p256', validitySeconds: 60 } as const;
    const ca = await issuer.createCa({ commonName: 'kubernetes', ...lives });
    const leaf = await issuer.issue(
      { commonName: 'system:node', ekus: ['clientAuth'], dns: [], ips: [], ...lives },
      ca,
    );
    worker.putFile(KUBELET_CERTIFICATE, leaf.certificate, '600', 0);
    sim.powerOn(worker.id);
    await sim.clock.advance(3_600_000);
    expect([await applyOnce(sim, to), otherVersions(sim)]).toEqual(['done', []]);
    expect(worker.files.get(KUBELET_CERTIFICATE)?.content).not.toBe(leaf.certificate);
  });

  it('that is added in the same edit joins before any worker is drained', async () => {
    const sim = await runningCluster(at(FROM, 'stacked-1+1'), 1);
    const to = at(TO, 'stacked-1+2');
    expect(await applyUntil(sim, to, () => cordoned(sim).includes('worker-0'))).toBe(true);
    expect(nodesAt(sim, TO)).toEqual(['cp-0', 'worker-1']);
    expect([await applyOnce(sim, to), otherVersions(sim), sim.check()]).toEqual(['done', [], []]);
  });

  it.each([
    ['before the control plane', []],
    ['after it', ['worker-0', 'worker-1', 'worker-2']],
  ])('whose kubelet has stopped %s comes after the others', async (_when, held) => {
    const sim = await runningCluster(at(FROM, 'stacked-1+3'), 1);
    const to = at(TO, 'stacked-1+3');
    if (held.length > 0) expect(await applyWith(sim, to, { intent: holding(...held) })).toBe('done');
    const worker = machineOf(sim, 'worker-0');
    control(worker, 'stop', 'kubelet.service', 0);
    await sim.clock.advance(120_000);
    expect(await applyUntil(sim, to, () => unitOf(worker, 'kubelet.service').state === 'active')).toBe(true);
    expect(nodesAt(sim, FROM)).toEqual(['worker-0']);
    expect([await applyOnce(sim, to), otherVersions(sim), sim.check()]).toEqual(['done', [], []]);
  });

  it.each(['stacked-1+1', 'stacked-1+2'])('whose agent crashes after its upgrade stops each run: %s', async (text) => {
    const sim = await runningCluster(at(FROM, text), 1);
    const to = at(TO, text);
    expect(await applyWith(sim, to, { intent: holding(...nodesAt(sim, FROM).slice(1)) })).toBe('done');
    await deploy(sim, agent('network', TO), replicaSet('web', 2));
    for (let run = 0; run < 2; run += 1) expect(await applyOnce(sim, to)).toMatch(/^drain\.worse-off: /);
    expect(nodesAt(sim, TO)).toEqual(['cp-0', 'worker-0']);
  });
});

it.each([
  ['stacked-1+1', 'stacked-3+1'],
  ['external-1+1+1', 'external-2+1+1-etcd-0'],
])('members of etcd that are added with the new version join: %s becomes %s', async (from, to) => {
  const sim = await runningCluster(at(FROM, from), 1);
  expect([await applyOnce(sim, at(TO, to)), otherVersions(sim), sim.check()]).toEqual(['done', [], []]);
});
