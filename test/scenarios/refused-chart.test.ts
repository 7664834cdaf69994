import { gzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { maskOf } from '../../src/desired/chart-mask.ts';
import type { Chart } from '../../src/desired/charts.ts';
import { podNetworkName } from '../../src/desired/pod-network.ts';
import { Secret } from '../../src/model/secret.ts';
import { apply } from '../../src/operations/apply.ts';
import { makePlan, type Subject } from '../../src/operations/run/run.ts';
import { FLANNEL_DAEMON_SET } from '../../src/render/flannel.ts';
import type { SimCluster } from '../../src/testing/sim/cluster.ts';
import { runningCluster } from './sim/founded.ts';
import { byHand, having } from './sim/having.ts';
import { targetIn } from './sim/target.ts';
import { shapeOf, subjectOf } from './sim/world.ts';

const [before, after] = [shapeOf('stacked-1+0', 'preinstalled'), shapeOf('stacked-1+1', 'preinstalled')];
const entry = { chart: './web', name: 'web', namespace: 'default' };
const chart: Chart = {
  title: 'web 1.0.0',
  path: './web',
  sha256: '',
  digest: 'new',
  values: new Secret(''),
  mask: maskOf({}),
  settings: new Map(),
  manifests: [],
  crds: [],
  hooks: [],
};

/** Returns a process whose helm refuses the chart in its dry run, and a cluster.yaml with that chart. */
function refusing(sim: SimCluster, { files, ...rest }: Subject) {
  sim.reconfigure(rest.config);
  const process = sim.process();
  const message = 'ConfigMap "web" exists and cannot be imported';
  const kube = { ...process.ports.kube, previewChart: async () => ({ is: 'failed', message }) as const };
  const subject = { ...rest, files: { ...files, charts: { 'default/web': chart } } };
  return { process: { ...process, ports: { ...process.ports, kube } }, subject };
}

it('a refused chart stops neither a join nor the add-ons before it', async () => {
  const sim = await runningCluster(before, 1);
  const shop = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'shop' } };
  const { process, subject } = refusing(sim, having(after, { addons: ['./own.yaml', entry] }, [shop]));
  await expect(sim.clock.drive(apply(targetIn(process, subject), { confirm: async () => true }))).rejects.toMatchObject(
    {
      code: 'kube.foreign',
      details: { findings: [{ waiting: ['install the add-ons'] }] },
    },
  );
  const has = (kind: string, name: string) =>
    sim.kube.stores()[0]?.find({ apiVersion: 'v1', kind, name }) !== undefined;
  expect([has('Node', 'worker-0'), has('Namespace', 'shop')]).toEqual([true, true]);
});

it('a refused chart of the pod network stops no join, if its release runs', async () => {
  const sim = await runningCluster(before, 1);
  const { inventory } = sim.vault;
  if (inventory?.settings === undefined) throw new Error('no inventory');
  const network = { ...subjectOf(after).config.spec.network, cni: { kind: 'chart', ...entry } };
  const cni = podNetworkName(having(after, { network }).config);
  sim.vault.inventory = { ...inventory, settings: { ...inventory.settings, cni } };
  sim.kube.stores()[0]?.remove(FLANNEL_DAEMON_SET);
  const planned = async () => {
    const { process, subject } = refusing(sim, having(after, { network }));
    const signal = new AbortController().signal;
    return (await sim.clock.drive(makePlan(subject, process.ports, { kind: 'apply' }, signal))).result;
  };
  expect(await planned()).toMatchObject({ refusals: [{ code: 'kube.foreign' }] });
  const labels = { owner: 'helm', name: 'web', version: '1', status: 'deployed' };
  const release = btoa(gzipSync('{"chart":{"metadata":{"name":"web"}}}').toString('base64'));
  byHand(sim, {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 'web.v1', namespace: 'default', labels },
    data: { release },
  });
  expect(await planned()).toMatchObject({
    plan: { steps: expect.arrayContaining([expect.objectContaining({ kind: 'worker-join' })]) },
    warnings: [{ code: 'kube.foreign', waiting: ['install the pod network'] }],
  });
});
