import { expect, it } from 'vitest';
import { machineFacts } from '../../testing/views/facts.ts';
import { scene } from '../../testing/views/scene.ts';
import { unknownReboots } from './reboot.ts';

it('names the machines that cannot tell whether they need a reboot, in one finding', () => {
  const unsure = { machine: machineFacts({ rebootUnknown: 'needs-restarting is not installed' }) };
  expect(unknownReboots(scene({}).view, 'info')).toEqual([]);
  expect(unknownReboots(scene({ facts: { 'etcd-0': unsure, 'etcd-2': unsure } }).view, 'info')).toMatchObject([
    {
      code: 'status.reboot-unknown',
      message: 'cannot tell whether a reboot is needed on etcd-0 and etcd-2: needs-restarting is not installed',
    },
  ]);
});
