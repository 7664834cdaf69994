import { expect } from 'vitest';
import { paths } from '../../../src/desired/paths.ts';
import { MODPROBE, runtime } from '../../e2e/gpu-stand-ins.ts';
import type { ClusterYaml, TestCluster } from '../../e2e/harness.ts';
import { write } from '../commands.ts';
import type { Case } from '../journey.ts';
import { becomesHealthy } from '../settled.ts';
import { GPU, kubeletOf, nodeOf, shOn, unwrapped } from './fixture.ts';

const KEEPALIVE = 'cat /proc/sys/net/ipv4/tcp_keepalive_time';
const SOON = { timeout: 30_000 };

/** Renames worker-1, so it comes after all changes that look machines up by their names. */
export function configureGroup({ spec }: ClusterYaml): void {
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
  Object.assign(spec.hosts[2], { name: GPU, group: 'gpu', kubelet: { maxPods: 50 } });
}

export async function prepareGroup(cluster: TestCluster): Promise<void> {
  write(cluster, 'nvidia.toml', runtime('nvidia'));
  await placeModprobe(cluster, 'worker-1');
}

export function leaveGroup(cluster: TestCluster): void {
  editGpuHost(cluster, { group: undefined, kubelet: undefined });
}

export async function expectGroupSettings(cluster: TestCluster): Promise<void> {
  const { metadata, spec } = await nodeOf(cluster, GPU);
  expect(metadata.labels.gpu).toBe('true');
  expect(spec.taints).toEqual([{ key: 'gpu', value: 'true', effect: 'NoSchedule' }]);
  expect(await kubeletOf(cluster, GPU)).toMatchObject({ maxPods: 50, cpuManagerPolicy: 'static' });
  expect(await kubeletOf(cluster, 'cp-0')).toMatchObject({ maxPods: 110, cpuManagerPolicy: 'none' });
  expect((await shOn(cluster, 'worker-1', 'pgrep -ax kubelet')).split(/\s/)).toEqual(
    expect.arrayContaining(['--cloud-provider=external', '--v=1']),
  );
  expect(await shOn(cluster, 'worker-1', `${KEEPALIVE}; ls /run/iscsi_tcp`)).toBe('600\n/run/iscsi_tcp');
  expect(await handlersOf(cluster, GPU)).toContain('nvidia');
}

export const groupCases: readonly Case[] = [
  {
    name: 'a sysctl or a module that the kernel lacks is refused, and a drop-in that containerd refuses is rolled back',
    run: async (cluster) => {
      try {
        await expectKernelLacksNamed(cluster);
        await expectDropInRolledBack(cluster);
      } finally {
        editGpuHost(cluster, { sysctls: undefined, modules: undefined });
        write(cluster, 'nvidia.toml', runtime('nvidia'));
      }
      // The machine's record of replaced settings still covers the refused drop-in.
      await cluster.keelsonEnds(0, ['apply', '--yes']);
      await becomesHealthy(cluster);
    },
  },
  {
    name: 'a node that leaves its group loses the settings, and keeps the runtime of a toolkit',
    run: async (cluster) => {
      await installToolkit(cluster, 'worker-1');
      leaveGroup(cluster);
      expect((await cluster.keelsonEnds(0, ['plan'])).stdout).toContain('drain the node');
      await cluster.keelsonEnds(0, ['apply', '--yes']);
      expect(await kubeletOf(cluster, GPU)).toMatchObject({ maxPods: 110, cpuManagerPolicy: 'none' });
      expect(await shOn(cluster, 'worker-1', 'pgrep -ax kubelet')).not.toContain('--v=1');
      await expectUsualKeepalive(cluster, 'worker-1');
      const { spec, metadata } = await nodeOf(cluster, GPU);
      expect([spec.taints, spec.unschedulable, metadata.labels.gpu]).toEqual([undefined, undefined, undefined]);
      await expect.poll(() => handlersOf(cluster, GPU), SOON).toContain('toolkit');
      expect(await handlersOf(cluster, GPU)).not.toContain('nvidia');
    },
  },
];

