import { expect, it } from 'vitest';
import { hostId } from '../../src/model/ids.ts';
import { isEnded, reportOf } from '../../src/operations/reports/run-report.ts';
import { type RotatedName, rotate } from '../../src/operations/rotate.ts';
import { clusterKeyNames } from '../../src/ports/vault.ts';
import type { SimCluster } from '../../src/testing/sim/cluster.ts';
import { checkMade } from '../../src/testing/sim/invariants.ts';
import { describeApplied, reported } from './sim/apply.ts';
import { applyOnce } from './sim/changing.ts';
import { runningCluster } from './sim/founded.ts';
import { Restores } from './sim/restoring.ts';
import { notOf } from './sim/rotation.ts';
import { settingsNotApplied } from './sim/settings.ts';
import { targetIn } from './sim/target.ts';
import { otherVersions, present } from './sim/versions.ts';
import { policy, type Shape, shapeOf, subjectOf } from './sim/world.ts';

// Each test is the shortest story that runs the steps of its subject. The long tests add faults and larger clusters.

const small = shapeOf('stacked-1+1', 'preinstalled');

/** Returns those of the kinds of which no step has run. */
function notRun(sim: SimCluster, kinds: readonly string[]): readonly string[] {
  const steps = [...sim.journals.values()].flatMap((events) => reportOf(events).steps);
  return kinds.filter((kind) => !steps.some((step) => step.kind === kind && isEnded(step)));
}

async function rotated(sim: SimCluster, shape: Shape, ...names: RotatedName[]): Promise<string> {
  const process = sim.process();
  const rotating = () => rotate(targetIn(process, subjectOf(shape)), { names, confirm: async () => true });
  const applied = await sim.clock.drive(reported(process, rotating));
  await sim.clock.advance(20_000);
  return describeApplied(applied);
}

async function upgraded(sim: SimCluster, to: Shape, own: readonly string[]): Promise<void> {
  expect(await applyOnce(sim, to)).toBe('done');
  expect([...sim.check(), ...otherVersions(sim), ...settingsNotApplied(sim), ...checkMade(sim)]).toEqual([]);
  const ofAll = [
    'upgrade-prepared',
    'control-plane-upgraded',
    'cluster-settings-upgraded',
    'upgrade-removed',
    'version-recorded',
  ];
  expect(notRun(sim, [...ofAll, ...own])).toEqual([]);
  expect(await applyOnce(sim, to)).toBe('nothing-to-do');
}

it('a cluster is upgraded to the next minor version from packages', async () => {
  const shape = { ...small, source: 'packages' } as const;
  const sim = await runningCluster({ ...shape, version: 'v1.35.4' }, 1);
  await upgraded(sim, { ...shape, version: 'v1.36.3' }, ['packages-upgraded', 'worker-upgraded']);
});

it('an upgrade from a bundle replaces a lost control plane first', async () => {
  const shape = shapeOf('stacked-3', 'bundle');
  const sim = await runningCluster({ ...shape, version: 'v1.35.4' }, 1);
  sim.powerOff(hostId('cp-2'));
  await sim.clock.advance(60_000);
  sim.replace(hostId('cp-2'));
  const to = { ...shape, version: 'v1.36.3', through: ['v1.35.4'] };
  await upgraded(sim, to, ['present-images', 'joins-with-version', 'node-settings-upgraded']);
});

it('etcd’s CA and the keys of Kubernetes are replaced, and an older backup does not bring them back', async () => {
  const sim = await runningCluster(small, 1);
  const keys = () => [
    sim.vault.ca?.certificate,
    ...clusterKeyNames.map((name) => sim.vault.clusterKeys.get(name)?.public),
  ];
  const before = keys();
  const backups = new Restores(sim);
  await backups.save(sim.process(), small);
  expect(await rotated(sim, small, 'all')).toBe('done');
  expect(keys().filter((now) => before.some((old) => now?.includes(old ?? '')))).toEqual([]);
  const restoring = backups.run(sim.process(), small, policy, [], { reopen: () => sim.process() });
  expect(describeApplied(await sim.clock.drive(restoring))).toBe('done');
  await sim.clock.advance(20_000);
  expect(notOf(sim, sim.vault.ca?.certificate ?? '')).toEqual([]);
  const ofEtcd = ['rotation-moved', 'rotation-settled', 'rotation-ended'];
  const ofKeys = [
    'keys-moved',
    'kubelet-keys',
    'cluster-info',
    'trust-published',
    'tokens-renewed',
    'vault-copied',
    'former-keys-cleared',
    'keys-ended',
  ];
  expect(notRun(sim, [...ofEtcd, ...ofKeys])).toEqual([]);
  expect(await applyOnce(sim, small)).toBe('nothing-to-do');
});

it('Secrets are encrypted, get another key, and are decrypted again', async () => {
  const sim = await runningCluster(small, 1);
  const shape: Shape = { ...small, encryption: ['secrets'] };
  present(sim)?.create({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'own' } });
  const stored = () => present(sim)?.envelopes('Secret').get('default/own');
  const key = () => sim.vault.encryption?.state.writes;
  expect(await applyOnce(sim, shape)).toBe('done');
  const first = key();
  expect(stored()).toBe(`k8s:enc:secretbox:v1:${first}:`);
  expect(await rotated(sim, shape, 'encryption-key')).toBe('done');
  expect(key()).not.toBe(first);
  expect(stored()).toBe(`k8s:enc:secretbox:v1:${key()}:`);
  expect(await applyOnce(sim, small)).toBe('done');
  expect([stored(), ...sim.check(), ...checkMade(sim)]).toEqual(['']);
  const kinds = [
    'encryption-kept',
    'encryption-file-placed',
    'encryption-in-use',
    'encryption-moved',
    'objects-rewritten',
    'former-values-cleared',
    'encryption-rotated',
    'encryption-files-removed',
  ];
  expect(notRun(sim, kinds)).toEqual([]);
});
