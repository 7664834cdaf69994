import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { apply, planOf } from '../../../../test/scenarios/sim/apply.ts';
import { newCluster, shapeOf } from '../../../../test/scenarios/sim/world.ts';
import { readContainerdConfig } from '../../../facts/containerd-config.ts';
import { hostId } from '../../../model/ids.ts';
import { packagedContainerdConfig } from '../../../render/containerd-config.ts';
import { CLUSTER_HOSTS, STACKED } from '../../../testing/views/nodes.ts';
import { openVault, type Scene, scene, unit } from '../../../testing/views/scene.ts';
import { nodeRuntime } from './node-runtime.ts';

const on = hostId('worker-0');
const FILE = '/etc/containerd/config.toml';
const cri = 'plugins."io.containerd.grpc.v1.cri"';
const recorded = (name: string): string =>
  readFileSync(new URL(`../../../../test/containerd/${name}.toml`, import.meta.url), 'utf8');
const ours = (cgroupDriver: 'systemd' | 'cgroupfs' = 'systemd') =>
  packagedContainerdConfig({ cgroupDriver, mayLowerOomScore: true });

interface Worker {
  text?: string;
  /** The directory where this containerd looks for plug-ins by default. null when containerd is not installed yet. */
  plugins?: string | null;
  /** Whether an earlier apply has come to its end. */
  stands?: boolean;
  /** The cgroup driver that the kubelet was told. */
  driver?: string;
  spec?: string;
  mayLowerOomScore?: boolean;
  active?: string;
}

/** The step's changes, or the code of its refusal and the settings to write. */
function judged(worker: Worker) {
  const check = checkOf(worker);
  if (check.is === 'blocked') return `${check.finding.code}: ${check.finding.action}`;
  return check.is === 'needed' ? check.changes.map(({ summary }) => summary) : [];
}

function diffOf(worker: Worker): string {
  const check = checkOf(worker);
  return check.is === 'needed' ? check.changes.flatMap(({ diff = [] }) => diff).join('\n') : '';
}

function checkOf({
  text,
  plugins = '/opt/cni/bin',
  stands,
  driver,
  spec = '',
  mayLowerOomScore = true,
  active,
}: Worker) {
  const config = readContainerdConfig(text ?? '');
  if (config === null) throw new Error('no TOML');
  const hosts = [{ name: on, address: '10.77.0.30', machineId: 'machine-3', roles: ['worker'] }];
  const machine = scene({ hosts: CLUSTER_HOSTS, spec: STACKED }).view.facts.hosts.get(on)?.machine;
  if (machine?.is !== 'known') throw new Error('the scene has no machine');
  const options: Scene = {
    hosts: CLUSTER_HOSTS,
    spec: `${STACKED}\n${spec}`,
    software: { source: 'packages', repository: { url: 'https://packages.example/', signingKey: '' } },
    vault: openVault('handed-over', stands === true ? { inventory: { hosts } } : {}),
    facts: {
      [on]: {
        machine: { ...machine.value, mayLowerOomScore },
        runtime:
          plugins === null
            ? { is: 'absent' }
            : { is: 'containerd', ...config, cniPlugins: config.cniPlugins.length > 0 ? config.cniPlugins : [plugins] },
        units: new Map([['containerd.service', unit(active)]]),
        files: {
          at: new Map(
            text === undefined
              ? []
              : [[FILE, { is: 'file', mode: '644', owner: 'root', group: 'root', size: 1, inode: 1, mtime: 0 }]],
          ),
          text: new Map([
            ...(text === undefined ? [] : [[FILE, text] as const]),
            ...(driver === undefined ? [] : [['/var/lib/kubelet/config.yaml', `cgroupDriver: ${driver}\n`] as const]),
          ]),
          entries: [],
          publicKeys: new Map(),
        },
      },
    },
  };
  return nodeRuntime.bind({}, on).judge(scene(options).view);
}

const RESTART = 'restart containerd.service (containers keep running)';
const WRITTEN = [`change ${FILE}`, RESTART];
const withSystemd = (name: string) => recorded(name).replace('SystemdCgroup = false', 'SystemdCgroup = true');

