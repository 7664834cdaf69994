import { expect, it } from 'vitest';
import { configDigest } from '../../../src/config/digest.ts';
import { paths } from '../../../src/desired/paths.ts';
import { hostId } from '../../../src/model/ids.ts';
import { checkCluster, unfitFindings } from '../../../src/operations/check.ts';
import type { Context } from '../../../src/operations/open/context.ts';
import { makePlan, type Subject } from '../../../src/operations/run/run.ts';
import { readStatus } from '../../../src/operations/status/status.ts';
import type { Plan } from '../../../src/plan/types.ts';
import { signingKeys } from '../../../src/testing/signing-keys.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import type { SimMachine } from '../../../src/testing/sim/machine.ts';
import { installPackage } from '../../../src/testing/sim/write-handlers.ts';
import { portWith } from '../../../src/testing/world.ts';
import { type ApplyOptions, apply, describeApplied, planOf } from '../sim/apply.ts';
import { newCluster, type Shape, subjectOf } from '../sim/world.ts';

const nodes = { topology: 'stacked', controlPlanes: 1, workers: 0, balancer: 'hosts', balancers: 2 } as const;
const plain: Shape = { members: 1, source: 'packages', nodes };
const withBackups: Shape = { ...plain, changed: ['backups by the machines'] };

/** Returns machines as a minimal installation of Rocky Linux leaves them. */
function rocky(shape: Shape): SimCluster {
  const sim = newCluster(shape, 1);
  for (const machine of sim.machines.values()) machine.packageManager = 'dnf';
  return sim;
}

async function applied(sim: SimCluster, shape: Shape, options: ApplyOptions = {}): Promise<string> {
  return describeApplied(await sim.clock.drive(apply(sim.process(), shape, options)));
}

async function planned(sim: SimCluster, shape: Shape): Promise<Plan> {
  const shown = await planOf(sim, shape);
  if (!('plan' in shown)) throw new Error('the plan is refused');
  return shown.plan;
}

const never = new AbortController().signal;

function machineOf(sim: SimCluster, name: string): SimMachine {
  const machine = sim.machines.get(hostId(name));
  if (machine === undefined) throw new Error(`there is no ${name}`);
  return machine;
}

/** Returns the errors of `check`, each with its action. */
async function errorsOf(sim: SimCluster, subject: Subject): Promise<string[][]> {
  const { findings } = await sim.clock.drive(checkCluster(subject, sim.process().ports, never));
  return findings.flatMap(({ severity, code, message, action }) =>
    severity === 'error' ? [[code, message, action]] : [],
  );
}

function installations({ steps }: Plan): string[] {
  return steps.flatMap(({ kind, on, risk, changes }) => {
    const names = changes.flatMap(({ summary }) => /^install (\w+)/.exec(summary)?.[1] ?? []);
    return names.length === 0 ? [] : [`${kind} on ${on}, ${risk}: ${names.join(' ')}`];
  });
}

it('one step installs all that a machine of Red Hat’s family needs, and the load balancer replaces the packages’ samples', async () => {
  const sim = rocky(withBackups);
  expect(installations(await planned(sim, withBackups))).toEqual([
    'packages on cp-0, safe: kubelet kubeadm containerd',
    'packages on lb-0, safe: haproxy keepalived',
    'packages on lb-1, safe: haproxy keepalived',
    'packages on cp-0, safe: age tar',
  ]);
  expect(await applied(sim, withBackups)).toBe('done');
  expect(sim.machines.get(hostId('lb-0'))?.files.has('/etc/yum.repos.d/keelson.repo')).toBe(false);
  expect((await planned(sim, withBackups)).steps).toEqual([]);
});

it('backups for a running cluster install their programs safely, also with a plan in which an older keelson lists them', async () => {
  const sim = newCluster(plain, 1);
  expect(await applied(sim, plain)).toBe('done');
  const plan = await planned(sim, withBackups);
  expect(installations(plan)).toEqual(['packages on cp-0, safe: age']);
  const without = plan.steps.filter(({ kind }) => kind !== 'packages');
  expect(await applied(sim, withBackups, { approved: { ...plan, steps: without } })).toMatch(
    /^plan.stale: .*“install the programs of backups on cp-0”$/,
  );
  const older = without.map((step) =>
    step.kind === 'backup-schedule' ? { ...step, changes: [{ summary: 'install age' }, ...step.changes] } : step,
  );
  expect(await applied(sim, withBackups, { approved: { ...plan, steps: older } })).toBe('done');
  expect((await planned(sim, withBackups)).steps).toEqual([]);
});

