import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { paths } from '../../src/desired/paths.ts';
import { MODPROBE, runtime } from './gpu-stand-ins.ts';
import type { ClusterYaml, TestCluster } from './harness.ts';
import { createNodes, kubectl } from './nodes.ts';
import { expectWorkload } from './workload.ts';

const LONG = { timeout: 900_000 };
const IMAGE = 'keelson.dev/lab/busybox:1.35.0';
const GPU = 'gpu-0.dc1.example.net';

/** A stand-in for a cloud controller manager. It only removes the taint of new nodes. */
const CONTROLLER = `
apiVersion: v1
kind: Pod
metadata: { name: cloud-controller, namespace: kube-system }
spec:
  nodeName: cp-0
  hostNetwork: true
  terminationGracePeriodSeconds: 0
  tolerations: [{ operator: Exists }]
  volumes: [{ name: kubectl, hostPath: { path: /usr/local/bin/kubectl } }]
  serviceAccountName: node-controller
  containers:
    - name: controller
      image: ${IMAGE}
      volumeMounts: [{ name: kubectl, mountPath: /kubectl }]
      command: [sh, -c, "while sleep 4; do /kubectl taint nodes --all node.cloudprovider.kubernetes.io/uninitialized-; done"]
`;

let cluster: TestCluster;
const ctl = (...args: readonly string[]) => kubectl(cluster.machine('cp-0'), ...args);
const onGpu = async (script: string) => (await cluster.machine('worker-0').exec(['sh', '-c', script])).stdout.trim();
const node = async (name: string): Promise<ClusterYaml> => JSON.parse(await ctl('get', 'node', name, '-o', 'json'));
const kubelet = async (name: string): Promise<ClusterYaml> =>
  JSON.parse(await ctl('get', '--raw', `/api/v1/nodes/${name}/proxy/configz`)).kubeletconfig;
const handlers = async () => (await node(GPU)).status.runtimeHandlers.map(({ name }: ClusterYaml) => name);
const write = (name: string, text: string) => writeFileSync(join(cluster.folder, name), text);
const apply = (exitCode = 0) => cluster.keelsonEnds(exitCode, ['apply', '--yes'], { timeoutMs: 600_000 });
const expectEmptyPlan = async () => expect((await cluster.document(0, ['plan'])).steps).toEqual([]);
const SYSCTL = 'cat /proc/sys/net/ipv4/tcp_keepalive_time';
let keepalive: string;

beforeAll(async () => {
  cluster = await createNodes({
    name: 'e2e-groups',
    source: 'bundle',
    ipv6: true,
    machines: [{ name: 'cp-0' }, { name: 'worker-0' }],
    config: ({ spec }, lab) => {
      spec.network = { podSubnet: '10.244.0.0/16,fd00:10:244::/56', serviceSubnet: '10.96.0.0/12,fd00:10:96::/112' };
      spec.cloudProvider = { external: true };
      spec.addons = ['./controller.yaml'];
      spec.groups = {
        gpu: {
          labels: { gpu: 'true' },
          taints: ['gpu=true:NoSchedule'],
          kubelet: { maxPods: 60, cpuManagerPolicy: 'static', reservedSystemCPUs: '0' },
          kubeletFlags: { v: 1 },
          sysctls: { 'net.ipv4.tcp_keepalive_time': '600', 'net.ipv4.ip_local_port_range': '20000 60000' },
          modules: ['iscsi_tcp'],
          containerd: './nvidia.toml',
        },
      };
      for (const host of spec.hosts) host.secondaryAddress = lab.machine(host.name).address6;
      spec.hosts[0].roles = ['control-plane', 'worker'];
      Object.assign(spec.hosts[1], { name: GPU, group: 'gpu', kubelet: { maxPods: 50 } });
    },
  });
  write('controller.yaml', CONTROLLER);
  write('nvidia.toml', runtime('nvidia'));
  await cluster.machine('worker-0').writeFile('/usr/local/sbin/modprobe', MODPROBE, 0o755);
  keepalive = await onGpu(SYSCTL);
  await cluster.install();
}, 900_000);
afterAll(() => cluster?.[Symbol.asyncDispose]());

it('a node gets the settings of its group when it joins', LONG, async () => {
  await expectEmptyPlan();
  const [cp, gpu] = [await node('cp-0'), await node(GPU)];
  expect(gpu.metadata.labels.gpu).toBe('true');
  expect(gpu.spec.taints).toEqual([{ key: 'gpu', value: 'true', effect: 'NoSchedule' }]);
  expect(cp.spec.taints).toBeUndefined();
  expect(Object.keys(cp.metadata.labels)).not.toContain('node.kubernetes.io/exclude-from-external-load-balancers');
  expect(await kubelet(GPU)).toMatchObject({ maxPods: 50, cpuManagerPolicy: 'static' });
  expect(await kubelet('cp-0')).toMatchObject({ maxPods: 110, cpuManagerPolicy: 'none' });
  expect((await onGpu('pgrep -ax kubelet')).split(' ')).toEqual(
    expect.arrayContaining(['--cloud-provider=external', '--v=1']),
  );
  expect(await onGpu(`${SYSCTL}; ls /run/iscsi_tcp`)).toBe('600\n/run/iscsi_tcp');
  expect(await handlers()).toContain('nvidia');
});

