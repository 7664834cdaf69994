import { describe, expect, it } from 'vitest';
import { releaseLines } from '../../../src/cli/views/human/release.ts';
import { plainStyle } from '../../../src/cli/views/human/style.ts';
import { paths } from '../../../src/desired/paths.ts';
import { passwordName } from '../../../src/desired/registries.ts';
import { hostId } from '../../../src/model/ids.ts';
import { hasMark } from '../../../src/model/mark.ts';
import { Secret } from '../../../src/model/secret.ts';
import type { PlanReport } from '../../../src/operations/reports/plan-report.ts';
import { rotate } from '../../../src/operations/rotate.ts';
import type { Subject } from '../../../src/operations/run/run.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import type { SimMachine } from '../../../src/testing/sim/machine.ts';
import { apply, describeApplied, reported } from '../sim/apply.ts';
import { applyUntil } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { applied, having } from '../sim/having.ts';
import { releasedCluster, releaseOnce } from '../sim/release.ts';
import { reset } from '../sim/reset.ts';
import { targetIn } from '../sim/target.ts';
import { present } from '../sim/versions.ts';
import { newCluster, type Shape, shapeOf, subjectOf } from '../sim/world.ts';

const AUDIT = { audit: { space: '1Gi' } };
const small = shapeOf('stacked-1+1', 'preinstalled');

function machine(sim: SimCluster, name: string): SimMachine {
  const found = sim.machines.get(hostId(name));
  if (found === undefined) throw new Error(`no machine ${name}`);
  return found;
}

const textOf = (sim: SimCluster, name: string, path: string) => machine(sim, name).files.get(path)?.content;

const filesOf = (sim: SimCluster) =>
  [...sim.machines.values()]
    .flatMap(({ id, files }) => [...files].map(([path, { content }]) => `${id} ${path} ${content}`))
    .sort();

/** Returns a cluster with encryption, a retired key, audit, backups, renewals, monitoring, a proxy, patches and a worker's own kubelet settings. */
async function fullCluster(text: string, source: Shape['source']) {
  const shape: Shape = {
    ...shapeOf(text, source),
    patched: true,
    encryption: ['secrets'],
    changed: ['backups to a file server', 'renewal and maintenance by the machines', 'monitoring and add-ons'],
  };
  const { config, files } = subjectOf(shape);
  const hosts = config.spec.hosts.map((host) =>
    host.name === 'worker-0' ? { ...host, kubelet: { maxPods: 50 } } : host,
  );
  const proxy = { url: 'http://10.77.0.9:3128', user: 'keelson' };
  const subject: Subject = { ...having(shape, { ...AUDIT, hosts, proxy }), files };
  const sim = await runningCluster(shape, 1);
  sim.vault.backupAccess = new Map([[passwordName('10.77.0.9:3128'), new Secret('horse')]]);
  expect(await applied(sim, shape, subject)).toBe('done');
  present(sim)?.create({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'own' } });
  const process = sim.process();
  const rotating = () => rotate(targetIn(process, subject), { names: ['encryption-key'], confirm: async () => true });
  expect(describeApplied(await sim.clock.drive(reported(process, rotating)))).toBe('done');
  await sim.clock.advance(20_000);
  return { sim, shape, subject };
}

/** Returns what is left of keelson, and what no longer works. */
function traces(sim: SimCluster): string[] {
  const own = /\/(?:etc|var\/lib)\/keelson|keelson-.*\.(?:timer|socket|service)/;
  const log = sim.etcd.serving().flatMap((host) => sim.etcd.data(host)?.log ?? []);
  return [
    ...[...sim.machines.values()].flatMap(({ id, files, units }) =>
      [
        ...[...files].filter(([path, { content }]) => own.test(path) || own.test(content) || hasMark(content)),
        ...[...units].filter(([name, { state, enabled }]) => own.test(name) && (enabled || state === 'active')),
        ...[...units].filter(([, { argv }]) => own.test(argv.join())),
      ].map(([name]) => `${id} has ${name}`),
    ),
    ...[...new Map(log.map(({ key, value }) => [key, value]))].flatMap(([key, value]) =>
      key.startsWith('keelson/') && value !== '' ? [`etcd has ${key}`] : [],
    ),
    ...[...sim.machines.keys()].filter((id) => id.startsWith('cp') && sim.kube.server(id).is !== 'ready'),
    ...(sim.vault.identity === null ? [] : ['the vault is in its place']),
    ...sim.check(),
  ];
}

