import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { hostId } from '../model/ids.ts';
import { nodesView, stackedConfig } from '../testing/views/stacked.ts';
import { worldWith } from '../testing/world.ts';
import { readHosts } from './hosts.ts';

it('reads all of many slow machines, but only a few at a time', async () => {
  const { desired } = nodesView(stackedConfig());
  let [asked, most] = [0, 0];
  const runAll = async () => {
    asked += 1;
    most = Math.max(most, asked);
    await setImmediate();
    asked -= 1;
    return [{ exitCode: 0, stdout: 'machineId=1\nclock=1\n', stderr: '' }];
  };
  const ids = Array.from({ length: 200 }, (_, n) => hostId(`worker-${n}`));
  const { clock, signal } = worldWith({ clock: { now: () => new Date() } });
  const sources = {
    hosts: new Map(ids.map((id) => [id, { id, runAll }])),
    cache: { read: async () => null, write: async () => {} },
    clock,
    bundleKubeadm: null,
  };
  const refs = ids.map((on) => ({ on, fact: 'machine' as const }));
  const facts = await readHosts(sources, { kept: null }, desired, refs, null, signal);
  expect([...facts].map(([id, { machine }]) => [id, machine.is])).toEqual(ids.map((id) => [id, 'known']));
  expect(most).toBe(4 * desired.config.spec.concurrency.connects);
});