it('pods reach each other over IPv4 and IPv6', LONG, async () => {
  await expectWorkload(cluster.machine('cp-0'), 2);
  const serve = 'hostname >/tmp/index.html; exec httpd -f -p 8080 -h /tmp';
  for (const [name, nodeName] of Object.entries({ near: 'cp-0', far: GPU })) {
    const overrides = JSON.stringify({ spec: { nodeName, terminationGracePeriodSeconds: 0 } });
    await ctl('run', name, `--image=${IMAGE}`, `--overrides=${overrides}`, '--command', '--', 'sh', '-c', serve);
  }
  await ctl('wait', '--for=condition=Ready', 'pod/near', 'pod/far', '--timeout=60s');
  await ctl('expose', 'pod', 'far', '--port=8080', '--overrides={"spec":{"ipFamilies":["IPv6"]}}');
  const pod = await ctl('get', 'pod', 'far', '-o', 'jsonpath={.status.podIPs[1].ip}');
  const service = await ctl('get', 'service', 'far', '-o', 'jsonpath={.spec.clusterIP}');
  for (const address of [pod, service]) {
    const curl = ['curl', '-gsf', '-m', '5', '--retry', '5', '--retry-all-errors', `http://[${address}]:8080/`];
    expect(await ctl('exec', 'near', '--', ...curl)).toBe('far\n');
  }
  await ctl('delete', 'pod/near', 'pod/far', 'service/far');
});

it('a sysctl or a module that the kernel lacks is refused with its line', LONG, async () => {
  cluster.editConfig(({ spec }) => Object.assign(spec.hosts[1], { sysctls: { 'net.ipv4.tcp_typo': 1 } }));
  const place = String.raw`cluster\.yaml:\d+:\d+:\s+spec\.hosts\[1\]\.`;
  const refused = async () => (await cluster.keelson(['apply', '--yes'])).stderr;
  expect(await refused()).toMatch(new RegExp(`${place}sysctls[^]*no\\s+sysctl\\s+net.ipv4.tcp_typo`));
  cluster.editConfig(({ spec }) => Object.assign(spec.hosts[1], { sysctls: undefined, modules: ['typo'] }));
  expect(await refused()).toMatch(new RegExp(`${place}modules[^]*no\\s+module\\s+typo`));
  cluster.editConfig(({ spec }) => Object.assign(spec.hosts[1], { modules: undefined }));
});

it('a drop-in that the CRI plug-in refuses is rolled back', LONG, async () => {
  const before = await onGpu(`cat ${paths.containerdConfig}`);
  write(
    'nvidia.toml',
    `${runtime('nvidia')}[plugins."io.containerd.grpc.v1.cri".containerd]\ndefault_runtime_name = "typo"\n`,
  );
  const { stderr } = await cluster.keelson(['apply', '--yes'], { timeoutMs: 600_000 });
  expect(stderr).toMatch(/runs\s+again\s+with\s+its\s+previous\s+configuration/);
  expect(await onGpu(`cat ${paths.containerdConfig}`)).toBe(before);
  write('nvidia.toml', runtime('nvidia'));
});

it('a node that leaves its group loses the settings, and keeps the runtime of a toolkit', LONG, async () => {
  await cluster.machine('worker-0').writeFile('/etc/containerd/conf.d/99-toolkit.toml', runtime('toolkit'));
  await onGpu(
    `sed -i '1c imports = ["/etc/containerd/conf.d/*.toml"]' ${paths.containerdConfig}; systemctl restart containerd`,
  );
  cluster.editConfig(({ spec }) => Object.assign(spec.hosts[1], { group: undefined, kubelet: undefined }));
  expect((await cluster.keelson(['plan'])).stdout).toContain('drain the node');
  await apply();
  await expectEmptyPlan();
  expect(await kubelet(GPU)).toMatchObject({ maxPods: 110, cpuManagerPolicy: 'none' });
  expect(await onGpu('pgrep -ax kubelet')).not.toContain('--v=1');
  expect(await onGpu(SYSCTL)).toBe(keepalive);
  const { spec, metadata } = await node(GPU);
  expect([spec.taints, spec.unschedulable, metadata.labels.gpu]).toEqual([undefined, undefined, undefined]);
  await expect.poll(handlers, { timeout: 30_000 }).toContain('toolkit');
  expect(await handlers()).not.toContain('nvidia');
  expect((await cluster.document(0, ['status'])).healthy).toBe(true);
});

it('a running node that enters a group gets its settings', LONG, async () => {
  cluster.editConfig(({ spec }) => {
    spec.groups.gpu.taints = [];
    spec.hosts[1].group = 'gpu';
  });
  await apply();
  await expectEmptyPlan();
  expect(await kubelet(GPU)).toMatchObject({ maxPods: 60, cpuManagerPolicy: 'static' });
  expect(await onGpu(SYSCTL)).toBe('600');
  await expect.poll(handlers, { timeout: 30_000 }).toEqual(expect.arrayContaining(['nvidia', 'toolkit']));
});

it('a reset removes the settings', LONG, async () => {
  await cluster.keelsonEnds(0, ['reset', '--confirm', 'lab'], { timeoutMs: 300_000 });
  expect(await onGpu(SYSCTL)).toBe(keepalive);
  const own = [
    paths.ownKubelet,
    paths.containerdReplaced,
    paths.containerdConfig,
    paths.nodeSysctls,
    paths.nodeModules,
  ];
  expect(await onGpu(`ls ${own.join(' ')} 2>/dev/null; ls /etc/containerd/conf.d`)).toBe('99-toolkit.toml');
});
