import { expect, it } from 'vitest';
import { configDigest } from '../../../src/config/digest.ts';
import { AUDIT_VOLUME } from '../../../src/config/fields/component-files.ts';
import { componentFile } from '../../../src/desired/component-files.ts';
import { paths } from '../../../src/desired/paths.ts';
import { hostId } from '../../../src/model/ids.ts';
import type { Subject } from '../../../src/operations/run/run.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { apply, describeApplied, planOf } from '../sim/apply.ts';
import { become } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { newCluster, type Shape, shapeOf, subjectOf } from '../sim/world.ts';

const TOKEN = 'token-of-the-webhook';
const FILES = {
  'admission.yaml': 'kind: AdmissionConfiguration\nkubeConfigFile: /etc/kubernetes/files/webhook.conf\n',
  'webhook.conf': `kind: Config\ntoken: ${TOKEN}\n`,
  'scheduler.yaml': 'kind: KubeSchedulerConfiguration\n',
};
const CHANGED = { ...FILES, 'webhook.conf': `kind: Config\ntoken: ${TOKEN}-2\n` };

function withFiles(shape: Shape, texts: Readonly<Record<string, string>>): Subject {
  const { config: plain, ...subject } = subjectOf(shape);
  const { controlPlane } = plain.spec;
  if (controlPlane === undefined) throw new Error('there is no control plane');
  const names = Object.keys(texts);
  const reading = (name: string, file: string) => [{ name, value: `/etc/kubernetes/files/${file}` }];
  const spec = {
    ...plain.spec,
    audit: { space: 5 * 2 ** 30 },
    controlPlane: {
      ...controlPlane,
      files: Object.fromEntries(names.map((name) => [name, `./${name}`])),
      apiServer: { ...controlPlane.apiServer, extraArgs: reading('admission-control-config-file', 'admission.yaml') },
      scheduler: { ...controlPlane.scheduler, extraArgs: reading('config', 'scheduler.yaml') },
    },
  };
  const forComponents = Object.entries(texts).map(([name, text]) => componentFile(name, text, names));
  const [config, files] = [
    { ...plain, spec },
    { ...subject.files, forComponents },
  ];
  return { ...subject, config, files, configDigest: configDigest(config, files) };
}

async function applied(sim: SimCluster, shape: Shape, subject: Subject): Promise<string> {
  const result = await sim.clock.drive(apply(sim.process(), shape, { subject }), 6 * 3_600_000);
  await sim.clock.advance(20_000);
  return describeApplied(result);
}

/** Returns the components' files on all machines, as `HOST COMPONENT/NAME MODE`. */
function held(sim: SimCluster): readonly string[] {
  return [...sim.machines]
    .flatMap(([host, { files }]) =>
      [...files].flatMap(([path, { mode }]) => {
        const [, of, name] = /^\/etc\/keelson\/files\/(\w+)-\w+\/(.+)$/.exec(path) ?? [];
        return of === undefined ? [] : [`${host} ${of}/${name} ${mode}`];
      }),
    )
    .toSorted();
}

const ALL = ['cp-0', 'cp-1', 'cp-2'].flatMap((host) =>
  [
    'apiServer/admission.yaml',
    'apiServer/keelson-audit-policy.yaml',
    'apiServer/webhook.conf',
    'scheduler/scheduler.yaml',
  ].map((file) => `${host} ${file} 600`),
);
const manifests = (sim: SimCluster) =>
  [...sim.machines.values()].map(({ files }) => files.get(paths.apiServerManifest)?.content);

