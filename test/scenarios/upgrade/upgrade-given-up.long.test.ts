import { expect, it } from 'vitest';
import { paths } from '../../../src/desired/paths.ts';
import { hostId } from '../../../src/model/ids.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { applyOnce, applyUntil } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { cordoned } from '../sim/reboot.ts';
import { otherVersions, present } from '../sim/versions.ts';
import { type Shape, shapeOf } from '../sim/world.ts';

const FROM = 'v1.35.4';
const TO = 'v1.36.3';
const at = (text: string, version: string): Shape => ({
  ...shapeOf(text, 'bundle'),
  version,
  ...(version === TO ? { through: [FROM] } : {}),
});

/** Returns the version that kubeadm gives to nodes that join. */
function told(sim: SimCluster): string | undefined {
  const map = present(sim)?.find({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    namespace: 'kube-system',
    name: 'kubeadm-config',
  });
  const { ClusterConfiguration = '' } = (map?.data ?? {}) as Readonly<Record<string, string>>;
  return /^kubernetesVersion: (\S+)$/m.exec(ClusterConfiguration)?.[1];
}

it('an upgrade that is given up before a replacement has joined leaves the old version to later nodes', async () => {
  const sim = await runningCluster(at('stacked-3+1', FROM), 1);
  sim.destroy(hostId('cp-2'));
  await sim.clock.advance(60_000);
  expect(await applyUntil(sim, at('stacked-4+1-cp-2', TO), () => told(sim) === TO)).toBe(true);
  expect(await applyOnce(sim, at('stacked-4+1-cp-2', FROM))).toBe('done');
  expect([told(sim), otherVersions(sim), sim.check()]).toEqual([FROM, [], []]);
});

it('a stacked member whose data is damaged in the middle of an upgrade is replaced, and the upgrade goes on', async () => {
  const sim = await runningCluster(at('stacked-3+1', FROM), 1);
  const old = () => ['cp-0', 'cp-1', 'cp-2'].map(hostId).filter((id) => sim.kube.versionOn(id) === FROM);
  expect(await applyUntil(sim, at('stacked-3+1', TO), () => old().length === 2)).toBe(true);
  const [ill = hostId('none')] = old();
  sim.etcd.corruption.damage(sim.etcd.data(ill)?.memberId ?? '');
  sim.powerOff(ill);
  sim.powerOn(ill);
  await sim.clock.advance(60_000);
  expect(await applyOnce(sim, at('stacked-3+1', TO))).toBe('done');
  expect([otherVersions(sim), sim.check()]).toEqual([[], []]);
});

it('kube-proxy goes back, too, when the way back is interrupted after the last control plane', async () => {
  const old = at('stacked-1+1', 'v1.36.1');
  const sim = await runningCluster(old, 1);
  const server = hostId('cp-0');
  const isSettled = () => sim.machines.get(server)?.files.has(paths.upgradeSettled) === true;
  expect(await applyUntil(sim, at('stacked-1+1', TO), isSettled)).toBe(true);
  expect(await applyUntil(sim, old, () => sim.kube.versionOn(server) === 'v1.36.1')).toBe(true);
  expect(await applyOnce(sim, old)).toBe('done');
  const proxy = present(sim)?.find({
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    namespace: 'kube-system',
    name: 'kube-proxy',
  });
  expect(JSON.stringify(proxy)).toContain('kube-proxy:v1.36.1');
  expect([await applyOnce(sim, old), otherVersions(sim), sim.check()]).toEqual(['nothing-to-do', [], []]);
});

it('a worker is drained once when the control planes go back to a version on the way', async () => {
  const sim = await runningCluster(at('stacked-3+1', 'v1.34.2'), 1);
  const isBegun = () => [...sim.machines.keys()].some((id) => sim.kube.versionOn(id) === TO);
  expect(await applyUntil(sim, at('stacked-3+1', TO), isBegun)).toBe(true);
  const closed = [false];
  await applyUntil(sim, at('stacked-3+1', FROM), () => {
    const now = cordoned(sim).includes('worker-0');
    if (now !== closed.at(-1)) closed.push(now);
    return false;
  });
  expect([closed, otherVersions(sim), sim.check()]).toEqual([[false, true, false], [], []]);
});
