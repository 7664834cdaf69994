import { expect, it } from 'vitest';
import { runningPod } from '../../facts/running-pods.ts';
import { admissionSettings, allocatable, losesSysctl, matchesNode, tolerates } from './admission.ts';

const pod = (spec: object) => runningPod({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'db' }, spec });
const term = (key: string, operator: string, ...values: string[]) => ({
  matchExpressions: [{ key, operator, values }],
});
const cpu = (amount: string) => ({ resources: { requests: { cpu: amount } } });
const MI = 2 ** 20;

it.each([
  [[term('pool', 'In', 'web'), term('pool', 'In', 'db')], true],
  [[term('pool', 'DoesNotExist')], false],
  [[term('disks', 'Gt', '9')], true],
  [[term('disks', 'Lt', '9')], false],
  [[term('gpus', 'Lt', '9')], false],
  [[{ matchFields: term('metadata.name', 'In', 'other').matchExpressions }], false],
  [[{}], false],
])('the node affinity %j matches: %s', (nodeSelectorTerms, matches) => {
  const affinity = { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } } };
  expect(matchesNode(pod({ affinity }), 'node', { pool: 'db', disks: '12' })).toBe(matches);
});

it.each([
  [{ operator: 'Exists' }, true],
  [{ key: 'pool', value: 'db' }, true],
  [{ key: 'pool' }, false],
  [{ operator: 'Exists', effect: 'NoSchedule' }, false],
  [{ operator: 'Exists', effect: 'NoExecute', tolerationSeconds: 300 }, false],
])('the toleration %j keeps its pod: %s', (toleration, keeps) => {
  expect(tolerates(pod({ tolerations: [toleration] }), { key: 'pool', value: 'db', effect: 'NoExecute' })).toBe(keeps);
});

it.each([
  [{ containers: [cpu('1'), cpu('1')], initContainers: [{ ...cpu('1'), restartPolicy: 'Always' }] }, 3],
  [{ containers: [cpu('1')], initContainers: [{ ...cpu('1'), restartPolicy: 'Always' }, cpu('4')] }, 5],
  [{ containers: [cpu('1')], ...cpu('2'), overhead: { cpu: '250m' } }, 2.25],
])('the pod %j requests %d CPUs', (spec, amount) => {
  expect(pod(spec).requests.get('cpu')).toBe(amount);
});

it.each([
  ['cpu', { kubeReserved: { cpu: '500m' }, systemReserved: { cpu: '1' } }, [], 6.5],
  ['cpu', { kubeReserved: { cpu: '500m' }, reservedSystemCPUs: '0,2-3' }, [], 5],
  ['cpu', { kubeReserved: { cpu: '500m' } }, ['--kube-reserved=memory=1Gi,cpu=2'], 6],
  ['memory', {}, [], 700 * MI],
  ['memory', { evictionHard: { 'nodefs.available': '5%' } }, [], 800 * MI],
  ['memory', {}, ['--eviction-hard=memory.available<50%'], 300 * MI],
  ['ephemeral-storage', {}, [], 900],
  ['ephemeral-storage', { evictionHard: { 'nodefs.available': '100%' } }, [], 1000],
  ['pods', { podsPerCore: 2 }, [], 16],
  ['pods', { maxPods: 30 }, ['--fail-swap-on', '--max-pods', '250'], 250],
] as const)('allocatable %s with %j and %j is %d', (name, config, argv, amount) => {
  const capacity = { cpu: '8', memory: '1000Mi', 'hugepages-2Mi': '200Mi', 'ephemeral-storage': '1000' };
  expect(allocatable(name, capacity, admissionSettings(config, argv))).toBe(amount);
});

it.each([
  ['net.core.somaxconn', true],
  ['net.ipv4.tcp_syncookies', false],
  ['net/ipv4/ip_forward', false],
])('a pod with the sysctl %s is rejected when net.* is no longer allowed: %s', (name, isRejected) => {
  const own = pod({ securityContext: { sysctls: [{ name }] } });
  expect(losesSysctl(own, { allowedUnsafeSysctls: ['net.*'] }, { allowedUnsafeSysctls: ['net.ipv4.ip_forward'] })).toBe(
    isRejected,
  );
});
