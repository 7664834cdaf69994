import { expect, it } from 'vitest';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { apply } from '../sim/apply.ts';
import { newCluster, shapeOf } from '../sim/world.ts';

// Tests joins whose token or uploaded keys are gone before kubeadm has used them. These live only for minutes.

/** Removes Secrets of kube-system whose names fit, as soon as they are there, until it is stopped. */
function cleaner(sim: SimCluster, fits: RegExp): () => void {
  let going = true;
  const clean = async (): Promise<void> => {
    while (going) {
      for (const store of sim.kube.stores())
        for (const { apiVersion, kind, metadata } of store.all('Secret'))
          if (fits.test(metadata.name)) store.remove({ apiVersion, kind, namespace: 'kube-system', ...metadata }, {});
      await sim.clock.sleep(20);
    }
  };
  void clean();
  return () => {
    going = false;
  };
}

it.each([
  {
    what: 'a bootstrap token',
    shape: 'stacked-1+1',
    fits: /^bootstrap-token-/,
    step: 'join the worker worker-0',
    said: 'the cluster does not know the bootstrap token of worker-0, or has already removed it',
  },
  {
    what: 'the keys that were uploaded',
    shape: 'stacked-3+1',
    fits: /^kubeadm-certs$/,
    step: expect.stringMatching(/^join the control plane cp-[12]$/),
    said: /the keys that were uploaded for cp-[12] are gone: their certificate key has expired/,
  },
])('$what is missed within minutes, and the same command finishes', async ({ shape: text, fits, step, said }) => {
  const shape = shapeOf(text, 'preinstalled');
  const sim = newCluster(shape, 1);
  const stop = cleaner(sim, fits);
  const begun = sim.clock.monotonicMs();
  const failed = await sim.clock.drive(apply(sim.process(), shape));
  expect(failed).toMatchObject({ is: 'failed', error: { code: 'kubeadm.failed', details: { step } } });
  expect(failed.is === 'failed' && failed.error.message).toMatch(said);
  expect(sim.clock.monotonicMs() - begun).toBeLessThan(3 * 60_000);
  stop();
  expect(await sim.clock.drive(apply(sim.process(), shape))).toEqual({ is: 'done' });
  expect(await sim.clock.drive(apply(sim.process(), shape))).toEqual({ is: 'nothing-to-do' });
});