/** Runs a release, and returns its plan too. */
async function shown(sim: SimCluster, subject: Subject) {
  const plans: PlanReport['result'][] = [];
  const ended = await releaseOnce(sim, subject, { plan: ({ result }) => plans.push(result) });
  const steps = plans.flatMap((result) => (result.ok ? result.plan.steps : []));
  const restarts = steps.filter(({ risk }) => risk !== 'safe').map(({ title }) => title);
  return { ...ended, restarts, steps, warnings: plans.flatMap(({ warnings }) => warnings.map((one) => one.message)) };
}

it('a stacked cluster keeps its settings, and the report says what is left to the user', async () => {
  const { sim, shape, subject } = await fullCluster('stacked-3+1@services', 'packages');
  const keys = [...(sim.vault.encryption?.keys.keys() ?? [])];
  const { end, report, restarts, steps, warnings } = await shown(sim, subject);
  expect([end, ...traces(sim)]).toEqual(['done']);
  expect(restarts).toEqual([0, 1, 2].map((n) => `run kube-apiserver on cp-${n} as configured`));
  expect(JSON.stringify(steps)).not.toContain('horse');
  expect(warnings).toEqual([
    expect.stringContaining('scheduled backups (6h)'),
    expect.stringContaining('expires on 2027'),
  ]);
  await expect(report && releaseLines(report, plainStyle, 120).slice(3).join('\n')).toMatchFileSnapshot(
    '../__golden__/release.txt',
  );

  const [folder = ''] =
    /\/etc\/kubernetes\/files\/apiServer-\w+/.exec(textOf(sim, 'cp-1', paths.apiServerManifest) ?? '') ?? [];
  expect(textOf(sim, 'cp-1', `${folder}/keelson-audit-policy.yaml`)).toContain('kind: Policy');
  expect(JSON.stringify(present(sim)?.all('ConfigMap'))).toContain(folder);
  expect(keys).toHaveLength(2);
  for (const key of keys)
    expect(textOf(sim, 'cp-2', '/etc/kubernetes/pki/encryption-with-retired-keys.yaml')).toContain(key);
  expect(
    machine(sim, 'worker-0')
      .children('/etc/kubernetes/patches')
      .map((path) => textOf(sim, 'worker-0', path)),
  ).toEqual(['maxPods: 50\n', 'podPidsLimit: 4096\n']);
  expect(textOf(sim, 'worker-0', '/etc/containerd/proxy.env')).toContain('keelson:horse@');
  expect(textOf(sim, 'worker-0', paths.proxyDropIn)).toContain('EnvironmentFile=-/etc/containerd/proxy.env');
  expect(textOf(sim, 'cp-0', paths.haproxyConfig)).toContain('backend');
  expect(textOf(sim, 'cp-0', paths.aptSource)).toContain('packages.example');

  const before = filesOf(sim);
  expect(await applied(sim, shape, subject)).toMatch(/^safety\.foreign-/);
  expect(describeApplied(await sim.clock.drive(reset(sim.process(), subject)))).toBe('nothing-to-do');
  expect((await releaseOnce(sim, subject)).end).toBe('nothing-to-do');
  expect(filesOf(sim)).toEqual(before);
});

it('an external etcd gets the key of its CA, and the configurations of kubeadm and the kubelet', async () => {
  const { sim, subject } = await fullCluster('external-3+2+1', 'packages');
  const members = () => sim.etcd.serving().map((host) => sim.etcd.process(host)?.pid);
  const before = members();
  const { end, report } = await shown(sim, subject);
  expect([end, ...traces(sim), report?.handover?.differences]).toEqual(['done', []]);
  expect(members()).toEqual(before);
  expect([0, 1, 2].map((n) => machine(sim, `etcd-${n}`).files.get('/etc/kubernetes/pki/etcd/ca.key')?.mode)).toEqual([
    '600',
    undefined,
    undefined,
  ]);
  expect(textOf(sim, 'etcd-1', '/etc/kubernetes/kubeadmcfg.yaml')).toContain('value: existing');
  expect(textOf(sim, 'etcd-1', paths.kubeletDropIn)).toContain('--config=/etc/kubernetes/etcd-kubelet.yaml');
  expect(textOf(sim, 'etcd-1', '/etc/kubernetes/etcd-kubelet.yaml')).toContain('staticPodPath');
});

it.each([
  ['3', 'bundle'],
  ['stacked-1+1', 'bundle'],
  ['stacked-3@kube-vip', 'packages'],
  ['stacked-1+1@hosts', 'packages'],
  ['stacked-3@pods', 'packages'],
] as const)('the cluster %s from %s is released', async (text, source) => {
  expect(traces(await releasedCluster(shapeOf(text, source)))).toEqual([]);
});

