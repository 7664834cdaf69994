import { expect, it } from 'vitest';
import { KUBELET_SERVING } from '../../../src/desired/kubelet-serving.ts';
import type { Ports } from '../../../src/engine/types.ts';
import { hostId } from '../../../src/model/ids.ts';
import { chainsTo, parseCertificate } from '../../../src/model/x509.ts';
import type { Subject } from '../../../src/operations/run/run.ts';
import { readProduction } from '../../../src/operations/status/production.ts';
import { readStatus } from '../../../src/operations/status/status.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { control } from '../../../src/testing/sim/systemd.ts';
import { age } from '../sim/ageing.ts';
import { describeApplied, planOf } from '../sim/apply.ts';
import { applyOnce, applyUntil } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { differencesFromNew, reset } from '../sim/reset.ts';
import { rotate } from '../sim/rotation.ts';
import { type Shape, shapeOf, subjectOf } from '../sim/world.ts';

const watched = (shape: Shape): Shape => ({ ...shape, changed: ['monitoring and add-ons', ...(shape.changed ?? [])] });
const small = shapeOf('stacked-1+1', 'preinstalled');

/** Returns the programs whose metrics each machine serves. */
function served({ machines }: SimCluster): Record<string, string> {
  const of = (units: ReadonlyMap<string, { state: string }>): string[] =>
    [...units].flatMap(([name, { state }]) =>
      state === 'active' ? (/^keelson-metrics-(.+)\.socket$/.exec(name)?.[1] ?? []) : [],
    );
  return Object.fromEntries([...machines].map(([id, { units }]) => [id, of(units).sort().join(' ')]));
}

const metricsFiles = ({ machines }: SimCluster): string[] =>
  [...machines.values()].flatMap(({ files }) => [...files.keys()].filter((path) => path.includes('metrics')));
const fileOn = (sim: SimCluster, path: string): string =>
  sim.machines.get(hostId('worker-0'))?.files.get(path)?.content ?? '';
const names = (sim: SimCluster, kind: string): string[] =>
  (sim.kube.stores()[0]?.all(kind) ?? []).map(({ metadata }) => metadata.name).sort();

it('each machine serves the metrics of what it runs, and nothing of it is left when the lines are gone', async () => {
  const shape = shapeOf('external-3+1+1@hosts:2', 'preinstalled');
  const sim = await runningCluster(shape, 1);
  const kinds = [
    'ServiceAccount',
    'ClusterRole',
    'ClusterRoleBinding',
    'Service',
    'DaemonSet',
    'Deployment',
    'APIService',
  ];
  const before = kinds.map((kind) => names(sim, kind));
  expect([await applyOnce(sim, watched(shape)), await applyOnce(sim, watched(shape))]).toEqual([
    'done',
    'nothing-to-do',
  ]);
  expect(served(sim)).toMatchObject({
    'etcd-0': 'etcd keelson',
    'cp-0': 'controller-manager keelson kube-proxy scheduler',
    'worker-0': 'kube-proxy',
    'lb-1': 'haproxy',
  });
  expect(names(sim, 'ClusterRoleBinding')).toContain('keelson:monitoring');
  expect(names(sim, 'DaemonSet')).toEqual(expect.arrayContaining(['node-local-dns', 'node-problem-detector']));
  expect([await applyOnce(sim, shape), await applyOnce(sim, shape)]).toEqual(['done', 'nothing-to-do']);
  expect([metricsFiles(sim), Object.values(served(sim)).join('')]).toEqual([[], '']);
  expect(kinds.map((kind) => names(sim, kind))).toEqual(before);
});

it('monitoring restarts nothing in a cluster without haproxy', async () => {
  const planned = await planOf(await runningCluster(small, 1), watched(small));
  if (!('plan' in planned)) throw new Error('the plan is refused');
  expect(new Set(planned.plan.steps.map(({ risk }) => risk))).toEqual(new Set(['safe']));
});

it.each([
  ['switching on', small, watched(small)],
  ['switching off', watched(small), small],
])('%s is finished by the next apply, wherever keelson dies', async (_what, from, to) => {
  const whole = await runningCluster(from, 1);
  await applyOnce(whole, to);
  const state = (sim: SimCluster) => [
    served(sim),
    metricsFiles(sim).sort(),
    names(sim, 'ServiceAccount'),
    names(sim, 'ClusterRole'),
  ];
  let cut = 0;
  for (let died = true; died; cut += 17) {
    const sim = await runningCluster(from, 1);
    died = await applyUntil(sim, to, (call) => call > cut);
    await sim.clock.advance(120_000);
    expect(await applyOnce(sim, to)).toMatch(/^(done|nothing-to-do)$/);
    expect(state(sim)).toEqual(state(whole));
  }
  expect(cut).toBeGreaterThan(68);
});

