import { expect, it } from 'vitest';
import { wrap } from '../../../src/cli/views/human/text.ts';
import { hostId } from '../../../src/model/ids.ts';
import { adding, cluster, README } from './cluster.ts';

const CONTROL_PLANES = ['cp-0', 'cp-1', 'cp-2'].map(hostId);

function screenLines(text: string): number {
  return text
    .trimEnd()
    .split('\n')
    .flatMap((line) => wrap(line, 96)).length;
}

it('status says each thing once, and fits on one screen with two of three machines lost', async () => {
  const { keelson, sim } = await cluster();
  sim.powerOff(hostId('cp-1'));
  const degraded = (await keelson('status')).said;
  expect(degraded.match(/cp-1 does not answer|next.*:/g), degraded).toHaveLength(2);

  sim.powerOff(hostId('cp-2'));
  const { code, said } = await keelson('status');
  expect([code, said.split('\n')[0]]).toEqual([3, expect.stringMatching(/^Cluster lab is down: cp-1 .*cp-2/)]);
  expect(screenLines(said), said).toBeLessThan(24);
  expect(said.match(/^ *next\b/gm), said).toHaveLength(1);
  expect(said).not.toMatch(/sees no leader|differs in|API SERVER/);

  const all = (await keelson('status -v')).said;
  const { findings } = JSON.parse((await keelson('status -o json')).out);
  expect(findings.length).toBeGreaterThan(3);
  for (const one of findings) expect(all).toContain(one.code);
});

it('status names the refusal while cluster.yaml lists only new control planes, and the old ones run', async () => {
  const { keelson, sim, edit } = await cluster();
  edit(README.replaceAll('cp-', 'new-').replaceAll('10.77.0.2', '10.77.0.4'));
  expect((await keelson('status')).said).not.toMatch(/is down|API servers? (?:is )?ready|connection is refused/);
  sim.cutOff(hostId('cp-1'), 'operator');
  const [refusal] = JSON.parse((await keelson('plan -o json')).out).refusals;
  const { said } = await keelson('status');
  expect(said).toContain(refusal.message);
  expect(said).not.toMatch(/is down:|no API server/i);
});

it('a plan says that etcd has no leader, and what the restart of an API server means for kubectl', async () => {
  const { keelson, sim, edit } = await cluster();
  edit(adding('audit: { space: 1Gi }'));
  const { said } = await keelson('plan');
  expect(said).toContain('A kubeconfig that names this one gets no answer until it is back.');
  expect(said.match(/.*vault’s copy.*/g), said).toEqual([expect.stringMatching(/^cp-0, cp-1 and cp-2: .* steps /)]);
  expect(said).not.toContain('no leader');

  edit(README);
  for (const host of CONTROL_PLANES) sim.cutOff(host, 'peers');
  expect((await keelson('plan')).said).toMatch(/^Plan for cluster lab: .*etcd has no leader/);
});
