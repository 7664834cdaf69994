import { describe, expect, it } from 'vitest';
import type { View } from '../../../../facts/types.ts';
import { OPERATOR } from '../../../../model/ids.ts';
import { machineFacts } from '../../../../testing/views/facts.ts';
import { openVault } from '../../../../testing/views/scene.ts';
import { nodesView, stackedConfig } from '../../../../testing/views/stacked.ts';
import { applyCandidates } from '../index.ts';

interface Shape {
  phase?: 'founding' | 'handed-over';
  controlPlane?: string;
  endpoint?: string;
  hosts?: string;
}

const withKubeVip: Shape = {
  controlPlane: '    loadBalancer: { kind: kube-vip, virtualIP: 10.77.0.100 }\n',
  endpoint: '10.77.0.100:6443',
};

function needsOf({ phase = 'founding', ...config }: Shape): Map<string, readonly string[]> {
  return needsIn(nodesView(stackedConfig({ source: 'preinstalled', ...config }), { vault: openVault(phase) }));
}

/** Returns what each step needs. The names of the steps are without the time that they wait. */
function needsIn(view: View): Map<string, readonly string[]> {
  const name = (key: string): string => key.replace(/-\d+m\w*@/, '@');
  return new Map(applyCandidates(view).map(({ key, needs }) => [name(key), needs.map(name)]));
}

/** Everything that comes before a step, however far. */
function comesBefore(needs: ReadonlyMap<string, readonly string[]>, key: string): Set<string> {
  const own = needs.get(key) ?? [];
  return new Set(own.flatMap((need) => [need, ...comesBefore(needs, need)]));
}

const BALANCERS = ['load-balancer@cp-0', 'load-balancer@cp-1', 'load-balancer@cp-2'];

describe('haproxy and keepalived', () => {
  it('are on all machines before init, side by side, and the endpoint is seen before and after it', () => {
    const needs = needsOf({});
    for (const key of BALANCERS) expect(needs.get(key)).toEqual([`host-record-claim@${key.slice(-4)}`]);
    expect([...comesBefore(needs, 'kubeadm-init@cp-0')]).toEqual(
      expect.arrayContaining([...BALANCERS, 'control-plane-endpoint-open@cp-0']),
    );
    expect(needs.get('control-plane-endpoint-answers@cp-0')).toContain('kubeadm-init@cp-0');
    expect(needs.get('control-plane-join@cp-1')).toContain('control-plane-endpoint-answers@cp-0');
  });

  it('are changed one after the other once there is a cluster', () => {
    const needs = needsOf({ phase: 'handed-over' });
    expect(needs.get('load-balancer@cp-2')).toContain('load-balancer@cp-1');
  });

  it('may have machines of their own, which are claimed and get nothing of Kubernetes', () => {
    const needs = needsOf({
      controlPlane: '    loadBalancer: { kind: haproxy-keepalived, hosts: load-balancer, virtualIP: 10.77.0.100 }\n',
      hosts: '    - { name: lb-0, address: 10.77.0.40, roles: [load-balancer] }',
    });
    expect([...needs.keys()].filter((key) => key.endsWith('@lb-0'))).toEqual([
      'host-record-claim@lb-0',
      'load-balancer@lb-0',
    ]);
    expect(comesBefore(needs, 'kubeadm-init@cp-0').has('load-balancer@lb-0')).toBe(true);
  });
});

it('kube-vip begins with super-admin.conf where the cluster begins, and is on every control plane in the end', () => {
  const needs = needsOf(withKubeVip);
  expect(comesBefore(needs, 'kubeadm-init@cp-0').has('kube-vip-super-admin@cp-0')).toBe(true);
  expect(needs.has('control-plane-endpoint-open@cp-0')).toBe(false);
  expect(needs.get('kube-vip-admin@cp-0')).toContain('kubeadm-init@cp-0');
  expect(needs.get('kube-vip-admin@cp-1')).toEqual(['control-plane-join@cp-1']);
  expect(needs.get(`nodes-ready@${OPERATOR}`)).toEqual(
    expect.arrayContaining(['kube-vip-admin@cp-1', 'kube-vip-admin@cp-2']),
  );
});

it.each([
  ['a load balancer of the user’s', '    loadBalancer: { kind: external }\n'],
  ['no word of one', ''],
])('%s is seen from each control plane, and nothing is placed for it', (_which, controlPlane) => {
  const needs = needsOf({ controlPlane });
  expect([...needs.keys()].filter((key) => key.startsWith('load-balancer'))).toEqual([]);
  const open = ['cp-0', 'cp-1', 'cp-2'].map((name) => `control-plane-endpoint-open@${name}`);
  expect([...comesBefore(needs, 'kubeadm-init@cp-0')]).toEqual(expect.arrayContaining(open));
  expect(needs.get('control-plane-join@cp-1')).toContain('control-plane-endpoint-answers@cp-0');
  expect(comesBefore(needs, 'control-plane-endpoint-answers@cp-2').has('control-plane-join@cp-2')).toBe(true);
  expect(needs.get(`nodes-ready@${OPERATOR}`)).toContain('control-plane-endpoint-answers@cp-2');
});

function leavingCp9(config: Shape): (key: string) => Set<string> {
  const hosts = ['cp-9', 'cp-1', 'cp-2'].map((name) => ({
    name,
    address: `10.77.0.2${name.at(-1)}`,
    roles: ['control-plane'],
  }));
  const view = nodesView(stackedConfig({ source: 'preinstalled', ...config }), {
    vault: openVault('handed-over', { inventory: { hosts } }),
    hosts: { 'cp-9': { machine: machineFacts({ machineId: 'machine-cp-9' }) } },
    kube: { cluster: {} },
  });
  const needs = needsIn(view);
  return (key) => comesBefore(needs, key);
}

it('is left by a control plane that goes when others have joined, and before any other machine is told', () => {
  const before = leavingCp9({});
  expect(before('load-balancer-leave@cp-9').has('control-plane-join@cp-0')).toBe(true);
  for (const key of BALANCERS) expect(before(key).has('load-balancer-leave@cp-9'), key).toBe(true);
  // The new machine comes last, because the others have not been told of it before.
  expect(before('load-balancer@cp-0')).toContain('load-balancer@cp-2');
  expect(before(`node-drain-cp-9@${OPERATOR}`)).toContain('load-balancer@cp-0');
  expect(before('reset-host-leaving@cp-9').has(`node-drain-cp-9@${OPERATOR}`)).toBe(true);
});

it('gives the address away with kube-vip as well, when others carry it and before the machine is drained', () => {
  const before = leavingCp9(withKubeVip);
  expect(before('load-balancer-leave@cp-9')).toContain('kube-vip-admin@cp-0');
  expect(before(`node-drain-cp-9@${OPERATOR}`)).toContain('load-balancer-leave@cp-9');
});
