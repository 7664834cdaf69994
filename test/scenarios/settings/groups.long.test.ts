import { parse as parseToml } from 'smol-toml';
import { assert, describe, expect, it } from 'vitest';
import { configDigest } from '../../../src/config/digest.ts';
import { paths } from '../../../src/desired/paths.ts';
import type { Fields } from '../../../src/model/fields.ts';
import { hostId } from '../../../src/model/ids.ts';
import { tomlText } from '../../../src/render/containerd-merge.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { checkMade } from '../../../src/testing/sim/invariants.ts';
import { control, unitOf } from '../../../src/testing/sim/systemd.ts';
import { emptyVault } from '../../../src/testing/sim/vault.ts';
import { agent, deploy } from '../busy/workloads.ts';
import { runningCluster } from '../sim/founded.ts';
import { cordoned } from '../sim/reboot.ts';
import { recover } from '../sim/recovering.ts';
import { reset } from '../sim/reset.ts';
import { rotate } from '../sim/rotation.ts';
import { expectOnlyStored } from '../sim/stored-vault.ts';
import {
  applyFile,
  type ClusterFile,
  clusterFile,
  fileOn,
  NEW,
  OLD,
  planFile,
  runningKubelet,
  storeOf,
} from '../sim/tuned.ts';
import { newCluster, type Shape } from '../sim/world.ts';

const SWAPPINESS = 'vm.swappiness';
const runtime = (name: string, plugin = 'grpc.v1.cri') =>
  `[plugins."io.containerd.${plugin}".containerd.runtimes.${name}]\nruntime_type = "io.containerd.runc.v2"\n`;
const GPU = {
  labels: { gpu: 'true' },
  taints: [{ key: 'gpu', value: 'true', effect: 'NoSchedule' }],
  kubelet: { maxPods: 60, cpuManagerPolicy: 'static', reservedSystemCPUs: '0', protectKernelDefaults: false },
  kubeletFlags: { v: '3' },
  sysctls: { [SWAPPINESS]: '1' },
  modules: ['iscsi_tcp'],
  containerd: './nvidia.toml',
};

interface Options extends Partial<Shape> {
  text?: string;
  spec?: Fields;
  /** Further fields of hosts, by name. By default worker-0 is in the group. */
  hosts?: Readonly<Record<string, Fields>>;
  dropIn?: string;
}

function withGroup(group: Fields | null, options: Options = {}): ClusterFile {
  const {
    version = NEW,
    hosts = { 'worker-0': { group: 'gpu' } },
    dropIn = runtime('nvidia'),
    spec,
    ...more
  } = options;
  const { shape, subject } = clusterFile(version, {
    text: 'stacked-1+2',
    ...more,
    spec: { ...spec, ...(group !== null && { groups: { gpu: group } }) },
  });
  if (group === null) return { shape, subject };
  const listed = subject.config.spec.hosts.map((host) => ({ ...host, ...hosts[host.name] }));
  const config = { ...subject.config, spec: { ...subject.config.spec, hosts: listed } };
  const files = { ...subject.files, containerd: { './nvidia.toml': dropIn } };
  return { shape, subject: { ...subject, config, files, configDigest: configDigest(config, files) } };
}

function machineOf(sim: SimCluster, on = 'worker-0') {
  const machine = sim.machines.get(hostId(on));
  assert(machine !== undefined);
  return machine;
}

function withKernel(sim: SimCluster): SimCluster {
  for (const machine of sim.machines.values()) {
    machine.sysctls.set(SWAPPINESS, '60');
    machine.modules.set('iscsi_tcp', 'available');
  }
  return sim;
}

const running = async (options: Options = {}) => withKernel(await runningCluster(withGroup(null, options).shape, 1));
const pidOf = (sim: SimCluster, on: string, unit: string) => unitOf(machineOf(sim, on), `${unit}.service`).pid;
const nodeOf = (sim: SimCluster, name = 'worker-0') => storeOf(sim).find({ apiVersion: 'v1', kind: 'Node', name });
const runningContainerd = (sim: SimCluster) =>
  unitOf(machineOf(sim), 'containerd.service').readAtStart.get(paths.containerdConfig) ?? '';