it('a reset leaves nothing of the monitoring of an etcd', async () => {
  const shape = watched(shapeOf('3', 'preinstalled'));
  const sim = await runningCluster(shape, 1);
  expect(served(sim)['etcd-2']).toBe('etcd keelson');
  expect(describeApplied(await sim.clock.drive(reset(sim.process(), subjectOf(shape))))).toBe('done');
  expect(differencesFromNew(sim, shape)).toEqual([]);
});

it('an add-on that GitOps has taken over is neither changed nor deleted', async () => {
  const sim = await runningCluster(watched(small), 1);
  const [store] = sim.kube.stores();
  const ref = { apiVersion: 'apps/v1', kind: 'Deployment', namespace: 'kube-system', name: 'metrics-server' };
  const found = store?.find(ref);
  if (found === undefined) throw new Error('there is no metrics-server');
  const labels = { ...found.metadata.labels, 'kustomize.toolkit.fluxcd.io/name': 'addons' };
  store?.put({ ...found, metadata: { ...found.metadata, annotations: {}, labels } }, 'kustomize-controller');
  expect([await applyOnce(sim, watched(small)), await applyOnce(sim, small)]).toEqual(['nothing-to-do', 'done']);
  expect(names(sim, 'APIService')).toEqual(['v1beta1.metrics.k8s.io']);
  expect(names(sim, 'DaemonSet')).not.toContain('node-local-dns');
  expect(await applyOnce(sim, small)).toBe('nothing-to-do');
});

it('a kubelet keeps its key when its serving certificate is renewed, and when the CA is replaced', async () => {
  const sim = await runningCluster(watched(small), 1);
  const [key, first] = [fileOn(sim, KUBELET_SERVING.keyPath), parseCertificate(fileOn(sim, KUBELET_SERVING.certPath))];
  expect(first).toMatchObject({ dns: ['worker-0'], ips: ['10.77.0.30'], ekus: ['serverAuth'] });
  expect(describeApplied(await rotate(sim, watched(small), { keys: ['kubernetes-ca'] }))).toBe('done');
  const ca = sim.vault.clusterKeys.get('kubernetes-ca')?.public ?? '';
  expect(chainsTo(fileOn(sim, KUBELET_SERVING.certPath), ca)).toBe(true);
  await age(sim, 320);
  expect(await applyOnce(sim, watched(small))).toBe('done');
  const last = parseCertificate(fileOn(sim, KUBELET_SERVING.certPath));
  expect(Date.parse(last.notAfter) - Date.parse(first.notAfter)).toBeGreaterThan(300 * 86_400_000);
  expect([last.publicKeySpkiSha256, fileOn(sim, KUBELET_SERVING.keyPath)]).toEqual([first.publicKeySpkiSha256, key]);
});

it('with autoRenew a kubelet’s serving certificate lasts as long as the CA', async () => {
  const sim = await runningCluster(watched(small), 1);
  const renewing = watched({ ...small, changed: ['renewal and maintenance by the machines'] });
  expect([await applyOnce(sim, renewing), await applyOnce(sim, renewing)]).toEqual(['done', 'nothing-to-do']);
  const ca = parseCertificate(sim.vault.clusterKeys.get('kubernetes-ca')?.public ?? '');
  expect(parseCertificate(fileOn(sim, KUBELET_SERVING.certPath)).notAfter).toBe(ca.notAfter);
});

it('production counts a line of cluster.yaml only after apply, and status names a socket that has stopped', async () => {
  const sim = await runningCluster(small, 1);
  const wanted: Shape = { ...watched(small), encryption: ['secrets'] };
  const read = async <T>(ask: (context: { subject: Subject; ports: Ports }, signal: AbortSignal) => Promise<T>) => {
    const { ports, exit } = sim.process();
    return sim.clock.drive(ask({ subject: subjectOf(wanted), ports }, new AbortController().signal).finally(exit));
  };
  const verdicts = async () =>
    (await read(readProduction)).demands.filter(({ id }) => /secrets|monitoring/.test(id)).map(({ is }) => is);
  expect(await verdicts()).toEqual(['missing', 'missing']);
  while ((await applyOnce(sim, wanted)) === 'done');
  expect(await verdicts()).toEqual(['met', 'met']);

  const machine = sim.machines.get(hostId('cp-0'));
  if (machine !== undefined) control(machine, 'stop', 'keelson-metrics-etcd.socket', 0);
  const { findings } = await read(readStatus);
  expect(findings.filter(({ code }) => code === 'status.metrics-closed')).toMatchObject([
    { severity: 'error', message: expect.stringContaining('cp-0 does not serve the metrics of etcd') },
  ]);
  expect([await applyOnce(sim, wanted), served(sim)['cp-0']]).toEqual(['done', expect.stringContaining('etcd')]);
});
