import { hash } from 'node:crypto';
import { once } from 'node:events';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, it } from 'vitest';
import { ensurePrograms } from '../../lab/bundle/index.ts';
import { kubernetesRecipe } from '../../lab/bundle/kubernetes-recipe.ts';
import { versionsOf } from '../../lab/bundle/versions.ts';
import { staticPodComponents } from '../../src/desired/components.ts';
import { minors, nearestMinor } from '../../src/model/kubernetes/minors.ts';
import { reveal } from '../../src/model/reveal.ts';
import { minorOf } from '../../src/model/version.ts';
import { type ControlPlane, useControlPlane } from './control-plane.ts';
import { budget, daemonSet, deployment, statefulSet } from './objects.ts';

// keelson offers the trial of a version only if it passes here. The real API server, controller manager and scheduler enter a trial, and leave it both ways.

const offered = minors.flatMap(({ release, hasTrial }, n) =>
  hasTrial ? [[minors[n - 1]?.release ?? '', release]] : [],
);
const recipe = {
  ...kubernetesRecipe,
  goPrograms: kubernetesRecipe.goPrograms.filter(({ name }) => name !== 'kubelet'),
};

/** Takes a minor version from conda-forge if that has it, and builds it otherwise. */
function programsOf(release: string): Promise<string> {
  const built = Object.values(versionsOf('conda')).find((version) => minorOf(version) === minorOf(release));
  return ensurePrograms(recipe, { release: built ?? release, software: built === undefined ? 'source' : 'conda' });
}

const chosen = offered.filter(([, to]) => to?.startsWith(process.env.TRIAL ?? ''));

describe.each(chosen)('a trial from %s to %s', async (from = '', to = '') => {
  const [older, newer] = [await programsOf(from), await programsOf(to)];
  const plane = await useControlPlane({ components: older });
  const emulation = `--emulated-version=1.${minorOf(from)}`;

  it('serves the older version’s API, can be rolled back with all writes, and can be finished', async () => {
    const before = await apiOf(plane);
    await putToWork(plane, 'before');
    const kept = await workloadsIn(plane, before);

    await run(plane, newer, emulation);
    expect(await get(plane, '/version')).toMatchObject({ gitVersion: expect.stringContaining(`v1.${minorOf(to)}.`) });
    const during = await apiOf(plane);
    expect([...during.keys()]).toEqual([...before.keys()]);
    // The storage version may change: 1.36 stores a VolumeAttributesClass as v1, which 1.35 only serves.
    const readable = [...before.values()].flatMap(({ stored, served }) => [stored, served]);
    expect([...during].filter(([, { stored }]) => !readable.includes(stored))).toEqual([]);
    await putToWork(plane, 'trial');
    const written = await workloadsIn(plane, before);
    expect(written).toEqual(expect.arrayContaining([...kept]));

    await run(plane, older);
    expect(await get(plane, '/version')).toMatchObject({ gitVersion: expect.stringContaining(`v1.${minorOf(from)}.`) });
    await putToWork(plane, 'rolled-back');
    const now = await workloadsIn(plane, before);
    const mayGo =
      nearestMinor(to).trialRollback === undefined ? [] : written.filter((one) => one.includes(' trial/db-0 '));
    expect([...now, ...mayGo]).toEqual(expect.arrayContaining([...written]));

    await run(plane, newer, emulation);
    await run(plane, newer);
    await putToWork(plane, 'finished');
    expect(await workloadsIn(plane, await apiOf(plane))).toEqual(expect.arrayContaining([...kept]));
  }, 900_000);
});

async function run(plane: ControlPlane, programs: string, ...flags: readonly string[]): Promise<void> {
  for (const name of staticPodComponents) {
    await plane.replace(join(programs, name), flags);
    await plane.until('the API server is ready', async () => {
      const answer = await plane.api.readyz(plane.call).catch(() => null);
      return answer?.is === 'ok' && answer.ready;
    });
  }
}

/** The controller manager creates the pods, and the scheduler places them. */
async function putToWork(plane: ControlPlane, name: string): Promise<void> {
  const pool = await plane.pool(name, 2);
  await pool.create(deployment('web', 2), budget('web', { minAvailable: 1 }), daemonSet('agent'), statefulSet('db', 1));
  await pool.ready('web', 2);
  await pool.ready('agent', 2);
  await pool.ready('db', 1);
  await pool.budgetsCounted();
}

async function get({ port, ca, admin }: ControlPlane, path: string) {
  const options = {
    host: '127.0.0.1',
    port,
    path,
    ca: ca.certificate,
    cert: admin.certificate,
    key: reveal(admin.key),
  };
  const [response] = await once(request({ ...options, agent: false }).end(), 'response');
  const body = await text(response);
  expect(response.statusCode, `${path}: ${body.slice(0, 300)}`).toBe(200);
  return JSON.parse(body);
}

/** The path of each resource that can be listed, with Kubernetes' hashes of two versions: that in which etcd stores it, and that of the path. */
type Api = ReadonlyMap<string, { stored: string; served: string }>;

async function apiOf(plane: ControlPlane): Promise<Api> {
  const { groups } = await get(plane, '/apis');
  const versions: { groupVersion: string }[] = groups.flatMap((group: { versions: unknown }) => group.versions);
  const found = new Map();
  for (const { groupVersion } of [{ groupVersion: '/v1' }, ...versions]) {
    const path = groupVersion === '/v1' ? '/api/v1' : `/apis/${groupVersion}`;
    for (const { name, kind, verbs, storageVersionHash: stored } of (await get(plane, path)).resources) {
      const served = hash('sha256', `${groupVersion}/${kind}`, 'buffer').toString('base64', 0, 8);
      if (verbs.includes('list') && name !== 'componentstatuses') found.set(`${path}/${name}`, { stored, served });
    }
  }
  return found;
}

/** Lists every resource, which fails if an object cannot be decoded. Returns the workloads' objects, which the test and the controllers have written. */
async function workloadsIn(plane: ControlPlane, api: Api): Promise<readonly string[]> {
  const found: string[] = [];
  for (const path of api.keys()) {
    const { items } = await get(plane, path);
    if (/^\/apis\/(?:apps|policy)\/|\/pods$/.test(path))
      for (const { metadata } of items) found.push(`${path} ${metadata.namespace}/${metadata.name} ${metadata.uid}`);
  }
  return found;
}