/** Returns what is in effect on a node. */
function stateOf(sim: SimCluster, on = 'worker-0') {
  const machine = machineOf(sim, on);
  const { maxPods, cpuManagerPolicy } = runningKubelet(sim, on) ?? { maxPods: 'down' };
  const { taints = [], unschedulable = false } = (nodeOf(sim, on)?.spec ?? {}) as Fields;
  return {
    kubelet: [maxPods, cpuManagerPolicy],
    hasFlag: unitOf(machine, 'kubelet.service').argv.includes('--v=3'),
    sysctl: machine.sysctls.get(SWAPPINESS),
    hasModule: fileOn(sim, on, paths.nodeModules).includes('iscsi_tcp'),
    hasRuntime: /nvidia/.test(unitOf(machine, 'containerd.service').readAtStart.get(paths.containerdConfig) ?? ''),
    node: [nodeOf(sim, on)?.metadata.labels?.gpu, taints, unschedulable],
  };
}
const IN_GROUP = {
  kubelet: [60, 'static'],
  hasFlag: true,
  sysctl: '1',
  hasModule: true,
  hasRuntime: true,
  node: ['true', GPU.taints, false],
};
const PLAIN = {
  kubelet: [undefined, undefined],
  hasFlag: false,
  sysctl: '60',
  hasModule: false,
  hasRuntime: false,
  node: [undefined, [], false],
};

async function converges(sim: SimCluster, file: ClusterFile): Promise<void> {
  expect(await applyFile(sim, file)).toBe('done');
  expect((await planFile(sim, file)).lines).toEqual([]);
  expect([...sim.check(), ...checkMade(sim)]).toEqual([]);
}

describe.each(['bundle', 'packages', 'preinstalled'] as const)('with the software source %s', (source) => {
  it('a new node joins with its group’s settings, and loses them with the group', async () => {
    const file = withGroup(GPU, { source });
    const sim = withKernel(newCluster(file.shape, 1));
    await converges(sim, file);
    expect([stateOf(sim), stateOf(sim, 'worker-1')]).toEqual([IN_GROUP, PLAIN]);
    await converges(sim, withGroup(null, { source }));
    expect(stateOf(sim)).toEqual(PLAIN);
    expect([paths.ownKubelet, paths.containerdReplaced].filter((path) => machineOf(sim).files.has(path))).toEqual([]);
  });

  it.each([
    [
      'an imports line',
      (text: string) => text.replace(/^version.*$/m, '$&\nimports = ["/etc/containerd/conf.d/*.toml"]'),
      /imports/,
    ],
    [
      'a runtime',
      (text: string) => text + runtime('toolkit', source === 'bundle' ? 'cri.v1.runtime' : undefined),
      /toolkit/,
    ],
    [
      'a runtime, and drops the comments',
      (text: string) =>
        tomlText(parseToml(text + runtime('toolkit', source === 'bundle' ? 'cri.v1.runtime' : undefined)), ''),
      /toolkit/,
    ],
  ])('a toolkit adds %s, which stays', async (_what, edit, added) => {
    const sim = await running({ source });
    const text = fileOn(sim, 'worker-0', paths.containerdConfig) || 'version = 2\n';
    machineOf(sim).putFile(paths.containerdConfig, edit(text), '644', sim.clock.now().getTime() / 1000);
    await sim.clock.advance(5_000);
    control(machineOf(sim), 'restart', 'containerd.service', sim.clock.now().getTime());
    expect((await planFile(sim, withGroup(null, { source }))).lines).toEqual([]);
    await converges(sim, withGroup({ containerd: GPU.containerd }, { source }));
    expect(runningContainerd(sim)).toMatch(added);
    await converges(sim, withGroup(null, { source }));
    expect(runningContainerd(sim)).toMatch(added);
    expect(runningContainerd(sim)).not.toContain('nvidia');
  });
});