it('a cluster without files in /etc/keelson restarts nothing, and the report names each flag that kubeadm would lose', async () => {
  const sim = await runningCluster(small, 1);
  const extraArgs = {
    scheduler: [{ name: 'v', value: '4' }],
  };
  const hosts = subjectOf(small).config.spec.hosts.map((host) =>
    host.name === 'cp-0' ? { ...host, extraArgs } : host,
  );
  const subject = having(small, { hosts });
  expect(await applied(sim, small, subject)).toBe('done');
  const manifests = () =>
    machine(sim, 'cp-0')
      .children(paths.manifestDirectory)
      .map((path) => machine(sim, 'cp-0').files.get(path));
  const before = manifests();
  const { end, restarts, report, warnings } = await shown(sim, subject);
  expect([end, restarts, manifests()]).toEqual(['done', [], before]);
  const lost = 'in kube-scheduler on cp-0, the next kubeadm upgrade would drop --v=4';
  expect(warnings).toContain(lost);
  expect(report?.handover).toMatchObject({
    differences: [{ code: 'release.differs', message: lost }],
    upgrade: { first: 'kubeadm upgrade apply VERSION' },
  });
});

describe('a release is refused, and changes nothing,', () => {
  const audited = having(small, AUDIT);
  const edit = (sim: SimCluster, path: string, from: string | RegExp, to: string) =>
    machine(sim, 'cp-0').putFile(path, (textOf(sim, 'cp-0', path) ?? '').replace(from, to), '600', 0);
  const cases: Record<string, [(sim: SimCluster) => Promise<Subject>, RegExp]> = {
    'with a worker that is down': [
      async (sim) => {
        sim.powerOff(hostId('worker-0'));
        return subjectOf(small);
      },
      /^host\.unreachable/,
    ],
    'with a change that is not applied': [async () => audited, /cluster\.yaml has changed/],
    'during an upgrade': [async () => subjectOf({ ...small, version: 'v1.36.4' }), /an upgrade is unfinished/],
    'during a rotation': [
      async (sim) => {
        await applied(sim, small, subjectOf(small), { intent: { kind: 'rotate' } });
        return subjectOf(small);
      },
      /a rotation is in progress/,
    ],
    'between two passes of the encryption': [
      async (sim) => {
        const to: Shape = { ...small, encryption: ['secrets'] };
        const { appliedAt } = sim.vault.inventory ?? {};
        await applyUntil(sim, to, () => sim.vault.inventory?.appliedAt !== appliedAt);
        return subjectOf(to);
      },
      /encryption is unfinished/,
    ],
    'if a restart would drop an edit by hand': [
      async (sim) => {
        await applied(sim, small, audited);
        edit(sim, paths.apiServerManifest, '--audit-log-maxsize=100', '--audit-log-maxsize=7');
        await sim.clock.advance(60_000);
        return audited;
      },
      /kube-apiserver on cp-0 must restart, and its manifest differs/,
    ],
    'if a manifest uses a directory of keelson': [
      async (sim) => {
        edit(sim, '/etc/kubernetes/manifests/kube-scheduler.yaml', /--.*/, '--config=/etc/keelson/own.conf');
        return subjectOf(small);
      },
      /uses \/etc\/keelson\/own\.conf/,
    ],
    'if kubeadm would find other patches': [
      async (sim) => {
        const subject = subjectOf({ ...small, patched: true });
        await applied(sim, small, subject);
        machine(sim, 'worker-0').putFile('/etc/kubernetes/patches/etcd.yaml', '{}\n', '600', 0);
        return subject;
      },
      /would apply \/etc\/kubernetes\/patches\/etcd\.yaml on worker-0/,
    ],
  };
  it.each(Object.entries(cases))('%s', async (_name, [prepare, message]) => {
    const sim = await runningCluster(small, 1);
    const subject = await prepare(sim);
    const before = filesOf(sim);
    expect((await releaseOnce(sim, subject)).end).toMatch(message);
    expect([filesOf(sim), sim.vault.identity?.releasedAt]).toEqual([before, undefined]);
  });
});

function killedAt(sim: SimCluster, subject: Subject, isMoment: (call: number) => boolean) {
  const onCall = (call: number): void => {
    if (isMoment(call)) sim.killOperators();
  };
  return releaseOnce(sim, subject, {}, sim.process({ onCall }));
}

