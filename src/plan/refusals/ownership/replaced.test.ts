import { expect, it } from 'vitest';
import { machineFacts } from '../../../testing/views/facts.ts';
import { openVault } from '../../../testing/views/scene.ts';
import { nodesView, stackedConfig } from '../../../testing/views/stacked.ts';
import { replaced } from './replaced.ts';

function refused(machineId: string): unknown {
  const host = {
    name: 'cp-1',
    address: '10.77.0.21',
    machineId: 'the-old-one',
    roles: ['control-plane'],
    replaced: true,
  };
  const view = nodesView(stackedConfig({ source: 'preinstalled' }), {
    vault: openVault('handed-over', { inventory: { hosts: [host] } }),
    hosts: { 'cp-1': { machine: machineFacts({ machineId }) } },
  });
  return replaced(view, { kind: 'apply' }).map(({ code, host: on, message, action }) => [code, on, message, action]);
}

it('a machine that runs is not thrown out of the cluster because another one was announced', () => {
  expect(refused('the-old-one')).toEqual([
    [
      'safety.machine-id',
      'cp-1',
      'cp-1 should be replaced, but the machine that answers has the machine ID of the old one, the-old-one',
      expect.stringMatching(/installed again with the same ID.* run keelson hosts trust cp-1, then keelson apply\.$/),
    ],
  ]);
  expect(refused('the-new-one')).toEqual([]);
});