it('a running node is drained for a new CPU manager policy, and other nodes are left alone', async () => {
  const sim = await running();
  const others = () => ['cp-0', 'worker-1'].flatMap((on) => [pidOf(sim, on, 'kubelet'), pidOf(sim, on, 'containerd')]);
  const before = others();
  const { lines } = await planFile(sim, withGroup(GPU));
  expect(lines.filter((line) => line.startsWith('drain the node'))).toHaveLength(1);
  let wasCordoned = false;
  const watch = () => {
    wasCordoned ||= !machineOf(sim).files.has(paths.cpuCheckpoint) && stateOf(sim).node[2] === true;
  };
  expect(await applyFile(sim, withGroup(GPU), watch)).toBe('done');
  expect([wasCordoned, stateOf(sim), others()]).toEqual([true, IN_GROUP, before]);

  const more = withGroup({ ...GPU, kubelet: { ...GPU.kubelet, maxPods: 80 } });
  expect((await planFile(sim, more)).lines.join()).not.toContain('drain');
  await converges(sim, more);
  expect(stateOf(sim).kubelet).toEqual([80, 'static']);
});

it('a host’s setting wins over its group’s, and that over spec.kubelet', async () => {
  const sim = await running();
  const hosts = { 'worker-0': { group: 'gpu', kubelet: { maxPods: 30 } }, 'worker-1': { group: 'gpu' } };
  const spec = { kubelet: { maxPods: 90 } };
  const maxPods = () => ['cp-0', 'worker-0', 'worker-1'].map((on) => runningKubelet(sim, on)?.maxPods);
  await converges(sim, withGroup({ kubelet: { maxPods: 60, clusterDNS: ['10.96.0.3'] } }, { hosts, spec }));
  expect(maxPods()).toEqual([90, 30, 60]);
  await converges(sim, withGroup(null, { spec }));
  expect(maxPods()).toEqual([90, 90, 90]);
  expect(runningKubelet(sim, 'worker-0')?.clusterDNS).toEqual(runningKubelet(sim, 'cp-0')?.clusterDNS);
});

it('a group’s settings survive an upgrade, and reach a control plane', async () => {
  const hosts = { 'cp-0': { group: 'gpu' }, 'worker-0': { group: 'gpu' } };
  const sim = await running({ version: OLD });
  await converges(sim, withGroup(GPU, { version: OLD, hosts }));
  await converges(sim, withGroup(GPU, { hosts }));
  expect([stateOf(sim, 'cp-0'), stateOf(sim)]).toEqual([IN_GROUP, IN_GROUP]);
});

it('a group’s settings survive a rotation, and can be removed after the vault was lost', async () => {
  const file = withGroup(GPU);
  const sim = await running();
  await converges(sim, file);
  expect((await rotate(sim, file.shape, { subject: file.subject, keys: ['kubernetes-ca'] })).is).toBe('done');
  sim.vault = emptyVault();
  await recover(sim, file.shape, { subject: file.subject });
  await expectOnlyStored(sim, file.shape, file.subject);
  expect([(await planFile(sim, file)).lines, stateOf(sim)]).toEqual([[], IN_GROUP]);
  await converges(sim, withGroup(null));
  expect(stateOf(sim)).toEqual(PLAIN);
});

it('a kubelet that exits gets its configuration and its checkpoint back, and is uncordoned', async () => {
  const sim = await running();
  const bad = withGroup({ kubelet: { ...GPU.kubelet, imageGCHighThresholdPercent: 180 } });
  expect(await applyFile(sim, bad)).toMatch(/^kubelet\.ends: .* worker-0 .*runs again with its previous configuration/);
  expect(stateOf(sim)).toEqual(PLAIN);
  expect(fileOn(sim, 'worker-0', paths.cpuCheckpoint)).toContain('"none"');
  await converges(sim, withGroup(null));
});

