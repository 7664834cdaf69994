import { describe, expect, it } from 'vitest';
import { ClusterConfig } from '../config/schema.ts';
import type { ErrorCode } from '../model/codes.ts';
import { KeelsonError } from '../model/errors.ts';
import { hostId } from '../model/ids.ts';
import type { Inventory } from '../ports/vault.ts';
import { inventoryOf } from '../testing/views/inventory.ts';
import { type FormerHost, formerHosts, withTrust } from './reset.ts';

const config = ClusterConfig.parse({
  apiVersion: 'keelson.dev/v1alpha1',
  kind: 'Cluster',
  metadata: { name: 'lab' },
  spec: {
    kubernetesVersion: 'v1.36.3',
    software: { source: 'preinstalled' },
    hosts: [0, 1, 2].map((n) => ({ name: `etcd-${n}`, address: `10.77.0.1${n}`, roles: ['etcd'] })),
  },
});

function applied(hosts: readonly [name: string, address: string][]): Inventory {
  return inventoryOf({ hosts: hosts.map(([name, address]) => ({ name, address, roles: ['etcd'] })) });
}

const known = applied([
  ['etcd-0', '10.77.0.10'],
  ['etcd-3', '10.77.0.13'],
]);

function host(name: string, address: string): FormerHost {
  return { id: hostId(name), address };
}

describe('machines beside those of the configuration', () => {
  it.each<[title: string, inventory: Inventory | null, named: string[], found: FormerHost[]]>([
    ['without an inventory there are none', null, [], []],
    ['those of the last inventory that are listed no longer', known, [], [host('etcd-3', '10.77.0.13')]],
    ['named ones, where the inventory has them', known, ['etcd-3'], [host('etcd-3', '10.77.0.13')]],
    [
      'members may be named, too: whether they may be reset is asked later',
      known,
      ['etcd-1'],
      [host('etcd-3', '10.77.0.13')],
    ],
    ['with an address nobody needs to know them', null, ['old=10.77.0.99'], [host('old', '10.77.0.99')]],
    ['an address given wins over the recorded one', known, ['etcd-3=10.77.0.33'], [host('etcd-3', '10.77.0.33')]],
    ['IPv6', null, ['old=fd00::9'], [host('old', 'fd00::9')]],
    [
      'one whose address has gone to a member is not reached under its old name',
      applied([['old', '10.77.0.11']]),
      [],
      [],
    ],
  ])('%s', (_title, state, named, found) => {
    expect(formerHosts(config, state?.hosts ?? [], named)).toEqual(found);
  });

  it.each<[title: string, inventory: Inventory | null, named: string, code: ErrorCode]>([
    ['a name that nobody knows', known, 'etcd-9', 'host.unknown'],
    ['an address for a name that cluster.yaml has', known, 'etcd-1=10.77.0.99', 'host.unknown'],
    ['no address', known, 'old=', 'host.unknown'],
    ['a host name for an address', known, 'old=example.org', 'host.unknown'],
    ['an option for ssh as address', known, 'old=-oProxyCommand=touch /tmp/x', 'host.unknown'],
    ['an option for ssh as name', known, '-oProxyCommand=10.0.0.1', 'host.unknown'],
    ['a path', known, '../etcd-3', 'host.unknown'],
    ['a name with an escape sequence', known, 'etcd-3\u001b[2J', 'host.unknown'],
    ['an old name of a member’s address', applied([['old', '10.77.0.11']]), 'old', 'reset.current-member'],
    ['a member’s address under another name', known, 'old=10.77.0.11', 'reset.current-member'],
  ])('%s is refused', (_title, state, named, code) => {
    const refused = (): unknown => formerHosts(config, state?.hosts ?? [], [named]);
    expect(refused).toThrow(KeelsonError);
    expect(refused).toThrow(expect.objectContaining({ code }));
    expect(refused).toThrow(/^[^\u001b]*$/);
  });
});

it('says which command records the key of a machine that cluster.yaml lists no longer', () => {
  const unknown = { code: 'host.key-unknown', severity: 'error', message: 'm', action: 'a' } as const;
  const refusals = ['old', 'etcd-3'].map((name) => ({ ...unknown, host: hostId(name) }));
  const said = withTrust([...refusals, { ...unknown, code: 'host.auth', host: hostId('old') }], {
    hosts: ['old=10.77.0.99'],
  });
  expect(said.map(({ action }) => action)).toEqual([
    expect.stringMatching(/keelson hosts trust old=10\.77\.0\.99$/),
    expect.stringMatching(/keelson hosts trust etcd-3$/),
    'a',
  ]);
});