describe('containerd of a package on a machine that is to be a node', () => {
  it.each<[string, Worker, readonly string[]]>([
    ['without a configuration', {}, [`create ${FILE} (644)`, RESTART]],
    ['with an empty one', { text: '\n' }, WRITTEN],
    ['with Debian’s', { text: recorded('debian') }, WRITTEN],
    ['with Docker’s', { text: recorded('docker') }, WRITTEN],
    ['with the defaults of 1.6', { text: recorded('default-1.6') }, WRITTEN],
    ['with the defaults of Debian’s 1.7 and systemd', { text: withSystemd('default-1.7') }, WRITTEN],
    ['with the defaults of 2.1', { text: recorded('default-2.1') }, WRITTEN],
    [
      'with the defaults of a version that is not installed yet',
      { text: withSystemd('default-1.6'), plugins: null },
      WRITTEN,
    ],
  ])('is set as a node needs it: %s', (_what, worker, changes) => {
    expect(judged(worker)).toEqual(changes);
  });

  it.each<[string, Worker]>([
    ['keelson’s own', { text: ours() }],
    ['the defaults of 1.6, with systemd', { text: withSystemd('default-1.6') }],
    ['the defaults of 2.1, with systemd', { text: withSystemd('default-2.1') }],
    ['somebody’s own', { text: 'version = 2\nroot = "/data"\n' }],
  ])('keeps a configuration that has all a node needs: %s', (_what, worker) => {
    expect(judged(worker)).toEqual([]);
  });

  it('with settings of somebody’s own is refused where no node would work with them, and told what to write', () => {
    const root = 'version = 2\nroot = "/data"\n';
    const end = `of ${FILE}, and restart containerd, or move that file away: keelson then writes its own.`;
    const plugins = `check.runtime: Set bin_dir = "/opt/cni/bin" in [${cri}.cni] ${end}`;
    expect(judged({ text: `${root}[${cri}.cni]\nbin_dir = "/usr/lib/cni"\n` })).toBe(plugins);
    expect(judged({ text: root, plugins: '/usr/lib/cni' })).toBe(plugins);
    expect(judged({ text: root, plugins: '/usr/lib/cni', spec: '  network: { cni: { kind: none } }' })).toEqual([]);
    const now = "plugins.'io.containerd.cri.v1.runtime'.cni";
    expect(judged({ text: `version = 3\nroot = "/data"\n[${now}]\nbin_dirs = ["/usr/lib/cni"]\n` })).toBe(
      `check.runtime: Set bin_dirs = ["/opt/cni/bin"] in [${now}] ${end}`,
    );
    expect(judged({ text: `disabled_plugins = ["cri"]\nroot = "/data"\n` })).toBe(
      `check.runtime: Set disabled_plugins = [] ${end}`,
    );
    expect(judged({ text: root, mayLowerOomScore: false, spec: '  runtime: { cgroupDriver: systemd }' })).toBe(
      `check.oom-score: Set restrict_oom_score_adj = true in [${cri}], and SystemdCgroup = true in [${cri}.containerd.runtimes.runc.options] ${end}`,
    );
  });

  it('with settings of somebody’s own is looked at once more when it is installed', () => {
    expect(judged({ text: 'version = 2\nroot = "/data"\n', plugins: null, active: 'inactive' })).toEqual([
      `see that ${FILE}, which stays as it is, suits a node`,
    ]);
  });
});

describe('containerd of a package on a node that stands', () => {
  it.each<[string, Worker]>([
    ['keelson’s own', { text: ours() }],
    ['keelson’s own, beside a kubelet that was told otherwise', { text: ours(), driver: 'cgroupfs' }],
    ['Debian’s, where somebody has linked the directories', { text: recorded('debian') }],
    ['the defaults, with which it was made', { text: recorded('default-1.6') }],
    ['somebody’s own', { text: `version = 2\nroot = "/data"\n[${cri}.cni]\nbin_dir = "/srv/cni"\n` }],
  ])('keeps the configuration that it works with: %s', (_what, worker) => {
    expect(judged({ ...worker, stands: true })).toEqual([]);
  });

  it('gets keelson’s again where it is gone or edited', () => {
    expect(judged({ stands: true })).toEqual([`create ${FILE} (644)`, RESTART]);
    expect(judged({ text: ours().replace('/opt/cni/bin', '/srv/cni'), stands: true })).toEqual(WRITTEN);
  });
});

it('goes on reading the files of others that the defaults of containerd 2.4 name', () => {
  const dropIns = 'imports = ["/etc/containerd/conf.d/*.toml"]\n';
  const text = packagedContainerdConfig({ cgroupDriver: 'systemd', mayLowerOomScore: true, readsDropIns: true });
  expect(text).toContain(dropIns);
  expect(judged({ text })).toEqual([]);
  expect(judged({ text: recorded('default-2.4') })).toEqual(WRITTEN);
  expect(diffOf({ text: recorded('default-2.4') })).toContain(`+${dropIns.trim()}`);
  expect(diffOf({ text: recorded('default-2.1') })).not.toContain('+imports');
});

it('is given the cgroup driver that its kubelet was told, when the first apply came to no end', () => {
  expect(judged({ text: recorded('debian'), driver: 'cgroupfs' })).toEqual(WRITTEN);
  expect(judged({ text: ours('cgroupfs'), driver: 'cgroupfs' })).toEqual([]);
  expect(judged({ text: ours('cgroupfs') })).toEqual(WRITTEN);
});

it('writes to the byte what stands on machines already', () => {
  const runc = `[${cri}.containerd.runtimes.runc`;
  expect(packagedContainerdConfig({ cgroupDriver: 'systemd', mayLowerOomScore: false })).toBe(`# Written by keelson.
version = 2

[${cri}]
  # This machine may not lower any oom_score_adj (no CAP_SYS_RESOURCE).
  restrict_oom_score_adj = true

[${cri}.cni]
  bin_dir = "/opt/cni/bin"
  conf_dir = "/etc/cni/net.d"

[${cri}.registry]
  config_path = "/etc/containerd/certs.d"

${runc}]
  runtime_type = "io.containerd.runc.v2"

${runc}.options]
  SystemdCgroup = true
`);
  expect(ours('cgroupfs')).toContain(`[${cri}]\n\n[${cri}.cni]`);
  expect(ours('cgroupfs')).toContain('SystemdCgroup = false');
});

it('lets a cluster be made with a file of somebody’s own, which stays', async () => {
  const shape = shapeOf('stacked-1', 'packages');
  const sim = newCluster(shape, 1);
  const text = 'version = 2\nroot = "/data"\n';
  const machine = sim.machines.get(hostId('cp-0'));
  machine?.putFile(FILE, text, '644', 0);
  expect(await sim.clock.drive(apply(sim.process(), shape))).toEqual({ is: 'done' });
  expect(machine?.files.get(FILE)?.content).toBe(text);
  expect(await planOf(sim, shape)).toMatchObject({ plan: { steps: [] } });
});
