import { describe, expect, it } from 'vitest';
import { fieldsOf } from './fields.ts';
import type { Item } from './snapshot.ts';
import { type ShownStep, unshownChanges } from './unshown.ts';

const CONFIG = '/var/lib/kubelet/config.yaml';
const MANIFEST = '/etc/kubernetes/manifests/kube-apiserver.yaml';

const file = (name: string, text: string, on = 'cp-0'): Item => ({ on, name, fields: fieldsOf(text) });
const object = (name: string, value: object): Item => ({ name, fields: fieldsOf(value) });
const step = (kind: string, summary: string, diff: readonly string[] = [], on = 'cp-0'): ShownStep => ({
  kind,
  on,
  changes: [{ summary, diff }],
});

/** The plan of an upgrade that shows only versions. */
const upgrade = [
  step('control-plane-upgraded', 'API server, controller manager and scheduler v1.35.4 -> v1.36.3'),
  step('cluster-settings-upgraded', 'kubeadm upgrade apply v1.36.3, without the static pods'),
  step('worker-upgraded', 'kubelet v1.35.4 -> v1.36.3', [], 'worker-0'),
];

describe('a kubelet that loses a setting', () => {
  const before = [file(CONFIG, 'kind: KubeletConfiguration\nmaxPods: 250\n')];
  const after = [file(CONFIG, 'kind: KubeletConfiguration\n')];
  const lost = [`cp-0 ${CONFIG}: maxPods: 250 -> (absent)`];

  it('is found unless the plan shows that line', () => {
    expect(unshownChanges(before, after, upgrade)).toEqual(lost);
    expect(unshownChanges(before, after, [step('any', `change ${CONFIG}`, ['-maxPods: 250'])])).toEqual([]);
  });

  it.each([
    ['only the file', step('any', `change ${CONFIG}`)],
    ['the line as unchanged', step('any', `change ${CONFIG}`, [' maxPods: 250', '+port: 1'])],
    ['that the setting stays', step('any', `change ${CONFIG}; maxPods and port stay`)],
    ['another machine', step('any', `change ${CONFIG}`, ['-maxPods: 250'], 'cp-1')],
    ['another file', step('any', `change ${CONFIG}.old`, ['-maxPods: 250'])],
  ])('is found when the plan shows %s', (_name, shown) => {
    expect(unshownChanges(before, after, [shown])).toEqual(lost);
  });

  it('is found when it gets another value than the plan shows', () => {
    const shown = step('any', `change ${CONFIG}`, ['-maxPods: 250', '+maxPods: 200']);
    const other = [file(CONFIG, 'kind: KubeletConfiguration\nmaxPods: 110\n')];
    expect(unshownChanges(before, other, [shown])).toEqual([`cp-0 ${CONFIG}: maxPods: 250 -> 110`]);
  });
});

it('finds a kube-proxy that comes back, or loses its placement, but accepts its new image', () => {
  const proxy = (version: string, more: object = {}): Item =>
    object('DaemonSet kube-proxy', { spec: { containers: [{ name: 'proxy', image: `proxy:${version}` }], ...more } });
  const changed = step('any', 'change DaemonSet kube-system/kube-proxy');
  expect(unshownChanges([], [proxy('v1.36.3')], [...upgrade, changed])).toEqual(['DaemonSet kube-proxy: created']);
  expect(unshownChanges([proxy('v1.35.4', { nodeSelector: { proxy: 'yes' } })], [proxy('v1.36.3')], upgrade)).toEqual([
    'DaemonSet kube-proxy: spec > nodeSelector > proxy: yes -> (absent)',
  ]);
});

