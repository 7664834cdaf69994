import { expect, it } from 'vitest';
import { KeelsonError } from '../../../src/model/errors.ts';
import { hostId } from '../../../src/model/ids.ts';
import { withKnownReason } from '../../../src/operations/run/waited-in-vain.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { type ApplyOptions, apply } from '../sim/apply.ts';
import { runningCluster } from '../sim/founded.ts';
import { cordoned, named, watchBoots } from '../sim/reboot.ts';
import { shapeOf, subjectOf } from '../sim/world.ts';

const shape = shapeOf('stacked-3+1', 'preinstalled');
const WORKER = hostId('worker-0');
const HOUR_MS = 3_600_000;

async function failure(sim: SimCluster, options: ApplyOptions, onCall = () => {}) {
  const ran = apply(sim.process({ onCall }), shape, { ...options, deps: { withKnownReason } });
  const ended = await sim.clock.drive(ran, HOUR_MS);
  if (ended.is !== 'failed') throw new Error(`the command is ${ended.is}`);
  return ended.error;
}

it('a reboot that waits in vain gives the reason and the repair that status knows', async () => {
  const sim = await runningCluster(shape, 1);
  let reported: string | undefined;
  const report = async ({ error }: { error?: { action: string } }) => {
    reported = error?.action;
  };
  const error = await failure(sim, { intent: named(WORKER), request: { report } }, () => {
    if (cordoned(sim).length === 0) return;
    sim.machines
      .get(WORKER)
      ?.putFile('/etc/default/kubelet', 'KUBELET_EXTRA_ARGS=--pod-infra-container-image=a\n', '644', 0);
  });
  expect(error.code).toBe('reboot.not-back');
  expect(error.action).toMatch(
    /correct that flag in .*apply --rebuild worker-0\. Afterwards run the same command again\.$/,
  );
  expect(reported).toBe(error.action);
});

it('certificates renew names the peer port of a member that is cut off', async () => {
  const sim = await runningCluster(shape, 1);
  sim.cutOff(hostId('cp-1'), 'peers');
  await sim.clock.advance(20_000);
  const renewal = { issuedBefore: sim.clock.now().toISOString(), hosts: [] };
  const { message } = await failure(sim, { subject: { ...subjectOf(shape), renewal } });
  expect(message).toMatch(/keelson status finds: .*cp-1.*port 2380/);
});

it('a signal ends the long wait of a reboot', async () => {
  const sim = await runningCluster(shape, 1);
  const [boots, signal, begin] = [watchBoots(sim), new AbortController(), sim.clock.wallMs()];
  const { code } = await failure(sim, { intent: named(WORKER), cancel: signal.signal }, () => {
    if (boots().length === 0) return;
    sim.destroyed.add(WORKER);
    signal.abort(new KeelsonError('interrupted', 'interrupted'));
  });
  expect(code).toBe('interrupted');
  expect(sim.clock.wallMs() - begin).toBeLessThan(180_000);
});
