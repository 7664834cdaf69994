import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Input } from '../../src/desired/operator-files.ts';
import { paths } from '../../src/desired/paths.ts';
import { asKeelsonError } from '../../src/model/errors.ts';
import { finding } from '../../src/model/finding.ts';
import { hostId } from '../../src/model/ids.ts';
import { apply } from '../../src/operations/apply.ts';
import { restoreIntent } from '../../src/operations/backup/restore.ts';
import { checkCluster } from '../../src/operations/check.ts';
import { openContext } from '../../src/operations/open/context.ts';
import { reboot } from '../../src/operations/reboot.ts';
import { restore } from '../../src/operations/restore/restore.ts';
import { rotate } from '../../src/operations/rotate.ts';
import { makePlan, type Subject } from '../../src/operations/run/run.ts';
import type { Target } from '../../src/operations/target.ts';
import type { Intent, IntentOf } from '../../src/plan/types.ts';
import { SimCluster } from '../../src/testing/sim/cluster.ts';
import { someCa } from '../../src/testing/views/certificates.ts';
import { age } from './sim/ageing.ts';
import { applied, asked } from './sim/having.ts';
import { backUp, backups, meanwhile } from './sim/restore.ts';
import { contextOf, targetIn } from './sim/target.ts';
import { storeOf } from './sim/tuned.ts';
import { configOf, issuer, shapeOf } from './sim/world.ts';

// Crosses each urgent task with each thing that can be missing. The cluster.yaml and its files are real.

const shapeWith = (controlPlanes: number, workers = 1) => shapeOf(`stacked-${controlPlanes}+${workers}`, 'packages');
const shape = shapeWith(1);
const own = await backups();
afterAll(() => own[Symbol.asyncDispose]());

const policy = (field: string) =>
  `apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{ level: None, ${field}: [probe] }, { level: Metadata }]\n`;
const FILES = {
  'extra.yaml': '{ apiVersion: v1, kind: Namespace, metadata: { name: shop, labels: { team: shop } } }',
  'net.yaml': '{ apiVersion: apps/v1, kind: DaemonSet, metadata: { name: agent, namespace: kube-system } }',
  'patches/kubeletconfiguration.yaml': 'podPidsLimit: 4096\n',
  'audit.yaml': policy('users'),
  'registry.pem': someCa.certificate,
  'drop-in.toml': '[debug]\nlevel = "warn"\n',
  'key.asc': 'a public key\n',
};
const SPEC = {
  software: { source: 'packages', repository: { url: 'https://packages.example/', signingKey: './key.asc' } },
  addons: ['./extra.yaml'],
  namespaces: [{ name: 'shop' }],
  network: { podSubnet: '10.244.0.0/16', cni: { kind: 'manifest', manifests: ['./net.yaml'] } },
  kubeadm: { patches: './patches' },
  audit: { space: '1Gi', policy: './audit.yaml' },
  registries: [{ name: 'registry.example.com', ca: './registry.pem' }],
  containerd: './drop-in.toml',
  access: { admins: ['oncall', 'leaver'] },
  backup: { schedule: '6h', to: [{ kind: 'folder', path: '/srv/backups' }] },
};

/** A difference from the cluster that was applied. */
interface Change {
  /** The cluster has one control plane and one worker by default. */
  controlPlanes?: number;
  workers?: number;
  spec?: object;
  files?: Record<string, string>;
  without?: string;
  subject?: (subject: Subject) => Subject;
  machines?: (sim: SimCluster) => unknown;
}

/** The simulation has no helm. */
const chart = (input: Input): Change => ({
  subject: (subject) => {
    const unusable = [...(subject.files.unusable ?? []), { input, finding: finding('kube.chart', 'error', input) }];
    return { ...subject, files: { ...subject.files, unusable } };
  },
});