it('check and apply name the commands that add the repositories of containerd and age, and change nothing', async () => {
  const sim = rocky(withBackups);
  const machine = machineOf(sim, 'cp-0');
  machine.unoffered = ['containerd', 'age'];
  const files = [...machine.files.keys()];
  expect(await errorsOf(sim, subjectOf(withBackups))).toEqual([
    [
      'software.no-package',
      'no package repository of cp-0 has containerd, age',
      'Add the repository, or your mirror of it. On cp-0, run: dnf install -y dnf-plugins-core && dnf config-manager --add-repo https://download.docker.com/linux/rhel/docker-ce.repo && dnf install -y epel-release',
    ],
  ]);
  expect(await applied(sim, withBackups)).toMatch(/^software.no-package/);
  expect([...machine.files.keys()]).toEqual(files);
  machine.unoffered = [];
  expect(await errorsOf(sim, subjectOf(withBackups))).toEqual([]);
});

it('a worker joins although a control plane cannot install the programs of backups', async () => {
  const sim = rocky({ ...plain, nodes: { ...nodes, workers: 1 } });
  expect(await applied(sim, plain)).toBe('done');
  machineOf(sim, 'cp-0').unoffered = ['age'];
  const grown = { ...withBackups, nodes: { ...nodes, workers: 1 } };
  expect(await applied(sim, grown)).toContain('software.no-package');
  expect((await planned(sim, grown)).steps.filter(({ on }) => on === 'worker-0')).toEqual([]);
  expect(installations(await planned(sim, grown))).toEqual(['packages on cp-0, safe: age tar']);
});

it('check names an expired signing key, as apt reports it', async () => {
  const sim = newCluster(plain, 1);
  const why = 'The following signatures were invalid: EXPKEYSIG 234654DA9A296436 isv:kubernetes OBS Project';
  machineOf(sim, 'cp-0').brokenRepositories.set('https://packages.example', why);
  expect(await errorsOf(sim, subjectOf(plain))).toEqual([
    [
      'software.repository-failed',
      expect.stringMatching(/keelson.sources\): its signing key has expired$/),
      expect.stringContaining('signingKey names (add that field if cluster.yaml lacks it)'),
    ],
  ]);
});

it('check reads the expiry of the signing key for dnf, which does not look at it before an installation', async () => {
  const sim = rocky(plain);
  const told = async (signingKey: string) => {
    const software = { source: 'packages', repository: { url: 'https://packages.example/', signingKey } } as const;
    const report = await sim.clock.drive(checkCluster({ ...subjectOf(plain), software }, sim.process().ports, never));
    return report.findings.filter(({ code }) => code === 'software.repository').map(({ message }) => message);
  };
  expect(await told(signingKeys.expired)).toEqual([
    'the signing key of the Kubernetes packages for cp-0 expired on 2024-11-02',
  ]);
  expect(await told(signingKeys.extended)).toEqual([]);
});

it('check names what backups lack where the user installs the software, and a curl that is too old for S3', async () => {
  const shape: Shape = { ...withBackups, source: 'preinstalled' };
  const sim = rocky(shape);
  installPackage(machineOf(sim, 'cp-0'), 'curl', '7.76.1', 0);
  expect((await errorsOf(sim, subjectOf(shape))).toSorted()).toEqual([
    [
      'backup.program',
      'cp-0 has no tar for backups, and spec.software.source is preinstalled',
      'On cp-0, run: dnf install -y tar',
    ],
    ['backup.program', 'curl on cp-0 is 7.76.1, but backups to S3 need 7.88 or newer', expect.any(String)],
  ]);
});

it('a program that only backups need stops a first apply, but not a restore onto new machines', async () => {
  const shape: Shape = { ...withBackups, source: 'preinstalled' };
  const [sim, subject] = [rocky(shape), subjectOf(shape)];
  const { ports } = sim.process();
  const made = await sim.clock.drive(makePlan(subject, ports, { kind: 'apply' }, never));
  const context = portWith<Context>('context', { subject, ports });
  const codesOf = async (plan: typeof made) =>
    (await sim.clock.drive(unfitFindings(context, plan, never))).map(({ code }) => code);
  expect(await codesOf(made)).toContain('backup.program');
  const seed = { file: '/a.backup', sha256: '', sizeBytes: 1, createdAt: '', revision: '1', etcdVersion: '', bump: 1 };
  const { desired } = made.view;
  const view = { ...made.view, desired: { ...desired, cluster: { ...desired.cluster, seed } } };
  expect(await codesOf({ ...made, view })).not.toContain('backup.program');
});

