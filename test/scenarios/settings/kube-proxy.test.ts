import { expect, it } from 'vitest';
import { PROXY_DAEMON_SET, PROXY_MAP } from '../../../src/facts/kube.ts';
import { planOf } from '../sim/apply.ts';
import { runningCluster } from '../sim/founded.ts';
import { applied, having } from '../sim/having.ts';
import { shapeOf, subjectOf } from '../sim/world.ts';

const shape = shapeOf('stacked-1+1', 'preinstalled');
const changed = having(shape, { kubeProxy: { mode: 'nftables' } });

async function withBrokenNftables() {
  const sim = await runningCluster(shape, 1);
  const settings = () => JSON.stringify(sim.kube.stores()[0]?.find(PROXY_MAP)?.data);
  Object.defineProperty(sim.kube, 'areServicesBroken', { get: () => /mode: \W*nftables/.test(settings()) });
  return { sim, settings, before: settings() };
}

it('settings that break the Services are rolled back, and corrected ones roll out', async () => {
  const { sim, settings, before } = await withBrokenNftables();
  expect(await applied(sim, shape, changed)).toMatch(/^upgrade\.services: .* work again/);
  expect(settings()).toBe(before);
  expect(await applied(sim, shape, subjectOf(shape))).toMatch(/^(done|nothing-to-do)$/);
  expect(settings()).toBe(before);
  expect(await applied(sim, shape, having(shape, { kubeProxy: { mode: 'iptables' } }))).toBe('done');
  expect(JSON.stringify(sim.kube.stores()[0]?.find(PROXY_DAEMON_SET))).not.toContain('before-settings');
});

it('a run that resumes a broken rollout still rolls it back', async () => {
  const { sim, settings, before } = await withBrokenNftables();
  const stop = new AbortController();
  const event = () => {
    if (sim.kube.areServicesBroken) stop.abort();
  };
  await applied(sim, shape, changed, { stop: stop.signal, request: { event } });
  expect(settings()).not.toBe(before);
  expect(await applied(sim, shape, changed)).toMatch(/^upgrade\.services: .* work again/);
  expect(settings()).toBe(before);
});

it('the plan of a change from IPVS says what becomes of its rules', async () => {
  const sim = await runningCluster(shape, 1);
  const inMode = (mode: string) => having(shape, { kubeProxy: { mode } });
  const planFor = async (mode: string) => JSON.stringify(await planOf(sim, shape, undefined, inMode(mode)));
  expect(await planFor('ipvs')).toContain('Existing connections stay open');
  expect(await applied(sim, shape, inMode('ipvs'))).toBe('done');
  expect(await planFor('nftables')).toContain('open connections to Services may break');
  expect(await planFor('iptables')).toContain('keelson reboot --all');
});
