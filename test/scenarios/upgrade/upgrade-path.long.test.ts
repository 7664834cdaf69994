import { describe, expect, it } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import { checkMade } from '../../../src/testing/sim/invariants.ts';
import { planOf } from '../sim/apply.ts';
import { applyOnce, applyUntil, become } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { settingsNotApplied } from '../sim/settings.ts';
import { otherVersions } from '../sim/versions.ts';
import { type Shape, shapeOf } from '../sim/world.ts';

const WAY = ['v1.34.9', 'v1.35.6'];
// The etcd that kubeadm 1.33 brings may not become 3.6.
const from = (text: string): Shape => ({ ...shapeOf(text, 'bundle'), version: 'v1.33.13', etcdTag: '3.5.32-0' });
const to = (text: string): Shape => ({ ...shapeOf(text, 'bundle'), version: 'v1.36.3', through: WAY });

describe.each(['stacked-3+2', 'external-3+2+1'])('from 1.33 to 1.36 in one plan, %s', (text) => {
  it('control planes pass through each minor version, and workers change once, at the end', async () => {
    const sim = await runningCluster(from(text), 1);
    become(sim, to(text));
    const shown = await planOf(sim, to(text));
    if (!('plan' in shown)) throw new Error(JSON.stringify(shown.refusals));
    const changes = shown.plan.steps.flatMap(({ kind, on, params }) =>
      /^(?:control-plane|worker)-upgraded$/.test(kind)
        ? `${on.replace(/-\d$/, '')} ${(params as { to: string }).to}`
        : [],
    );
    expect([...new Set(changes)]).toEqual(['cp v1.34.9', 'cp v1.35.6', 'cp v1.36.3', 'worker v1.36.3']);
    const seen = new Set<string>();
    await applyUntil(sim, to(text), () => {
      for (const id of sim.machines.keys()) seen.add(`${id} ${sim.machines.get(id)?.program('kubelet')?.version}`);
      return false;
    });
    expect([...sim.check(), ...otherVersions(sim), ...settingsNotApplied(sim), ...checkMade(sim)]).toEqual([]);
    expect([...seen].filter((one) => /^(?:cp|worker)-0 v/.test(one)).toSorted()).toEqual([
      ...['v1.33.13', ...WAY, 'v1.36.3'].map((version) => `cp-0 ${version}`),
      ...['v1.33.13', 'v1.36.3'].map((version) => `worker-0 ${version}`),
    ]);
    // A worker needs the kube-proxy of each version on the way, because there is no registry.
    expect([...(sim.machines.get(hostId('worker-0'))?.images ?? [])]).toEqual(
      expect.arrayContaining(WAY.map((version) => `registry.k8s.io/kube-proxy:${version}`)),
    );
    expect(await applyOnce(sim, to(text))).toBe('nothing-to-do');
  });
});

it('a feature gate that only the last version lacks is found before anything ends', async () => {
  const changed: Shape['changed'] = ['a feature gate that v1.36 no longer has'];
  const sim = await runningCluster({ ...from('stacked-3+1'), changed }, 1);
  expect(await applyOnce(sim, { ...to('stacked-3+1'), changed })).toMatch(
    /^upgrade\.setting: .* WatchFromStorageWithoutResourceVersion, which v1\.36 no longer knows$/,
  );
  expect(sim.kube.versionOn(hostId('cp-0'))).toBe('v1.33.13');
});

it('an API server that does not start with a version on the way gets it anew when cluster.yaml is corrected', async () => {
  const changed: Shape['changed'] = ['a feature gate with which v1.35 does not start'];
  const sim = await runningCluster({ ...from('stacked-3+1'), changed }, 1);
  expect(await applyOnce(sim, { ...to('stacked-3+1'), changed })).toMatch(
    /^kube\.component-down: kube-apiserver on cp-\d /,
  );
  expect(await applyOnce(sim, to('stacked-3+1'))).toBe('done');
  expect([...sim.check(), ...otherVersions(sim)]).toEqual([]);
});

it('refuses a bundle that lacks a version on the way, and names the command that makes it', async () => {
  const sim = await runningCluster(from('stacked-1+1'), 1);
  const lacking = { ...to('stacked-1+1'), through: ['v1.35.6'] };
  become(sim, lacking);
  const shown = await planOf(sim, lacking);
  expect('plan' in shown ? [] : shown.refusals).toEqual([
    expect.objectContaining({
      code: 'change.kubernetes-version',
      message: 'from v1.33.13 to v1.36.3 control planes have to pass through v1.34, which the bundle lacks',
      action: expect.stringContaining(
        'keelson bundle create --content cluster --arch amd64 --kubernetes v1.36.3 --from v1.33.13 --out /bundle',
      ),
    }),
  ]);
});

it('refuses to leave kubelets more than three minor versions behind', async () => {
  const sim = await runningCluster(from('stacked-1+1'), 1);
  const { inventory } = sim.vault;
  if (inventory === undefined || inventory === null) throw new Error('there is no inventory');
  const { vault } = sim.process().ports;
  await sim.clock.drive(vault.saveInventory({ ...inventory, kubernetesVersion: 'v1.32.9' }));
  expect(await applyOnce(sim, to('stacked-1+1'))).toBe(
    'change.kubernetes-version: v1.32.9 and v1.36.3 are 4 minor versions apart, and kubelets may be at most 3 behind their API servers',
  );
});
