import { expect, it } from 'vitest';
import { hostId } from '../model/ids.ts';
import { withMovedKeys, withoutHosts } from './known-hosts.ts';

const key = 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIH';
const text = [
  '# of the cluster',
  `10.77.0.10 ${key}`,
  `10.77.0.11 ${key}`,
  `10.77.0.110 ${key}`,
  `[10.77.0.11]:2222 ${key}`,
  `[fd00::11]:2222 ${key}`,
  `fd00::11 ${key}`,
  `10.77.0.11,bastion ${key}`,
  `@cert-authority 10.77.0.11 ${key}`,
  '',
].join('\n');

it('forgets machines by their addresses, whatever their ports, and nothing else', () => {
  expect(withoutHosts(text, ['10.77.0.11', 'fd00::11']).split('\n')).toEqual([
    '# of the cluster',
    `10.77.0.10 ${key}`,
    `10.77.0.110 ${key}`,
    `10.77.0.11,bastion ${key}`,
    `@cert-authority 10.77.0.11 ${key}`,
    '',
  ]);
  expect(withoutHosts(text, ['10.77.0.99'])).toBe(text);
});

it('a key follows its machine to a new address, but not to another machine', () => {
  const old = { name: hostId('a'), address: '10.0.0.1', machineId: 'm', roles: [] };
  const [text, moved] = [`[10.0.0.1]:2222 ${key}\n`, { ...old, address: '10.1.0.1' }];
  expect(withMovedKeys(text, [old], [moved])).toBe(`${text}[10.1.0.1]:2222 ${key}\n`);
  expect(withMovedKeys(text, [old], [{ ...moved, machineId: 'other' }])).toBe(text);
});