it('finds flags that a manifest gains or loses, but accepts its new image and another order', () => {
  const manifest = (version: string, ...flags: readonly string[]): Item =>
    file(MANIFEST, `containers:\n- name: api\n  image: api:${version}\n  command: [${flags.join(', ')}]\n`);
  const before = [manifest('v1.35.4', '--a=1', '--by-hand=1', '--b=2')];
  const after = [manifest('v1.36.3', '--edited=1', '--b=2', '--a=1')];
  expect(unshownChanges(before, after, upgrade)).toEqual([
    `cp-0 ${MANIFEST}: containers > api > command > --by-hand: 1 -> (absent)`,
    `cp-0 ${MANIFEST}: containers > api > command > --edited: (absent) -> 1`,
  ]);
  const shown = step('any', `change ${MANIFEST}`, ['-    - --by-hand=1', '+    - --edited=1']);
  expect(unshownChanges(before, after, [...upgrade, shown])).toEqual([]);
});

it('finds a flag that the kubelet loses while kubeadm moves the socket', () => {
  const path = '/var/lib/kubelet/kubeadm-flags.env';
  const flags = (text: string): Item => file(path, `KUBELET_KUBEADM_ARGS="${text}"\n`);
  const before = flags('--container-runtime-endpoint=unix:///a.sock --max-pods=250 --node-ip=10.0.0.1');
  expect(unshownChanges([before], [flags('--node-ip=10.0.0.1')], upgrade)).toEqual([
    `cp-0 ${path}: --max-pods: 250 -> (absent)`,
  ]);
});

it('accepts the removal of a volume for all its fields, but not for another volume', () => {
  const before = [file(MANIFEST, 'volumes:\n- { name: flex, path: /a }\n- { name: audit }\n')];
  const shown = step('any', `remove the volume flex from ${MANIFEST}`);
  expect(unshownChanges(before, [file(MANIFEST, 'volumes: []\n')], [shown])).toEqual([
    `cp-0 ${MANIFEST}: volumes > audit > name: audit -> (absent)`,
  ]);
});

it('looks into the documents and texts of a ConfigMap', () => {
  const map = (Corefile: string, config: string): Item => object('ConfigMap dns', { data: { Corefile, config } });
  const before = map('.:53 {\n  errors\n  log\n}\n', 'mode: nftables\nport: 1\n');
  const after = map('.:53 {\n    errors\n}\n', 'port: 1\nmode: iptables\n');
  expect(unshownChanges([before], [after], upgrade)).toEqual([
    'ConfigMap dns: data > Corefile > log:  -> (absent)',
    'ConfigMap dns: data > config > mode: nftables -> iptables',
  ]);
  const hidden = step('any', 'change ConfigMap kube-system/dns', ['-  config: (hidden)', '+  config: (hidden)']);
  expect(unshownChanges([before], [after], [hidden])).toEqual(['ConfigMap dns: data > Corefile > log:  -> (absent)']);
});

it('finds a removed file and a replaced key, and does not print the key', () => {
  const key = (body: string): Item => file('/pki/ca.key', `-----BEGIN KEY-----\n${body}\n-----END KEY-----\n`);
  const before = [key('old'), file('/etc/default/kubelet', 'A=1\n')];
  expect(unshownChanges(before, [key('new')], upgrade)).toEqual([
    'cp-0 /etc/default/kubelet: removed',
    'cp-0 /pki/ca.key: content',
  ]);
  const shown = [step('any', 'remove /etc/default/kubelet'), step('any', 'issue /pki/ca.crt: it expires')];
  expect(unshownChanges(before, [key('new')], shown)).toEqual([]);
});

it('accepts a renamed file and a copy, but no change of the copied file', () => {
  const before = [file('/a.list', 'deb\n'), file('/b.conf', 'old\n')];
  const after = [file('/a.list.disabled', 'deb\n'), file('/b.conf.converted', 'old\n')];
  const shown = ['rename /a.list to /a.list.disabled', 'keep a copy of /b.conf as /b.conf.converted'];
  const steps = shown.map((summary) => step('any', summary));
  expect(unshownChanges(before, after, steps)).toEqual(['cp-0 /b.conf: removed']);
});