it('apply undoes a release until the vault records it, and is refused from then on, as a reset is', async () => {
  const sim = await runningCluster(small, 1);
  const subject = having(small, AUDIT);
  await applied(sim, small, subject);
  const hasMoved = () =>
    textOf(sim, 'cp-0', paths.apiServerManifest)?.includes('/files/apiServer') === true && !isInKeelson();
  const isInKeelson = () => textOf(sim, 'cp-0', paths.apiServerManifest)?.includes(paths.componentFiles) === true;
  expect((await killedAt(sim, subject, hasMoved)).end).toBe('died');
  expect([await applied(sim, small, subject), isInKeelson()]).toEqual(['done', true]);

  expect((await killedAt(sim, subject, () => !machine(sim, 'worker-0').files.has(paths.record))).end).toBe('died');
  expect(describeApplied(await sim.clock.drive(apply(sim.process(), small, { subject })))).toMatch(/^release\.begun/);
  expect(describeApplied(await sim.clock.drive(reset(sim.process(), subject)))).toMatch(/^release\.begun/);
  sim.powerOff(hostId('worker-0'));
  const without = having(shapeOf('stacked-1+0', 'preinstalled'), AUDIT);
  expect((await releaseOnce(sim, without)).end).toBe('done');
});

it.each(['3', 'stacked-1+1'])('a copy of the vault from before the release of %s changes no machine', async (text) => {
  const shape = shapeOf(text, 'bundle');
  const sim = await runningCluster(shape, 1);
  const copy = { ...sim.vault, clusterKeys: new Map(sim.vault.clusterKeys) };
  await releaseOnce(sim, subjectOf(shape));
  Object.assign(sim.vault, copy);
  const before = filesOf(sim);
  expect(await applied(sim, shape, subjectOf(shape))).toMatch(/^safety\.vault-old: .*was released/);
  await sim.clock.drive(reset(sim.process(), subjectOf(shape)));
  expect(filesOf(sim)).toEqual(before);
});

it('a release that was killed while it moved the vault’s files moves the rest', async () => {
  const sim = await runningCluster(small, 1);
  const hasEnded = () => [...sim.machines.values()].every(({ files }) => !files.has(paths.record));
  expect((await killedAt(sim, subjectOf(small), hasEnded)).end).toBe('died');
  Object.assign(sim.vault, { inventory: null, ca: null, clusterKeys: new Map() });
  expect([(await releaseOnce(sim, subjectOf(small))).end, sim.vault.identity]).toEqual(['done', null]);
});

it.each(['stacked-1+1', 'external-1+1+0'])(
  'the release of %s can be killed at any write, and run again',
  async (text) => {
    const { sim: original, shape, subject } = await fullCluster(text, 'preinstalled');
    original.stopClients();
    await original.clock.advance(1_000);
    const copy = async () => {
      const sim = newCluster(shape, 1, original);
      await sim.clock.advance(20_000);
      return sim;
    };
    // A run without a kill shows after which calls a machine, the journal or the vault has changed.
    const whole = await copy();
    const moments: number[] = [];
    let seen = '';
    await killedAt(whole, subject, (call) => {
      const now = `${whole.fingerprint()} ${[...whole.journals.values()].flat().length} ${whole.vault.identity?.releasedAt}`;
      if (now !== seen) moments.push(call);
      seen = now;
      return false;
    });
    expect(moments.length).toBeGreaterThan(20);
    for (const at of moments) {
      const sim = await copy();
      await killedAt(sim, subject, (call) => call === at);
      const { end } = await releaseOnce(sim, subject);
      expect([end.replace('nothing-to-do', 'done'), ...traces(sim)], `killed at call ${at}`).toEqual(['done']);
      expect(filesOf(sim), `killed at call ${at}`).toEqual(filesOf(whole));
    }
  },
  600_000,
);

it('a release removes the partial files of abandoned transfers, and keeps the binaries', async () => {
  const shape = shapeOf('stacked-1+1', 'bundle');
  const sim = await runningCluster(shape, 1);
  const worker = machine(sim, 'worker-0');
  for (const folder of ['/usr/local/bin', '/opt/cni/bin', paths.imageDirectory])
    worker.putFile(`${folder}/.keelson-part-20260101t000000z-aaaaaa-1234`, 'half', '755', 0);
  expect((await releaseOnce(sim, subjectOf(shape))).end).toBe('done');
  expect([...worker.files.keys()].filter((path) => path.includes('.keelson-part-'))).toEqual([]);
  expect(worker.program('kubelet')).not.toBeNull();
});
