import { expect, it } from 'vitest';
import { machineFacts } from '../../../testing/views/facts.ts';
import { openVault } from '../../../testing/views/scene.ts';
import { nodesView, stackedConfig } from '../../../testing/views/stacked.ts';
import { ownership } from './ownership.ts';

const host = { name: 'cp-0', address: '10.77.0.20', machineId: 'the-old-one', roles: ['control-plane'] };

function refused(machineId: string, before: object | null): unknown {
  const view = nodesView(stackedConfig({ source: 'preinstalled' }), {
    vault: openVault('handed-over', before === null ? {} : { inventory: { hosts: [{ ...host, ...before }] } }),
    hosts: { 'cp-0': { machine: machineFacts({ machineId }), record: { is: 'absent' } } },
  });
  return ownership(view, { kind: 'apply' }).map(({ code, message, action }) => [code, message, action]);
}

it('an empty machine that has come where another one was is taken only when somebody has said so', () => {
  expect(refused('the-new-one', {})).toEqual([
    [
      'safety.machine-id',
      'cp-0 had the machine ID the-old-one and now has the-new-one',
      expect.stringContaining('keelson hosts trust --replace cp-0'),
    ],
  ]);
  expect(refused('the-new-one', { replaced: true })).toEqual([]);
});

it('nobody is asked about a machine that is the same, or has not been applied yet', () => {
  expect(refused('the-old-one', {})).toEqual([]);
  expect(refused('the-new-one', { name: 'cp-9' })).toEqual([]);
  expect(refused('the-new-one', null)).toEqual([]);
});