it('a drop-in that the CRI plug-in refuses is rolled back at the first node', async () => {
  const sim = await running();
  const hosts = { 'worker-0': { group: 'gpu' }, 'worker-1': { group: 'gpu' } };
  const dropIn = '[plugins."io.containerd.grpc.v1.cri".containerd]\nsnapshotter = "aufs"\n';
  const before = [runningContainerd(sim), pidOf(sim, 'worker-1', 'containerd')];
  expect(await applyFile(sim, withGroup({ containerd: GPU.containerd }, { hosts, dropIn }))).toMatch(
    /^service\.ends: containerd on worker-0 runs, but does not work.*runs again with its previous configuration/,
  );
  expect([runningContainerd(sim), pidOf(sim, 'worker-1', 'containerd')]).toEqual(before);
  await converges(sim, withGroup(null));
});

it.each([
  [
    { sysctls: { 'vm.typo': '1' }, modules: ['iscsi_tcp'] },
    'spec.groups.gpu.sysctls["vm.typo"]: the kernel of worker-0 has no sysctl vm.typo',
  ],
  [{ modules: ['iscsi_tcp', 'typo'] }, 'spec.groups.gpu.modules[1]: the kernel of worker-0 has no module typo'],
])('%j is refused before anything is changed', async (lacking, message) => {
  const sim = await running();
  expect(await applyFile(sim, withGroup({ ...GPU, ...lacking }))).toContain(message);
  expect(stateOf(sim)).toEqual(PLAIN);
});

it.each([
  ['continued', withGroup(GPU), IN_GROUP],
  ['taken back', withGroup(null), PLAIN],
])(
  'an apply that is killed at any call can be %s',
  async (_how, next, state) => {
    for (let at = 20, isKilled = true; isKilled; at += 11) {
      const sim = await running();
      let calls = 0;
      isKilled =
        (await applyFile(sim, withGroup(GPU), () => (++calls === at ? sim.killOperators() : undefined))) === 'died';
      await sim.clock.advance(600_000);
      expect(await applyFile(sim, next), `at ${at}`).toMatch(/^done|^nothing-to-do/);
      expect((await planFile(sim, next)).lines, `at ${at}`).toEqual([]);
      expect(stateOf(sim), `at ${at}`).toEqual(state);
    }
  },
  600_000,
);

it('a reset removes the drop-in from somebody else’s configuration, and restores the sysctl', async () => {
  const options = { source: 'preinstalled' } as const;
  const sim = await running(options);
  const theirs = '# Ours.\nversion = 2\noom_score = -500\n';
  machineOf(sim).putFile(paths.containerdConfig, theirs, '644', 0);
  const file = withGroup(GPU, { ...options, dropIn: `oom_score = -999\n${runtime('nvidia')}` });
  await converges(sim, file);
  expect(runningContainerd(sim)).toContain('oom_score = -999');
  expect((await sim.clock.drive(reset(sim.process(), file.subject))).is).toBe('done');
  expect([runningContainerd(sim), machineOf(sim).sysctls.get(SWAPPINESS)]).toEqual([theirs, '60']);
  expect([...machineOf(sim).files.keys()].filter((path) => path.startsWith('/etc/keelson'))).toEqual([]);
});

it('an agent that fails under the new policy stops each run at its node, until it is repaired', async () => {
  const sim = await running();
  await deploy(sim, agent('devices'));
  const file = withGroup({ kubelet: GPU.kubelet }, { hosts: { 'worker-1': { group: 'gpu' } } });
  const fail = () => {
    if (!machineOf(sim, 'worker-1').files.has(paths.cpuCheckpoint)) storeOf(sim).put(agent('devices', NEW), 'a user');
  };
  expect(await applyFile(sim, file, fail)).toMatch(/^drain\.worse-off: .* worker-1 /);
  const hosts = { 'worker-0': { group: 'gpu' }, 'worker-1': { group: 'gpu' } };
  const both = withGroup({ kubelet: GPU.kubelet }, { hosts });
  expect(await applyFile(sim, both)).toMatch(/^drain\.worse-off: .* worker-1 /);
  expect([cordoned(sim), stateOf(sim).kubelet]).toEqual([['worker-1'], PLAIN.kubelet]);
  await deploy(sim, agent('devices'));
  await converges(sim, both);
  expect([cordoned(sim), stateOf(sim).kubelet]).toEqual([[], IN_GROUP.kubelet]);
});