/** `stops` lists the tasks that really need the thing. The type demands a row for each input. */
const missing: Record<Input | 'a worker' | 'a control plane', Change & { stops?: readonly string[] }> = {
  'addon-files': { without: 'extra.yaml' },
  'addon-charts': chart('addon-charts'),
  'network-files': { without: 'net.yaml' },
  'network-chart': chart('network-chart'),
  patches: { without: 'patches', stops: ['join', 'restore'] },
  'component-files': { without: 'audit.yaml', stops: ['restore'] },
  'registry-cas': { without: 'registry.pem', stops: ['join'] },
  containerd: { without: 'drop-in.toml', stops: ['join'] },
  'etcd-ca': { spec: { pki: { ca: { certificate: './ca.crt', key: './ca.key' } } } },
  repository: { without: 'key.asc', stops: ['join'] },
  bundle: { spec: { software: { ...SPEC.software, containerdFrom: './no-bundle' } }, stops: ['join'] },
  settings: { spec: { kubelet: { cpuManagerPolicy: 'static' } }, stops: ['join'] },
  'a worker': { machines: (sim) => sim.cutOff(hostId('worker-0'), 'operator') },
  // ADR 25 says why this task needs all control planes.
  'a control plane': { controlPlanes: 3, machines: (sim) => sim.powerOff(down), stops: ['reboot'] },
};

const yes = { confirm: async () => true, consent: async () => true };
const [cp, down] = [hostId('cp-0'), hostId('cp-2')];
/** The applied clusters and their backups, by the number of control planes. */
const bases = new Map<number, { sim: SimCluster; backup: IntentOf<'restore'> }>();
let saved: IntentOf<'restore'>;

interface Task extends Change {
  /** The kind of step that does the task. */
  step: string;
  intent?: () => Intent;
  run?: ((target: Target, request: typeof yes) => Promise<unknown>) | null;
}

const tasks: Record<string, Task> = {
  renewal: { step: 'kubeconfig-renewed', machines: (sim) => age(sim, 340) },
  join: { step: 'worker-join', workers: 2 },
  removal: { step: 'node-deleted', workers: 0, machines: (sim) => sim.destroy(hostId('worker-0')) },
  revocation: { step: 'rights-revoked', spec: { access: { admins: ['oncall'] } } },
  reboot: {
    step: 'machine-rebooted',
    intent: () => ({ kind: 'reboot', which: 'named', hosts: [cp] }),
    run: (target, request) => reboot(target, { ...request, hosts: [cp] }),
  },
  // Simulated machines do not run the backup job.
  backup: { step: 'backup-made', intent: () => ({ kind: 'back-up' }), run: null },
  restore: {
    step: 'etcd-restored',
    intent: () => saved,
    run: (target, request) => restore(target, { ...request, file: saved.backup.file, skipBackup: true }),
  },
};

