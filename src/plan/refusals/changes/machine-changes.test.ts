import { describe, expect, it } from 'vitest';
import type { Role } from '../../../config/schema.ts';
import { hostId } from '../../../model/ids.ts';
import { machineChanges } from './machine-changes.ts';

type Given = readonly [name: string, role: Role, address: string];

const cp: Given = ['cp-0', 'control-plane', '10.77.0.20'];
const worker: Given = ['worker-0', 'worker', '10.77.0.30'];
const lb: Given = ['lb-0', 'load-balancer', '10.77.0.40'];
const further: Given = ['lb-1', 'load-balancer', '10.77.0.41'];

function told(before: readonly Given[], after: readonly Given[]): string[] {
  const hosts = before.map(([name, role, address]) => ({ name: hostId(name), address, machineId: 'm', roles: [role] }));
  const record = { clusterUid: 'uid-1', clusterName: 'lab' };
  const machines = after.map(([name, role, address]) => {
    return { id: hostId(name), role, address, record: { ...record, host: name } };
  });
  return machineChanges(hosts, machines).map(({ code, message }) => `${code}: ${message}`);
}

describe('machines of a cluster that is there', () => {
  it.each([
    ['stay', [cp, worker]],
    ['lose a worker', [cp]],
    ['lose a control plane', [worker]],
    ['are joined by a worker', [cp, worker, ['worker-1', 'worker', '10.77.0.31']]],
    ['are joined by a control plane', [cp, worker, ['cp-1', 'control-plane', '10.77.0.21']]],
    ['are joined by a member of an external etcd', [cp, worker, ['etcd-0', 'etcd', '10.77.0.10']]],
  ] as const)('%s', (_, after) => {
    expect(told([cp, worker], after)).toEqual([]);
  });

  it.each([
    [
      'another role',
      [cp, ['worker-0', 'control-plane', '10.77.0.30']],
      'change.hosts: worker-0 has the role worker; cluster.yaml gives it the role control-plane',
    ],
    [
      'another address, unless it is a worker',
      [
        ['cp-0', 'control-plane', '10.77.0.21'],
        ['worker-0', 'worker', '10.77.0.31'],
      ],
      'change.address: cp-0 had the address 10.77.0.20; cluster.yaml says 10.77.0.21',
    ],
  ] as const)('may not have %s', (_, after, says) => {
    expect(told([cp, worker], after)).toEqual([says]);
  });
});

describe('a load balancer’s own machines', () => {
  it('come and go as long as one is left', () => {
    expect(told([cp, lb], [cp, lb, further])).toEqual([]);
    expect(told([cp, lb, further], [cp, further])).toEqual([]);
    expect(told([cp, lb], [cp, further])).toEqual([]);
  });

  it('are neither the first nor the last: the virtual IP would be somebody else’s', () => {
    expect(told([cp, lb, further], [cp])).toEqual([
      'change.load-balancer: without lb-0, lb-1 no machine with the role load-balancer is left to hold the virtual IP',
    ]);
    expect(told([cp], [cp, lb])).toEqual([
      'change.load-balancer: lb-0 would hold the virtual IP, but this cluster was created with a load balancer on other machines',
    ]);
  });
});
