import { expect, it } from 'vitest';
import { openVault } from '../../../testing/views/scene.ts';
import { nodesView, stackedConfig } from '../../../testing/views/stacked.ts';
import { endpointOfOne } from './endpoint-of-one.ts';

const EXTERNAL = {
  etcd: '{ topology: external }',
  hosts: [0, 1, 2].map((n) => `    - { name: etcd-${n}, address: 10.77.0.1${n}, roles: [etcd] }`).join('\n'),
};

const told = (endpoint: string, phase: 'new' | 'handed-over', shape = {}): string[] => {
  const config = stackedConfig({ ...shape, endpoint, controlPlane: '' });
  const view = nodesView(config, { vault: phase === 'new' ? { is: 'absent' } : openVault(phase) });
  return endpointOfOne(view, { kind: 'apply' }).map(({ code, message }) => `${code}: ${message}`);
};

it('refuses a new cluster of several control planes that all reach by one machine', () => {
  expect(told('10.77.0.21:6443', 'new')).toEqual([
    'endpoint.one-machine: the endpoint 10.77.0.21:6443 is cp-1’s own address: without that machine nobody would reach the API',
  ]);
  expect(told('10.77.0.100:8443', 'new')).toEqual([]);
  expect(told('api.example.com', 'new')).toEqual([]);
});

it('refuses it for control planes that are new before an etcd that is not', () => {
  expect(told('10.77.0.21:6443', 'handed-over', EXTERNAL)).toHaveLength(1);
});

it('leaves a cluster alone that has it already', () => {
  expect(told('10.77.0.21:6443', 'handed-over')).toEqual([]);
});