it('check names the SELinux booleans that an enforcing load balancer machine needs', async () => {
  const sim = rocky(plain);
  for (const [name, enforce] of Object.entries({ 'lb-0': '1', 'lb-1': '0' })) {
    const put = (path: string, text: string) => machineOf(sim, name).putFile(`/sys/fs/selinux/${path}`, text, '644', 0);
    put('enforce', enforce);
    put('booleans/haproxy_connect_any', '0 0');
    put('booleans/keepalived_connect_any', '0 0');
  }
  expect(await errorsOf(sim, subjectOf(plain))).toEqual([
    [
      'check.selinux',
      expect.stringMatching(/^SELinux on lb-0 denies/),
      'On lb-0, run: setsebool -P haproxy_connect_any=1 keepalived_connect_any=1',
    ],
  ]);
});

it.each([
  ['services', 'cp-0', 8443, 'warning'],
  ['hosts', 'lb-1', 6443, 'warning'],
  ['hosts', 'cp-0', 6443, 'error'],
] as const)(
  'a firewall may admit haproxy’s port only for the virtual IP (%s, %s)',
  async (balancer, host, port, is) => {
    const balancers = balancer === 'hosts' ? 2 : 0;
    const shape: Shape = {
      ...plain,
      nodes: { topology: 'stacked', controlPlanes: 1, workers: 1, balancer, balancers },
    };
    const sim = newCluster(shape, 1);
    machineOf(sim, 'worker-0').dropped = [`${machineOf(sim, host).address}:${port}`];
    const { ready, findings } = await sim.clock.drive(checkCluster(subjectOf(shape), sim.process().ports, never));
    expect(findings.filter(({ code }) => code === 'check.peers')).toMatchObject([
      { severity: is, message: `worker-0 does not reach ${host} on port ${port} (no answer)` },
    ]);
    expect(ready).toBe(is === 'warning');
    if (ready) expect(await applied(sim, shape)).toBe('done');
  },
);

it('containerd gets its updates, and plan and status name the hold that an older keelson has set', async () => {
  const shape: Shape = { members: 1, source: 'packages' };
  const sim = newCluster(shape, 1);
  expect(await applied(sim, shape)).toBe('done');
  const told = async () => {
    const [subject, { ports }] = [subjectOf(shape), sim.process()];
    const { result } = await sim.clock.drive(makePlan(subject, ports, { kind: 'apply' }, never));
    const status = await sim.clock.drive(readStatus({ subject, ports }, never));
    return [...result.warnings, ...status.findings].flatMap(({ code, severity }) =>
      code === 'software.held' ? severity : [],
    );
  };
  expect(await told()).toEqual([]);
  machineOf(sim, 'etcd-0').held.add('containerd');
  expect(await told()).toEqual(['warning', 'info']);
  expect((await planned(sim, shape)).steps).toEqual([]);
});

it('a node gets nf_conntrack, and the sysctls without which its kubelet exits', async () => {
  const shape: Shape = {
    members: 1,
    source: 'preinstalled',
    nodes: { topology: 'stacked', controlPlanes: 1, workers: 0 },
  };
  const usual = subjectOf(shape);
  const config = { ...usual.config, spec: { ...usual.config.spec, kubelet: { protectKernelDefaults: true } } };
  const sim = newCluster(shape, 1);
  const machine = machineOf(sim, 'cp-0');
  machine.modules.set('nf_conntrack', 'available');
  expect(await applied(sim, shape, { subject: { ...usual, config, configDigest: configDigest(config) } })).toBe('done');
  expect(machine.modules.get('nf_conntrack')).toBe('loaded');
  machine.bootKernel();
  expect(machine.sysctls.get('kernel.panic')).toBe('10');

  // An older keelson has left the kubelet's sysctls to the user, who has set them elsewhere.
  const former = (machine.files.get(paths.nodeSysctls)?.content ?? '').replaceAll(/^-(?!net\.).*\n/gm, '');
  machine.putFile(paths.nodeSysctls, former, '644', 0);
  expect(await applied(sim, shape, { subject: { ...usual, config, configDigest: configDigest(config) } })).toBe(
    'nothing-to-do',
  );
});

it('check names the images that a new machine cannot pull, also the one that containerd chooses', async () => {
  const sim = newCluster(plain, 1);
  expect(await errorsOf(sim, subjectOf(plain))).toEqual([]);
  machineOf(sim, 'cp-0').registry = false;
  const [ofKubernetes, ofFlannel, ...others] = await errorsOf(sim, subjectOf(plain));
  expect([ofKubernetes, ofFlannel].map((error) => error?.[1]).sort()).toEqual([
    expect.stringMatching(/^cp-0 cannot pull \S+\/flannel.*does not answer$/),
    expect.stringMatching(/^cp-0 cannot pull registry.k8s.io\/pause, .*: registry.k8s.io does not answer$/),
  ]);
  expect(others).toEqual([]);
});
