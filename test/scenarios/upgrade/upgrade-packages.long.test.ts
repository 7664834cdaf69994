import { expect, it } from 'vitest';
import { paths } from '../../../src/desired/paths.ts';
import { hostId } from '../../../src/model/ids.ts';
import { makePlan } from '../../../src/operations/run/run.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { checkMade } from '../../../src/testing/sim/invariants.ts';
import { planOf } from '../sim/apply.ts';
import { applyOnce, applyUntil, become } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { settingsNotApplied } from '../sim/settings.ts';
import { otherVersions } from '../sim/versions.ts';
import { type Shape, shapeOf, subjectOf } from '../sim/world.ts';

const [FROM, TO] = ['v1.35.4', 'v1.36.3'];
const never = new AbortController().signal;
const at = (text: string, version: string): Shape => ({ ...shapeOf(text, 'packages'), version });

/** Returns everything that is wrong once an upgrade has ended. */
function wrongIn(sim: SimCluster): readonly string[] {
  const packages = [...sim.machines.values()].flatMap(({ id, packaged, held }) =>
    ['kubelet', 'kubeadm'].flatMap((name) => [
      ...(packaged.get(name) === TO.slice(1) ? [] : [`the package ${name} on ${id} is ${packaged.get(name)}`]),
      ...(held.has(name) ? [] : [`${name} on ${id} is not held`]),
    ]),
  );
  return [...sim.check(), ...otherVersions(sim), ...settingsNotApplied(sim), ...checkMade(sim), ...packages];
}

async function stepsOf(sim: SimCluster, shape: Shape): Promise<readonly string[]> {
  const shown = await planOf(sim, shape);
  return 'plan' in shown
    ? shown.plan.steps.map(({ kind, on }) => `${kind} on ${on}`)
    : shown.refusals.map(({ code, message }) => `${code}: ${message}`);
}

it.each(['stacked-3+1', 'external-3+2+1'])('packages bring %s to another version', async (text) => {
  const sim = await runningCluster(at(text, FROM), 1);
  expect(await applyOnce(sim, at(text, TO))).toBe('done');
  expect(wrongIn(sim)).toEqual([]);
  expect(await stepsOf(sim, at(text, TO))).toEqual([]);
});

it('the plan of an upgrade installs a haproxy that a control plane lacks', async () => {
  const nodes = { topology: 'stacked', controlPlanes: 1, workers: 0, balancer: 'services' } as const;
  const [from, to] = [FROM, TO].map((version): Shape => ({ ...at('stacked-1+0', version), nodes })) as [Shape, Shape];
  const sim = await runningCluster(from, 1);
  const machine = sim.machines.get(hostId('cp-0'));
  for (const path of machine?.files.keys() ?? [])
    if (path.endsWith('bin/haproxy') || path === paths.haproxyConfig) machine?.files.delete(path);
  const shown = await planOf(sim, to);
  expect('plan' in shown && shown.plan.steps.flatMap(({ changes }) => changes)).toContainEqual({
    summary: 'install haproxy',
  });
  expect(await applyOnce(sim, to)).toBe('done');
  expect(wrongIn(sim)).toEqual([]);
});

it('an installation that was cut off is done again by the next apply', async () => {
  const to = at('stacked-1+1', TO);
  const sim = await runningCluster(at('stacked-1+1', FROM), 1);
  const machine = sim.machines.get(hostId('worker-0'));
  const isNew = () => machine?.program('kubelet')?.version === TO.slice(1);
  expect(await applyUntil(sim, to, isNew)).toBe(true);
  expect(machine?.packaged.get('kubelet')).toBe(FROM.slice(1));
  machine?.packaged.set('kubelet', '');
  expect(await applyOnce(sim, to)).toBe('done');
  expect(wrongIn(sim)).toEqual([]);
});

it('a version that no repository has is told before anything ends', async () => {
  const sim = await runningCluster(at('stacked-1+1', FROM), 1);
  const versions = () => [...sim.machines.values()].map(({ id }) => sim.kube.versionOn(id));
  const before = versions();
  for (const machine of sim.machines.values()) machine.repositoryVersions = [FROM.slice(1)];
  expect(await applyOnce(sim, at('stacked-1+1', TO))).toMatch(
    /^software\.no-package: no package repository of \S+ has kubelet 1\.36\.3-\*, kubeadm 1\.36\.3-\*$/,
  );
  expect(versions()).toEqual(before);
});

it('a repository that this computer reads is asked before a plan is made', async () => {
  const sim = await runningCluster(at('stacked-1+1', FROM), 1);
  const to = at('stacked-1+1', TO);
  const { config, software } = subjectOf(to);
  const offered = software.source === 'packages' ? { ...software, offered: ['v1.35.4', 'v1.35.5'] } : software;
  sim.reconfigure(config, offered);
  const planned = makePlan({ ...subjectOf(to), software: offered }, sim.process().ports, { kind: 'apply' }, never);
  const { result } = await sim.clock.drive(planned);
  expect(result).toMatchObject({
    ok: false,
    refusals: [
      {
        code: 'software.no-package',
        message:
          'the package repository https://packages.example/ has no Kubernetes v1.36.3; it offers v1.35.5 and 1 older',
      },
    ],
  });
});

it('control planes pass through each minor version, with the packages of its own repository', async () => {
  const WAY = ['v1.34.9', 'v1.35.6'];
  const to = { ...at('stacked-3+2', TO), through: WAY };
  const sim = await runningCluster({ ...at('stacked-3+2', 'v1.33.13'), etcdTag: '3.5.32-0' }, 1);
  const seen = new Set<string>();
  await applyUntil(sim, to, () => {
    for (const { id, files } of sim.machines.values()) {
      seen.add(`${id} runs v${sim.machines.get(id)?.program('kubelet')?.version}`);
      const url = /^URIs: (\S+)$/m.exec(files.get(paths.aptSource)?.content ?? '')?.[1];
      if (files.has(paths.aptSource)) seen.add(`${id} asks ${url}`);
    }
    return false;
  });
  const of = (host: string) => [...seen].filter((line) => line.startsWith(host)).toSorted();
  expect(of('cp-0')).toEqual([
    'cp-0 asks https://packages.example/',
    ...WAY.map((version) => `cp-0 asks https://packages.example/${version}/`),
    ...['v1.33.13', ...WAY, TO].map((version) => `cp-0 runs ${version}`),
  ]);
  expect(of('worker-0')).toEqual([
    'worker-0 asks https://packages.example/',
    ...['v1.33.13', TO].map((version) => `worker-0 runs ${version}`),
  ]);
  expect(wrongIn(sim)).toEqual([]);
  expect(await stepsOf(sim, to)).toEqual([]);
});

it('names the next version to write where the repositories do not tell theirs', async () => {
  const sim = await runningCluster(at('stacked-1+1', 'v1.34.2'), 1);
  become(sim, at('stacked-1+1', TO));
  expect(await planOf(sim, at('stacked-1+1', TO))).toMatchObject({
    refusals: [
      {
        code: 'change.kubernetes-version',
        action: 'Write a version of v1.35 into spec.kubernetesVersion, apply it, and go on from there.',
      },
    ],
  });
});