it('files come with the first apply, restart only what reads them, and go again', async () => {
  const shape = shapeOf('stacked-3+1', 'preinstalled');
  const sim = newCluster(shape, 1);
  const subject = withFiles(shape, FILES);
  expect(await applied(sim, shape, subject)).toBe('done');
  expect(held(sim)).toEqual(ALL);
  expect(manifests(sim)[0]).toMatch(/audit-log-maxsize=100\n.*audit-log-maxbackup=50\n/);
  expect(await applied(sim, shape, subject)).toBe('nothing-to-do');

  const before = manifests(sim);
  const wrong = withFiles(shape, { ...FILES, 'admission.yaml': 'nonsense\n' });
  expect(await applied(sim, shape, wrong)).toMatch(/^kube\.component-down: .*files\/admission\.yaml/);
  expect([held(sim), manifests(sim)]).toEqual([ALL, before]);
  expect(await applied(sim, shape, subject)).toBe('nothing-to-do');

  const changed = withFiles(shape, CHANGED);
  const shown = await planOf(sim, shape, undefined, changed);
  if (!('plan' in shown)) throw new Error(JSON.stringify(shown));
  expect(JSON.stringify(shown.plan)).not.toContain(TOKEN);
  expect(shown.plan.steps.filter(({ risk }) => risk !== 'safe').map(({ title }) => title)).toEqual(
    ['cp-0', 'cp-1', 'cp-2'].map((host) => `run kube-apiserver on ${host} as configured`),
  );
  expect(await applied(sim, shape, changed)).toBe('done');
  expect(held(sim)).toEqual(ALL);
  expect(await applied(sim, shape, changed)).toBe('nothing-to-do');

  expect(await applied(sim, shape, subjectOf(shape))).toBe('done');
  expect(held(sim)).toEqual([]);
  expect(await applied(sim, shape, subjectOf(shape))).toBe('nothing-to-do');
  expect(sim.check()).toEqual([]);
});

it('control planes that join later get the files', async () => {
  const three = shapeOf('stacked-3+1', 'preinstalled');
  const sim = newCluster(three, 1);
  const whole = withFiles(three, FILES);
  const hosts = whole.config.spec.hosts.filter(({ name }) => !['cp-1', 'cp-2'].includes(name));
  const alone = { ...whole, config: { ...whole.config, spec: { ...whole.config.spec, hosts } } };
  expect(await applied(sim, three, alone)).toBe('done');
  expect(await applied(sim, three, withFiles(three, CHANGED))).toBe('done');
  expect(held(sim)).toEqual(ALL);
  expect(await applied(sim, three, withFiles(three, CHANGED))).toBe('nothing-to-do');
});

it('files that come together with another version are there when its programs are tried', async () => {
  const to = shapeOf('stacked-3+1', 'bundle');
  const sim = await runningCluster({ ...to, version: 'v1.35.4' }, 1);
  become(sim, to);
  const subject = withFiles(to, FILES);
  expect(await applied(sim, to, subject)).toBe('done');
  expect(held(sim)).toEqual(ALL);
  expect(await applied(sim, to, subject)).toBe('nothing-to-do');
});

it('sets aside the audit log that an earlier cluster has left, and never its own', async () => {
  const shape = shapeOf('stacked-1', 'preinstalled');
  const sim = newCluster(shape, 1);
  const machine = sim.machines.get(hostId('cp-0'));
  const folder = AUDIT_VOLUME.mountPath;
  const logs = () => machine?.children(folder).map((path) => path.slice(folder.length + 1));
  for (const name of ['audit.log', 'audit-2026-03-01T10-00-02.000.log', 'collector.pos'])
    machine?.putFile(`${folder}/${name}`, 'earlier\n', '600', 0);
  expect(await applied(sim, shape, withFiles(shape, FILES))).toBe('done');
  const aside = ['audit-2026-03-01T10-00-02.000.log.set-aside', 'audit.log.set-aside', 'collector.pos'];
  expect(logs()).toEqual(aside);
  machine?.putFile(`${folder}/audit.log`, 'own\n', '600', 0);
  expect(await applied(sim, shape, withFiles(shape, CHANGED))).toBe('done');
  expect(logs()).toEqual([...aside, 'audit.log'].toSorted());
});
