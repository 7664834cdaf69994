import { expect, it } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import { checkCluster } from '../../../src/operations/check.ts';
import { age, oldCertificates } from '../sim/ageing.ts';
import { runningCluster } from '../sim/founded.ts';
import { applied, asked } from '../sim/having.ts';
import { storeOf } from '../sim/tuned.ts';
import { newCluster, shapeOf, subjectOf } from '../sim/world.ts';

const PKI = '/etc/kubernetes/pki';

it.each([
  ['1', 'etcd-0'],
  ['stacked-1+1', 'cp-0'],
  ['external-1+1+1', 'cp-0'],
])('a new cluster %s is refused before any write if a user owns the directory of certificates', async (text, name) => {
  const shape = shapeOf(text, 'preinstalled');
  const [sim, subject] = [newCluster(shape, 1), subjectOf(shape)];
  const machine = sim.machines.get(hostId(name)) ?? expect.fail();
  machine.putFile(`${PKI}/left`, '', '644', 0);
  machine.remove(`${PKI}/left`);
  machine.alter(PKI, { owner: 'admin' });
  const before = [...machine.files.keys()];
  const { findings } = await asked(sim, subject, ({ ports }, signal) => checkCluster(subject, ports, signal));
  expect(findings.filter(({ severity }) => severity === 'error')).toMatchObject([
    { code: 'host.file-refused', action: expect.stringContaining(`chown -h root:root ${PKI}`) },
  ]);
  expect(await applied(sim, shape, subject)).toMatch(/^host\.file-refused: /);
  expect([...machine.files.keys()]).toEqual(before);
});

it('a read-only control plane blocks neither a worker’s join nor the renewals of the others', async () => {
  const [shape, more] = [shapeOf('stacked-3+1', 'preinstalled'), shapeOf('stacked-3+2', 'preinstalled')];
  const sim = await runningCluster(shape, 1);
  await age(sim, 360);
  sim.setReadOnly(hostId('cp-0'), true);
  await sim.clock.advance(60_000);
  expect(await applied(sim, shape, subjectOf(more))).toMatch(/^host\.read-only: /);
  expect(storeOf(sim).find({ apiVersion: 'v1', kind: 'Node', name: 'worker-1' })).toBeDefined();
  expect(oldCertificates(sim).filter((line) => !line.includes(' on cp-0 '))).toEqual([]);
  sim.setReadOnly(hostId('cp-0'), false);
  await sim.clock.advance(360_000);
  expect([await applied(sim, shape, subjectOf(more)), sim.check()]).toEqual(['done', []]);
});
