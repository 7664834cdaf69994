import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { parseConfig } from '../../config/parse.ts';
import { desire } from '../../desired/desire.ts';
import { hostId } from '../../model/ids.ts';
import type { ReadHost } from '../../ports/host.ts';
import { renderFiles } from './render.ts';

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'keelson-render-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

const text = `apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata: { name: lab }
spec:
  kubernetesVersion: v1.36.3
  software: { source: preinstalled }
  pki: { caKeyPlacement: first-host }
  hosts:
    - { name: etcd-0, address: 10.77.0.10, roles: [etcd] }
    - { name: etcd-1, address: 10.77.0.11, roles: [etcd] }
    - { name: etcd-2, address: 10.77.0.12, roles: [etcd] }
`;

function desired(of = text) {
  const parsed = parseConfig(of, 'cluster.yaml');
  if (!parsed.ok) throw new Error('the configuration of this test is wrong');
  return desire(parsed.config, { is: 'absent' }, { source: 'preinstalled' });
}

const signal = new AbortController().signal;
const kubeadm: ReadHost = {
  id: hostId('here'),
  runAll: async () => [{ exitCode: 0, stdout: 'kind: Pod\n', stderr: '' }],
};

function below(directory: string): string[] {
  return readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((e) => e.isFile())
    .map((e) => join(e.parentPath, e.name).slice(directory.length));
}

it('writes every file of every machine and names those that are made elsewhere', async () => {
  const report = await renderFiles(
    { desired: desired(), bundleKubeadm: kubeadm, directory: folder, force: false },
    signal,
  );
  const listed = report.files.filter((f) => f.file !== null).map((f) => `/${f.file}`);
  expect(below(folder).sort()).toEqual([...listed, '/files.txt'].sort());
  for (const host of ['etcd-0', 'etcd-1', 'etcd-2']) {
    expect(listed).toContain(`/hosts/${host}/etc/kubernetes/manifests/etcd.yaml`);
    expect(readFileSync(join(folder, `hosts/${host}/etc/keelson/kubeadmcfg.yaml`), 'utf8')).toContain(
      'value: existing',
    );
  }
  // kubeadm makes nine files on one machine. With first-host the first machine also has the CA's key.
  const pki = (host: string): number =>
    report.files.filter((f) => f.host === host && f.path.startsWith('/etc/kubernetes/pki/')).length;
  expect([pki('etcd-0'), pki('etcd-1'), pki('etcd-2')]).toEqual([10, 9, 9]);
});

const balanced = (loadBalancer: string, port: number): string => `apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata: { name: lab }
spec:
  kubernetesVersion: v1.36.3
  software: { source: preinstalled }
  etcd: { topology: stacked }
  controlPlane: { endpoint: "10.77.0.100:${port}", loadBalancer: { virtualIP: 10.77.0.100, ${loadBalancer} } }
  hosts:
    - { name: cp-0, address: 10.77.0.20, roles: [control-plane] }
    - { name: worker-0, address: 10.77.0.30, roles: [worker] }
`;
const HAPROXY = ['/etc/haproxy/haproxy.cfg', '/etc/keepalived/keepalived.conf', '/etc/keepalived/check_apiserver.sh'];
const LB = '    - { name: lb-0, address: 10.77.0.40, roles: [load-balancer] }\n';

it.each([
  ['as services', 'cp-0', balanced('kind: haproxy-keepalived', 8443), HAPROXY],
  [
    'as static pods',
    'cp-0',
    balanced('kind: haproxy-keepalived, runAs: static-pod', 8443),
    [...HAPROXY, '/etc/kubernetes/manifests/haproxy.yaml', '/etc/kubernetes/manifests/keepalived.yaml'],
  ],
  [
    'on machines of its own',
    'lb-0',
    `${balanced('kind: haproxy-keepalived, hosts: load-balancer', 6443)}${LB}`,
    ['/etc/keelson/host.json', ...HAPROXY],
  ],
  ['kube-vip', 'cp-0', balanced('kind: kube-vip', 6443), ['/etc/kubernetes/manifests/kube-vip.yaml']],
])('shows the load balancer’s files, %s', async (_how, host, of, expected) => {
  const options = { desired: desired(of), bundleKubeadm: null, directory: folder, force: false };
  const { files } = await renderFiles(options, signal);
  const own = files.filter((f) => f.host === host && f.file !== null).map(({ path }) => path);
  const balancer = own.filter((path) => host === 'lb-0' || /haproxy|keepalived|kube-vip/.test(path));
  expect(balancer.sort()).toEqual([...expected].sort());
  // A worker has no file of the load balancer, and is shown all the same.
  const worker = files.filter((f) => f.host === 'worker-0').map(({ path }) => path);
  expect(worker).toContain('/etc/sysctl.d/99-keelson.conf');
  expect(worker.some((path) => /haproxy|kube-vip|etcd/.test(path))).toBe(false);
  expect(readFileSync(join(folder, 'files.txt'), 'utf8')).toContain('are detected on the machine');
});

