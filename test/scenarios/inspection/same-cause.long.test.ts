import { expect, it } from 'vitest';
import { inspectionOf } from '../../../src/checks/inspect/index.ts';
import { manifestPaths, type StaticPod } from '../../../src/facts/survey/cluster.ts';
import { hostId } from '../../../src/model/ids.ts';
import { readInspection } from '../../../src/operations/unmanaged/inspect.ts';
import { surveyCluster } from '../../../src/operations/unmanaged/survey.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { adopted, applyIn } from '../adoption/adopting.ts';
import { machineIn, putByHand, reachOf, restarted } from '../adoption/by-hand.ts';
import { byHand, statusOf } from '../adoption/owner.ts';

const remove =
  (pod: StaticPod, ...names: readonly string[]) =>
  (sim: SimCluster) =>
    names.map((name) => machineIn(sim, name).files.delete(manifestPaths[pod]));

function copy(sim: SimCluster): void {
  const text = machineIn(sim, 'cp-1').files.get(manifestPaths.etcd)?.content ?? '';
  putByHand(sim, 'cp-1', `${manifestPaths.etcd}.backup`, text);
}

const MISSING = 'status.manifest-missing';

it.each([
  ['a scheduler has no manifest', remove('kube-scheduler', 'cp-1'), MISSING, 'cp-1'],
  ['one API server is down', remove('kube-apiserver', 'cp-2'), MISSING, 'cp-2'],
  ['one member is down', remove('etcd', 'cp-1'), MISSING, 'cp-1'],
  ['the quorum is lost', remove('etcd', 'cp-1', 'cp-2'), MISSING, 'cp-1'],
  ['a manifest has a copy', copy, 'status.manifest-copy', 'cp-1'],
])('status and inspect name the same cause first when %s', async (_name, strike, code, host) => {
  const sim = await byHand('stacked-3+1');
  const file = await adopted(sim);
  expect(await applyIn(sim, file)).toBe('done');
  strike(sim);
  await restarted(sim);
  const [first] = (await statusOf(sim, file)).findings;
  expect(first).toMatchObject({ code, host: hostId(host) });

  const { signal } = new AbortController();
  const reach = reachOf(sim, ['cp-0', 'cp-1', 'cp-2']);
  const surveyed = await sim.clock.drive(surveyCluster(reach, signal));
  const drafted = await sim.clock.drive(readInspection(surveyed, reach.clock, signal));
  const unread = { unread: 'no configuration can be drafted' };
  for (const facts of [drafted, { ...drafted, managed: unread, status: unread }]) {
    const { healthy, worst, topics } = inspectionOf({ ...facts, login: { hosts: [], flags: [] } });
    // In a healthy cluster, the warnings that only inspect has may come first.
    const cause = healthy ? topics[1]?.findings.find((one) => one.code.startsWith('status.')) : worst[0];
    expect(cause).toMatchObject({ code, host, message: first?.message });
    expect(cause?.action).not.toMatch(/cluster\.yaml|keelson (?:apply|status)/);
  }
});