it.each(['apply', 'reset'])('a previous value that the kernel refuses does not stop %s', async (command) => {
  const sim = await running();
  machineOf(sim).sysctls.set('vm.dirty_bytes', '0');
  const file = withGroup({ sysctls: { 'vm.dirty_bytes': '65536', ...GPU.sysctls } });
  await converges(sim, file);
  if (command === 'apply') await converges(sim, withGroup(null));
  else expect((await sim.clock.drive(reset(sim.process(), file.subject))).is).toBe('done');
  expect([
    fileOn(sim, 'worker-0', paths.nodeSysctls).includes('dirty'),
    machineOf(sim).sysctls.get(SWAPPINESS),
  ]).toEqual([false, '60']);
});

it('a containerd that is down because of a drop-in runs again when the drop-in is corrected', async () => {
  const sim = await running();
  const group = { containerd: GPU.containerd };
  await converges(sim, withGroup(group, { dropIn: runtime('outdated') }));
  machineOf(sim).rejects.set('containerd.service', { path: paths.containerdConfig, text: /outdated/, logs: '' });
  control(machineOf(sim), 'restart', 'containerd.service', sim.clock.now().getTime());
  await converges(sim, withGroup(group));
  expect(stateOf(sim).hasRuntime).toBe(true);
});

it('a node that has lost its config.yaml gets its group’s fields back in an upgrade', async () => {
  const sim = await running({ version: OLD });
  await converges(sim, withGroup({ kubelet: GPU.kubelet }, { version: OLD }));
  machineOf(sim).remove(paths.nodeKubeletConfig);
  await converges(sim, withGroup({ kubelet: GPU.kubelet }));
  expect(stateOf(sim).kubelet).toEqual(IN_GROUP.kubelet);
});

describe('an external cloud provider', () => {
  const cloud = { cloudProvider: { external: true } };

  it('that cluster.yaml does not name is not awaited', async () => {
    const sim = await running();
    const taints = [{ key: 'node.cloudprovider.kubernetes.io/uninitialized', value: 'true', effect: 'NoSchedule' }];
    storeOf(sim).mergePatch({ apiVersion: 'v1', kind: 'Node', name: 'worker-1' }, { spec: { taints } });
    expect(await applyFile(sim, withGroup(null))).toBe('nothing-to-do');
  });

  it('gets its add-on before anything waits for pods', async () => {
    const object = {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name: 'cloud-controller', namespace: 'kube-system' },
    };
    const files = {
      manifests: [],
      patches: {},
      addons: { './controller.yaml': [{ object, where: 'controller.yaml:1' }] },
    };
    const file = clusterFile(NEW, { spec: { ...cloud, addons: ['./controller.yaml'] }, files });
    const sim = newCluster(file.shape, 1);
    await converges(sim, file);
    expect(unitOf(machineOf(sim), 'kubelet.service').argv).toContain('--cloud-provider=external');
  });

  it('is named when its taint stays', async () => {
    const file = clusterFile(NEW, { spec: cloud });
    expect(await applyFile(newCluster(file.shape, 1), file)).toMatch(
      /^node\.not-ready: cp-0 still has the taint node\.cloudprovider\.kubernetes\.io\/uninitialized.*spec\.cloudProvider\.addon/,
    );
  });
});

it('a control plane that becomes a worker too loses its taint', async () => {
  const sim = await running();
  await converges(sim, withGroup({}, { hosts: { 'cp-0': { roles: ['control-plane', 'worker'] } } }));
  expect(stateOf(sim, 'cp-0').node).toEqual(PLAIN.node);
});