export const enterGroupCase: Case = {
  name: 'a running node that enters a group gets its settings, and keeps the runtime of a toolkit',
  needed: true,
  run: async (cluster) => {
    await placeModprobe(cluster, 'worker-0');
    await installToolkit(cluster, 'worker-0');
    cluster.editConfig(({ spec }) => {
      // The only worker must still take the pods of CoreDNS.
      spec.groups.gpu.taints = [];
      spec.hosts[1].group = 'gpu';
    });
    await cluster.keelsonEnds(0, ['apply', '--yes']);
    expect(await kubeletOf(cluster, 'worker-0')).toMatchObject({ maxPods: 60, cpuManagerPolicy: 'static' });
    expect(await shOn(cluster, 'worker-0', KEEPALIVE)).toBe('600');
    await expect
      .poll(() => handlersOf(cluster, 'worker-0'), SOON)
      .toEqual(expect.arrayContaining(['nvidia', 'toolkit']));
  },
};

export const resetCase: Case = {
  name: 'a reset removes the settings of a group',
  last: true,
  run: async (cluster) => {
    await cluster.keelsonEnds(0, ['reset', '--confirm', 'lab'], { timeoutMs: 300_000 });
    await expectUsualKeepalive(cluster, 'worker-0');
    const { ownKubelet, containerdReplaced, containerdConfig, nodeSysctls, nodeModules } = paths;
    const own = [ownKubelet, containerdReplaced, containerdConfig, nodeSysctls, nodeModules];
    const list = `ls ${own.join(' ')} 2>/dev/null || true; ls /etc/containerd/conf.d`;
    expect(await shOn(cluster, 'worker-0', list)).toBe('99-toolkit.toml');
  },
};

function editGpuHost(cluster: TestCluster, fields: object): void {
  cluster.editConfig(({ spec }) => Object.assign(spec.hosts[2], fields));
}

function placeModprobe(cluster: TestCluster, machine: string): Promise<void> {
  return cluster.machine(machine).writeFile('/usr/local/sbin/modprobe', MODPROBE, 0o755);
}

/** Adds a runtime as nvidia-ctk does, which also removes keelson's mark from containerd's configuration. */
async function installToolkit(cluster: TestCluster, machine: string): Promise<void> {
  await cluster.machine(machine).writeFile('/etc/containerd/conf.d/99-toolkit.toml', runtime('toolkit'));
  const edit = `sed -i '1c imports = ["/etc/containerd/conf.d/*.toml"]' ${paths.containerdConfig}`;
  await shOn(cluster, machine, `${edit}; systemctl restart containerd`);
}

async function handlersOf(cluster: TestCluster, node: string): Promise<string[]> {
  const { runtimeHandlers = [] } = (await nodeOf(cluster, node)).status;
  return runtimeHandlers.map(({ name }: ClusterYaml) => name);
}

/** The control plane is never in the group, so it has the value with which all machines began. */
async function expectUsualKeepalive(cluster: TestCluster, machine: string): Promise<void> {
  const usual = await shOn(cluster, 'cp-0', KEEPALIVE);
  expect(usual).not.toBe('600');
  expect(await shOn(cluster, machine, KEEPALIVE)).toBe(usual);
}

async function refusalOfApply(cluster: TestCluster): Promise<string> {
  const { exitCode, stderr } = await cluster.keelson(['apply', '--yes']);
  expect(exitCode, stderr).not.toBe(0);
  return unwrapped(stderr);
}

async function expectKernelLacksNamed(cluster: TestCluster): Promise<void> {
  editGpuHost(cluster, { sysctls: { 'net.ipv4.tcp_typo': 1 } });
  expect(await refusalOfApply(cluster)).toMatch(
    /cluster\.yaml:\d+:\d+: spec\.hosts\[2\]\.sysctls.* no sysctl net\.ipv4\.tcp_typo/,
  );
  editGpuHost(cluster, { sysctls: undefined, modules: ['typo'] });
  expect(await refusalOfApply(cluster)).toMatch(/cluster\.yaml:\d+:\d+: spec\.hosts\[2\]\.modules.* no module typo/);
  editGpuHost(cluster, { modules: undefined });
}

async function expectDropInRolledBack(cluster: TestCluster): Promise<void> {
  const config = () => cluster.machine('worker-1').readFile(paths.containerdConfig);
  const before = await config();
  const typo = '[plugins."io.containerd.grpc.v1.cri".containerd]\ndefault_runtime_name = "typo"\n';
  write(cluster, 'nvidia.toml', `${runtime('nvidia')}${typo}`);
  expect(await refusalOfApply(cluster)).toContain('runs again with its previous configuration');
  expect(await config()).toBe(before);
}