it('shows what kubeadm is told of a control plane, the keys that it shares, and the pod network', async () => {
  const of = balanced('kind: haproxy-keepalived', 8443).replace(
    'controlPlane: {',
    'controlPlane: { apiServer: { extraArgs: [{ name: profiling, value: "false" }] },',
  );
  const options = { desired: desired(of), bundleKubeadm: null, directory: folder, force: false };
  const { files } = await renderFiles(options, signal);
  const read = (file: string) => readFileSync(join(folder, file), 'utf8');
  expect(read('hosts/cp-0/kubeadm.yaml')).toContain('name: profiling');
  expect(read('operator/pod-network.yaml')).toContain('kind: DaemonSet');
  const own = (host: string) => files.filter((f) => f.host === host).map(({ path }) => path);
  const shared = ['ca.key', 'front-proxy-ca.key', 'sa.key', 'etcd/ca.key'].map((key) => `/etc/kubernetes/pki/${key}`);
  expect(own('cp-0')).toEqual(expect.arrayContaining(shared));
  expect(new Set(own('cp-0')).size).toBe(own('cp-0').length);
  expect(own('worker-0').filter((path) => path.startsWith('/etc/kubernetes/pki'))).toEqual([]);
});

it('never writes a private key, and nothing that others can read', async () => {
  const report = await renderFiles(
    { desired: desired(), bundleKubeadm: kubeadm, directory: folder, force: false },
    signal,
  );
  const keys = report.files.filter((f) => f.path.endsWith('.key') || f.path.endsWith('.age'));
  expect(keys.length).toBeGreaterThan(12);
  expect(keys.every((f) => f.file === null && f.note !== undefined)).toBe(true);
  for (const file of below(folder)) {
    expect(readFileSync(join(folder, file), 'utf8')).not.toContain('PRIVATE KEY');
    expect(statSync(join(folder, file)).mode & 0o077).toBe(0);
  }
});

it('says what kubeadm would make where there is none', async () => {
  const report = await renderFiles(
    { desired: desired(), bundleKubeadm: null, directory: folder, force: false },
    signal,
  );
  const manifest = report.files.find((f) => f.host === 'etcd-0' && f.path.endsWith('/etcd.yaml'));
  expect(manifest).toMatchObject({ file: null, note: expect.stringContaining('kubeadm v1.36.3') });
});

it('writes over nothing unless told to', async () => {
  writeFileSync(join(folder, 'mine'), '');
  const options = { desired: desired(), bundleKubeadm: null, directory: folder };
  await expect(renderFiles({ ...options, force: false }, signal)).rejects.toMatchObject({ code: 'usage' });
  expect(below(folder)).toEqual(['/mine']);
  await renderFiles({ ...options, force: true }, signal);
  expect(below(folder)).toContain('/mine');
});

it('shows the settings of a node’s group, and gives other nodes none', async () => {
  const parsed = parseConfig(
    `${text}    - { name: cp-0, address: 10.77.0.20, roles: [worker, control-plane] }
    - { name: gpu-0.example.net, address: 10.77.0.30, roles: [worker], group: gpu, sysctls: { vm.swappiness: 1 } }
  groups:
    gpu: { kubelet: { maxPods: 60 }, kubeletFlags: { v: 2 }, sysctls: { vm.swappiness: 9 }, modules: [nbd], containerd: a.toml }
`,
    'cluster.yaml',
  );
  if (!parsed.ok) throw new Error('the configuration of this test is wrong');
  const files = { manifests: [], patches: {}, containerd: { 'a.toml': 'oom_score = -9\n' } };
  const wanted = desire(parsed.config, { is: 'absent' }, { source: 'preinstalled' }, null, files);
  await renderFiles({ desired: wanted, bundleKubeadm: null, directory: folder, force: false }, signal);
  const settingsOf = (host: string) =>
    below(join(folder, 'hosts', host))
      .flatMap((file) => readFileSync(join(folder, 'hosts', host, file), 'utf8').split('\n'))
      .filter((line) => /maxPods|--v=|swappiness|^nbd|^oom_score/.test(line))
      .toSorted();
  expect(settingsOf('gpu-0.example.net')).toEqual([
    '--v=2',
    '-vm.swappiness = 1',
    'maxPods: 60',
    'nbd',
    'oom_score = -9',
  ]);
  expect(settingsOf('cp-0')).toEqual([]);
  expect(wanted.nodes[0]).toMatchObject({ name: 'cp-0', role: 'control-plane', taints: [] });
  expect(wanted.nodes).toHaveLength(2);
});

it('lists the timers that it does not render', async () => {
  const of = desired(text.replace('caKeyPlacement: first-host', 'autoRenew: true'));
  const { files } = await renderFiles({ desired: of, bundleKubeadm: null, directory: folder, force: false }, signal);
  expect(files.filter(({ path }) => path.endsWith('.timer'))).toMatchObject(
    ['etcd-0', 'etcd-1', 'etcd-2'].map((host) => ({ host, file: null, note: expect.stringContaining('renewal') })),
  );
});