/** Returns a copy of the cluster, and what a command reads from cluster.yaml, after these changes. */
async function siteWith(changes: readonly Change[], { isNew = false } = {}) {
  const { controlPlanes = 1, workers = 1 }: Change = Object.assign({}, ...changes);
  const base = isNew ? undefined : bases.get(controlPlanes);
  saved = base?.backup ?? saved;
  const folder = mkdtempSync(join(own.folder, 'site-'));
  for (const [path, text] of [FILES, ...changes.map(({ files = {} }) => files)].flatMap(Object.entries)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
  for (const { without } of changes) if (without !== undefined) rmSync(join(folder, without), { recursive: true });
  const plain = configOf(shapeWith(controlPlanes));
  const { hosts } = configOf(shapeWith(controlPlanes, workers)).spec;
  const spec = Object.assign({ ...plain.spec, hosts }, SPEC, ...changes.map((change) => change.spec));
  const text = JSON.stringify({ ...plain, spec });
  const lenient = changes.includes(missing.settings) || changes.some(({ files }) => files !== undefined);
  await using context = await openContext({
    file: join(folder, 'cluster.yaml'),
    text,
    identity: own.identityFile,
    lenient,
    cached: true,
  });
  const { config, software } = context.subject;
  const sim = new SimCluster({ config: plain, software, seed: 1, issuer, ...(base && { from: base.sim }) });
  sim.startClients();
  await sim.clock.advance(15_000);
  for (const change of changes) await change.machines?.(sim);
  sim.stopClients();
  sim.reconfigure(config);
  // The simulation notices a lost node only when it is asked, and when etcd has a leader again.
  await sim.clock.advance(15_000);
  sim.kube.settle();
  await sim.clock.advance(120_000);
  return {
    sim,
    subject: changes.reduce((subject, change) => change.subject?.(subject) ?? subject, context.subject),
  };
}
type Site = Awaited<ReturnType<typeof siteWith>>;

async function planned({ sim, subject }: Site, intent: Intent = { kind: 'apply' }) {
  const { result } = await asked(sim, subject, ({ ports }, signal) => makePlan(subject, ports, intent, signal));
  const findings = [...(result.ok ? [] : result.refusals), ...result.warnings];
  return { kinds: result.ok ? result.plan.steps.map(({ kind }) => kind) : [], findings, ok: result.ok };
}

/** Runs a command. Returns the kinds of step that were confirmed, and the error at its end. */
async function ran({ sim, subject }: Site, run: NonNullable<Task['run']>) {
  const process = sim.process();
  const reopen = async () => contextOf(process, subject);
  const target = targetIn(
    process,
    subject,
    { restoreIntent: async () => saved },
    { reopen, identityFile: own.identityFile },
  );
  const kinds: string[] = [];
  const confirm = async (plan?: { steps: readonly { kind: string }[] }) =>
    kinds.push(...(plan?.steps ?? []).map(({ kind }) => kind)) >= 0;
  const error = await meanwhile(
    sim,
    run(target, { ...yes, confirm }).then(() => null, asKeelsonError),
  );
  process.exit();
  return { kinds, error };
}

async function save(sim: SimCluster, of = shape): Promise<void> {
  sim.startClients();
  saved = await restoreIntent({ file: await backUp(sim, of, own), destroyed: [] }, own.identityFile);
  sim.stopClients();
}

beforeAll(async () => {
  for (const controlPlanes of [1, 3]) {
    const { sim, subject } = await siteWith([{ controlPlanes }], { isNew: true });
    expect(await applied(sim, shapeWith(controlPlanes), subject)).toBe('done');
    await save(sim, shapeWith(controlPlanes));
    await sim.clock.advance(1_000);
    bases.set(controlPlanes, { sim, backup: saved });
  }
});

describe.each(Object.entries(tasks))('%s', (name, task) => {
  it.each(Object.entries(missing))('without %s', async (_what, thing) => {
    const { kinds, findings } = await planned(await siteWith([thing, task]), task.intent?.());
    const isStopped = thing.stops?.includes(name) === true;
    expect(kinds.includes(task.step), JSON.stringify(findings)).toBe(!isStopped);
    if (!isStopped) return;
    if (thing.machines) expect(findings).toContainEqual(expect.objectContaining({ host: down }));
    else expect(findings.flatMap(({ waiting = [] }) => waiting)).not.toEqual([]);
  });

  const { run = apply } = task;
  if (run === null) return;
  it('runs without all inputs that it does not need, and fails only for the steps that wait', async () => {
    const unrelated = Object.values(missing).filter(({ stops, machines }) => !stops?.includes(name) && !machines);
    const site = await siteWith([...unrelated, task]);
    if (name === 'restore') await save(site.sim);
    site.sim.ending = name === 'restore' || name === 'reboot';
    const kept = () =>
      [paths.backupFiles, paths.apiServerManifest, paths.aptKey].map(
        (path) => site.sim.machines.get(cp)?.files.get(path)?.content,
      );
    const before = kept();
    const { error } = await ran(site, run);
    if (name === 'reboot') expect(error).toBeNull();
    else
      expect(
        error?.details.findings?.flatMap(({ waiting }) => waiting),
        error?.message,
      ).toContain('install the add-ons');
    if (name !== 'reboot') expect((await planned(site)).kinds).toEqual([]);
    expect([kept(), site.sim.check()]).toEqual([before, []]);
  });
});

it.each(Object.entries(missing).filter(([, { spec }]) => !spec))(
  'nothing counts as removed without %s',
  async (_what, thing) => {
    // A plan without any work is refused while a control plane is down.
    const ok = thing !== missing['a control plane'];
    expect(await planned(await siteWith([thing]))).toMatchObject({ ok, kinds: [] });
  },
);

it('a built-in add-on stays while the file that replaces it is missing', async () => {
  const site = await siteWith([{ spec: { addons: ['./extra.yaml', 'node-problem-detector'] } }]);
  expect(await applied(site.sim, shape, site.subject)).toBe('done');
  const { subject } = await siteWith([{ spec: { addons: ['./extra.yaml', './copy.yaml'] } }]);
  const { ok, kinds } = await planned({ sim: site.sim, subject });
  expect([ok, kinds.filter((kind) => kind.startsWith('addons-'))]).toEqual([true, []]);
  const { subject: without } = await siteWith([]);
  expect((await planned({ sim: site.sim, subject: without })).kinds).toContain('addons-applied');
});

it('a join that has waited is finished by the next apply', async () => {
  const site = await siteWith([missing.repository, { workers: 2 }]);
  expect((await ran(site, apply)).error).toMatchObject({
    code: 'software.repository',
    action: expect.stringContaining('“install the Kubernetes packages on worker-1”'),
  });
  const { subject } = await siteWith([{ workers: 2 }]);
  expect([await applied(site.sim, shape, subject), await applied(site.sim, shape, subject)]).toEqual([
    'done',
    'nothing-to-do',
  ]);
});

it('a missing add-on holds only the files that are listed after it', async () => {
  const space = (name: string) => `{ apiVersion: v1, kind: Namespace, metadata: { name: ${name} } }`;
  const site = await siteWith([
    {
      spec: { addons: ['./early.yaml', './extra.yaml', './late.yaml', 'node-problem-detector'] },
      files: { 'early.yaml': space('early'), 'late.yaml': space('late') },
    },
    missing['addon-files'],
  ]);
  expect((await ran(site, apply)).error?.message).toMatch(/extra\.yaml does not exist/);
  const has = (kind: string, name: string, namespace?: string) =>
    storeOf(site.sim).get({ apiVersion: 'v1', kind, name, ...(namespace && { namespace }) }).is === 'ok';
  expect(['early', 'shop', 'late'].filter((name) => has('Namespace', name))).toEqual(['early', 'shop']);
  expect(has('ServiceAccount', 'node-problem-detector', 'kube-system')).toBe(true);
  expect(await planned(site)).toMatchObject({ ok: true, kinds: [] });
});

it('a worker joins although the API server refuses the new pod network', async () => {
  const files = { 'net.yaml': '{ apiVersion: example.com/v1, kind: Unknown, metadata: { name: agent } }' };
  const site = await siteWith([{ files, workers: 2 }]);
  expect((await ran(site, apply)).error?.message).toMatch(/net\.yaml/);
  const { kinds } = await planned(site);
  expect([kinds.includes('worker-join'), kinds.includes('pod-network')]).toEqual([false, true]);
});

it('a lost cluster is rebuilt without the files of add-ons and pod network, as from an older backup', async () => {
  const site = await siteWith([missing['addon-files'], missing['network-files']]);
  await save(site.sim);
  site.sim.ending = true;
  const hosts = [...site.sim.machines.keys()];
  for (const host of hosts) site.sim.powerOff(host);
  await site.sim.clock.advance(60_000);
  site.sim.kube.server(cp);
  for (const host of hosts) site.sim.replace(host);
  const { error } = await ran(site, tasks.restore?.run ?? apply);
  expect(error).toMatchObject({ code: 'config.unreadable', action: expect.stringContaining('Then run keelson apply') });
  expect(await planned(site)).toMatchObject({ ok: true, kinds: [] });
});

it('a new cluster without the signing key has one error, and no plan', async () => {
  const site = await siteWith([missing.repository], { isNew: true });
  const { findings } = await asked(site.sim, site.subject, ({ subject, ports }, signal) =>
    checkCluster(subject, ports, signal),
  );
  expect(findings.filter(({ severity }) => severity === 'error')).toMatchObject([{ code: 'software.repository' }]);
  expect((await planned(site)).ok).toBe(false);
});

it.each([
  ['rules[0].user: is not a field', { files: { 'audit.yaml': policy('user') } }],
  ['no CPU is reserved', missing.settings],
])('rotate does not install the mistake “%s”', async (mistake, change) => {
  const { kinds, error } = await ran(await siteWith([change]), rotate);
  expect([kinds, error?.message]).toEqual([[], expect.stringContaining(mistake)]);
});

it('rotate ends without an add-on’s file, and then says what waits', async () => {
  const { kinds, error } = await ran(await siteWith([missing['addon-files']]), (target, request) =>
    rotate(target, { ...request, names: ['front-proxy-ca'] }),
  );
  expect(error?.message).toMatch(/extra\.yaml does not exist/);
  expect(kinds).toContain('keys-ended');
});
