import { expect, it } from 'vitest';
import { KeelsonError } from '../../model/errors.ts';
import { hostId } from '../../model/ids.ts';
import { manualClock } from '../../testing/manual-clock.ts';
import { nodesView, stackedConfig } from '../../testing/views/stacked.ts';
import { done } from '../../testing/world.ts';
import { mustBeHeldOnce } from './virtual-ip-unique.ts';

const view = nodesView(
  stackedConfig({
    source: 'preinstalled',
    controlPlane: '    loadBalancer: { kind: haproxy-keepalived, virtualIP: 10.77.0.100 }\n',
  }),
  {},
);
const names = ['cp-0', 'cp-1', 'cp-2'];

/** Asks machines of which some have the virtual IP, and others give it away after some looks. */
async function seen(lasting: readonly string[], passing: readonly string[], gone: readonly string[]) {
  const clock = manualClock();
  let looks = 0;
  const machines = new Map(
    names.map((name) => {
      const id = hostId(name);
      const runAll = async () => {
        looks += 1;
        if (gone.includes(name)) throw new KeelsonError('host.unreachable', 'no answer', { host: id });
        const holds = lasting.includes(name) || (passing.includes(name) && looks < 10);
        return [done(holds ? 'address=eth0|10.77.0.100/32\n' : 'address=eth0|10.77.0.20/24\n')];
      };
      return [id, { read: { id, runAll } }];
    }),
  );
  return clock
    .drive(mustBeHeldOnce(view, { machines, clock }, new AbortController().signal))
    .then(() => 'once')
    .catch((error: Error) => error.message);
}

it.each([
  ['one holder', ['cp-1'], [], [], 'once'],
  ['none yet', [], [], [], 'once'],
  ['one that moves', ['cp-1'], ['cp-0'], [], 'once'],
  ['one, and a machine that does not answer', ['cp-1'], [], ['cp-2'], 'once'],
  [
    'two that do not hear each other',
    ['cp-0', 'cp-2'],
    [],
    [],
    'cp-0 and cp-2 hold 10.77.0.100 at the same time: they do not receive VRRP packets from each other',
  ],
])('%s', async (_what, lasting, passing, gone, says) => {
  expect(await seen(lasting, passing, gone)).toBe(says);
});
