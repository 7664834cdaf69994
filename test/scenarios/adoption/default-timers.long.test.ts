import { expect, it } from 'vitest';
import { FIRST_EDITION, withDefaults } from '../../../src/config/defaults.ts';
import { paths } from '../../../src/desired/paths.ts';
import { readStatus } from '../../../src/operations/status/status.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { editFile, fileOn } from '../sim/tuned.ts';
import { adopted, applyIn, subjectIn } from './adopting.ts';
import { editKubelet, machineIn, putByHand } from './by-hand.ts';
import { byHand } from './owner.ts';

const CRON = '/etc/cron.d/renew';

/** Adopts the cluster, and applies without defaults, as 0.3.0 did. */
async function adoptedEarlier(sim: SimCluster): Promise<string> {
  const file = await adopted(sim);
  expect(await applyIn(sim, file)).toBe('done');
  await sim.clock.advance(20_000);
  return file;
}

/** Runs `apply` with the defaults of an adopted cluster, and expects that it leaves nothing to do. Returns the timers that the control plane then has. */
async function timersAfterApply(sim: SimCluster, file: string): Promise<string[]> {
  const written = await subjectIn(sim, file);
  const subject = { ...written, config: withDefaults(written.config, FIRST_EDITION) };
  const manifest = fileOn(sim, 'cp-0', paths.manifest);
  expect(await applyIn(sim, file, { subject })).toMatch(/^(?:done|nothing-to-do)$/);
  expect(await applyIn(sim, file, { subject })).toBe('nothing-to-do');
  expect(fileOn(sim, 'cp-0', paths.manifest), 'the manifest of etcd').toBe(manifest);
  const { ports, exit } = sim.process();
  const { findings } = await sim.clock.drive(readStatus({ subject, ports }, new AbortController().signal));
  exit();
  expect(findings.filter(({ severity }) => severity === 'error')).toEqual([]);
  return [...machineIn(sim, 'cp-0').files.keys()]
    .flatMap((path) => /keelson-(.*)\.timer$/.exec(path)?.[1] ?? [])
    .sort();
}

it('an adopted cluster gets both timers', async () => {
  const sim = await byHand();
  expect(await timersAfterApply(sim, await adoptedEarlier(sim))).toEqual(['backup', 'renewal']);
});

it('an adopted cluster with a renewal job of its own gets renewal only when that job is gone', async () => {
  const sim = await byHand();
  putByHand(sim, 'cp-0', CRON, '0 3 * * 0 root kubeadm certs renew all\n');
  const file = await adoptedEarlier(sim);
  expect(await timersAfterApply(sim, file)).toEqual(['backup']);
  machineIn(sim, 'cp-0').remove(CRON);
  expect(await timersAfterApply(sim, file)).toEqual(['backup', 'renewal']);
});

it('an adopted cluster with CRI-O gets no timer, and its apply is not refused', async () => {
  const sim = await byHand();
  for (const host of ['cp-0', 'worker-0'])
    await editKubelet(sim, host, { containerRuntimeEndpoint: 'unix:///run/crio/crio.sock' });
  expect(await timersAfterApply(sim, await adoptedEarlier(sim))).toEqual([]);
});

it('an adopted cluster gets no timer for which its etcd would have to restart', async () => {
  const sim = await byHand();
  const file = await adoptedEarlier(sim);
  editFile(sim, 'cp-0', paths.manifest, (text) => text.replace(/image: (\S+)/, 'image: "$1"'));
  await sim.clock.advance(30_000);
  expect(await timersAfterApply(sim, file)).toEqual([]);
});
