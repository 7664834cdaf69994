import { expect, it } from 'vitest';
import { hostId } from '../../model/ids.ts';
import { statusReport } from '../../operations/status/status.ts';
import { balancerFact } from '../../testing/views/facts.ts';
import { runningCluster } from '../../testing/views/nodes.ts';
import { madePlan } from '../../testing/views/plan.ts';
import { AT, type Scene, scene, unit } from '../../testing/views/scene.ts';

const OWN = `  etcd: { topology: stacked }
  controlPlane: { endpoint: "10.77.0.100:8443", loadBalancer: { kind: haproxy-keepalived, virtualIP: 10.77.0.100 } }`;

const machine = (...more: readonly string[]) => balancerFact(['10.77.0.20', ...more]);
const units = (inactive: string | null = null) =>
  new Map(
    ['kubelet.service', 'containerd.service', 'haproxy.service', 'keepalived.service'].map((name) => [
      name,
      unit(name === inactive ? 'inactive' : 'active'),
    ]),
  );
const holder = { balancer: machine('10.77.0.100'), units: units() };
const idle = { balancer: machine(), units: units() };
type Facts = NonNullable<Scene['facts']>;
const well: Facts = { 'cp-0': { ...holder, endpoint: { is: 'answers' } }, 'cp-1': idle, 'cp-2': idle };

function report(facts: Facts, more: Scene = {}, strangers: readonly string[] = []) {
  const { view, preflight } = scene(runningCluster({ spec: OWN, ...more, facts: { ...well, ...facts } }));
  const { findings, kubernetes } = statusReport({ view, result: madePlan() }, preflight, new Date(AT), { strangers });
  return {
    reached: kubernetes?.reached,
    told: findings.map((f) => `${f.severity} ${f.code} ${f.host ?? '-'}: ${f.message}`),
  };
}

it('says who holds the virtual IP', () => {
  const { reached, told } = report({});
  expect(told).toEqual([]);
  expect(reached).toEqual({
    from: 'cp-0',
    answers: true,
    problem: null,
    virtualIp: '10.77.0.100',
    holders: ['cp-0'],
    allAsked: true,
  });
});

it.each<[string, Facts, readonly string[]]>([
  [
    'nobody holds it',
    { 'cp-0': { ...idle, endpoint: { is: 'timed-out' } } },
    [
      'error status.virtual-ip -: no machine of the load balancer holds 10.77.0.100',
      'error status.endpoint cp-0: 10.77.0.100:8443, as seen from cp-0: no answer: the connection is neither accepted nor refused',
    ],
  ],
  [
    'two hold it',
    { 'cp-2': holder },
    [
      'error status.virtual-ip -: cp-0 and cp-2 hold 10.77.0.100 at the same time: they do not receive VRRP packets from each other',
    ],
  ],
  [
    'haproxy is stopped where nobody looks',
    { 'cp-1': { ...idle, units: units('haproxy.service') } },
    ['error status.load-balancer cp-1: haproxy.service on cp-1 does not run: this machine cannot hold the virtual IP'],
  ],
])('%s', (_when, facts, expected) => expect(report(facts).told).toEqual(expected));

it('does not say that nobody holds it while a machine is out of reach', () => {
  const { told } = report({ 'cp-0': idle }, { away: ['cp-1'] });
  expect(told.filter((line) => line.includes('virtual-ip'))).toEqual([]);
});

it('tells of the control plane that does not reach the user’s load balancer, where others do', () => {
  const spec = OWN.replace('haproxy-keepalived, virtualIP: 10.77.0.100', 'external');
  const facts: Facts = { 'cp-1': { endpoint: { is: 'timed-out' } }, 'cp-2': { endpoint: { is: 'answers' } } };
  expect(report({ 'cp-0': { endpoint: { is: 'answers' } }, ...facts }, { spec }).told).toEqual([
    'error status.endpoint cp-1: 10.77.0.100:8443, as seen from cp-1: no answer: the connection is neither accepted nor refused',
  ]);
});

it('of the user’s own load balancer says only whether the API answers there', () => {
  const spec = OWN.replace('haproxy-keepalived, virtualIP: 10.77.0.100', 'external');
  expect(report({ 'cp-0': { endpoint: { is: 'silent' } } }, { spec }).told).toEqual([
    'error status.endpoint cp-0: 10.77.0.100:8443, as seen from cp-0: connections are accepted, but no API server of this cluster answers',
  ]);
});

it('tells of a machine that nobody has listed, and that has the address as well', () => {
  expect(report({}, {}, ['3a:99:05:71:aa:b0']).told).toEqual([
    'error status.virtual-ip -: a machine that cluster.yaml does not list (MAC 3a:99:05:71:aa:b0) has the virtual IP 10.77.0.100, which is also on cp-0',
  ]);
});

it('names a listed worker that has the virtual IP too, and not its MAC address', () => {
  const { view, preflight } = scene(runningCluster({ spec: OWN, facts: well }));
  const node = view.facts.hosts.get(hostId('worker-0'))?.node;
  if (node?.is === 'known') Object.assign(node.value ?? {}, { addresses: new Set(['10.77.0.30', '10.77.0.100']) });
  const strangers = ['02:00:00:00:00:07'];
  const { findings } = statusReport({ view, result: madePlan() }, preflight, new Date(AT), { strangers });
  expect(findings).toMatchObject([
    { code: 'status.virtual-ip', host: 'worker-0', message: expect.stringMatching(/^worker-0 has the virtual IP/) },
  ]);
});
