import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { configDigest } from '../../../src/config/digest.ts';
import { readKubeManifests } from '../../../src/config/fields/kube-manifests.ts';
import { ClusterConfig } from '../../../src/config/schema.ts';
import { desire } from '../../../src/desired/desire.ts';
import { noFiles } from '../../../src/desired/operator-files.ts';
import { KeelsonError } from '../../../src/model/errors.ts';
import { renderFiles } from '../../../src/operations/render/render.ts';
import type { Subject } from '../../../src/operations/run/run.ts';
import { makePlan } from '../../../src/operations/run/run.ts';
import type { KubeRef } from '../../../src/ports/kube-api.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { apply, describeApplied, planOf } from '../sim/apply.ts';
import { runningCluster } from '../sim/founded.ts';
import { policy, shapeOf, subjectOf } from '../sim/world.ts';

const shape = shapeOf('stacked-1+1', 'preinstalled');
const plain = subjectOf(shape);

/** Returns the cluster with more fields below `spec`. `own` is the text of ./own.yaml. */
function having(fields: object, own = ''): Subject {
  const config = ClusterConfig.parse({ ...plain.config, spec: { ...plain.config.spec, ...fields } });
  const files = { ...noFiles, addons: { './own.yaml': readKubeManifests(own, './own.yaml') } };
  return { ...plain, config, configDigest: configDigest(config, files), files };
}

async function applied(sim: SimCluster, subject: Subject, process = sim.process()): Promise<string> {
  sim.reconfigure(subject.config, subject.software);
  const end = describeApplied(await sim.clock.drive(apply(process, shape, { subject }), 3_600_000));
  await sim.clock.advance(20_000);
  return end;
}

const find = (sim: SimCluster, ref: KubeRef) => sim.kube.stores()[0]?.find(ref);
const inSystem = (kind: string, name: string) => ({ apiVersion: 'apps/v1', kind, namespace: 'kube-system', name });
const SETTINGS = { apiVersion: 'v1', kind: 'ConfigMap', namespace: 'default', name: 'settings' };
const settings = (namespace: string) =>
  `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: settings, namespace: ${namespace}}\ndata: {from: file}\n`;

function takeOver(sim: SimCluster, ref: KubeRef): void {
  const found = find(sim, ref);
  if (found === undefined) throw new Error(`there is no ${ref.name}`);
  sim.kube.stores()[0]?.put({ ...found, data: { from: 'git' } }, 'kustomize-controller');
}

it('a rendered copy of a named add-on is the user’s own, and stays when its line goes', async () => {
  const named = having({ addons: ['metrics-server'] });
  const directory = await mkdtemp(join(tmpdir(), 'keelson-addons-'));
  const desired = desire(named.config, { is: 'absent' }, named.software);
  await renderFiles({ desired, bundleKubeadm: null, directory, force: false }, new AbortController().signal);
  const copy = await readFile(join(directory, 'operator/metrics-server.yaml'), 'utf8');
  await rm(directory, { recursive: true });
  const sim = await runningCluster(shape, 1);
  expect([await applied(sim, named), await applied(sim, having({ addons: ['./own.yaml'] }, copy))]).toEqual([
    'done',
    'done',
  ]);
  await applied(sim, plain);
  expect(find(sim, inSystem('Deployment', 'metrics-server'))).toBeDefined();
  // Nor does keelson delete a copy that somebody applies with kubectl.
  expect(copy).not.toContain('keelson.dev/');
});

it('an add-on waits for its namespace from spec.namespaces', async () => {
  const subject = having({ namespaces: [{ name: 'shop' }], addons: ['./own.yaml'] }, settings('shop'));
  const planned = await planOf(await runningCluster(shape, 1), shape, policy, subject);
  if (!('plan' in planned)) throw new Error('the plan is refused');
  const stepOf = (kind: string) => planned.plan.steps.find((step) => step.kind === kind);
  expect(stepOf('addons-applied')?.needs).toContain(stepOf('rights-given')?.id);
});

it('an object that cannot be read is not overwritten, because GitOps may have it', async () => {
  const subject = having({ addons: ['./own.yaml'] }, settings('default'));
  const sim = await runningCluster(shape, 1);
  await applied(sim, subject);
  takeOver(sim, SETTINGS);
  const process = sim.process();
  const { kube } = process.ports;
  const get: typeof kube.get = async (call, ref) =>
    ref.name === SETTINGS.name
      ? { is: 'refused', status: 429, reason: 'TooManyRequests', message: 'too many requests' }
      : kube.get(call, ref);
  const end = await applied(sim, subject, { ...process, ports: { ...process.ports, kube: { ...kube, get } } });
  expect(find(sim, SETTINGS)?.data).toEqual({ from: 'git' });
  expect(end).toMatch(/^kube\.refused: .*ConfigMap default\/settings cannot be read: too many requests/);
  expect(await applied(sim, subject)).toBe('nothing-to-do');
});

it('a Job that has deleted itself does not run again after GitOps has taken its file over', async () => {
  const job = 'apiVersion: batch/v1\nkind: Job\nmetadata: {name: once}\nspec: {ttlSecondsAfterFinished: 0}\n';
  const sim = await runningCluster(shape, 1);
  await applied(sim, having({ addons: ['./own.yaml'] }, settings('default')));
  takeOver(sim, SETTINGS);
  expect(await applied(sim, having({ addons: ['./own.yaml'] }, `${job}---\n${settings('default')}`))).toBe(
    'nothing-to-do',
  );
});

it('the DNS cache is not deleted while kubelets send pods to it', async () => {
  const kubelet = { clusterDNS: ['169.254.20.10'] };
  const sim = await runningCluster(shape, 1);
  expect(await applied(sim, having({ addons: ['node-local-dns'], kubelet }))).toBe('done');
  expect(await applied(sim, having({ kubelet }))).toMatch(/^config\.addon: .*spec\.kubelet\.clusterDNS/);
  expect(find(sim, inSystem('DaemonSet', 'node-local-dns'))).toBeDefined();
  const back = having({ kubelet: { clusterDNS: ['10.96.0.10'] } });
  const atOnce = JSON.stringify(await planOf(sim, shape, policy, back));
  expect(atOnce).toContain('DNS lookups fail in running pods until you restart them');
  expect(await applied(sim, back)).toBe('done');
  expect(find(sim, inSystem('DaemonSet', 'node-local-dns'))).toBeUndefined();
});

it('a wrong clusterDNS can be deleted in the way that the refusal names', async () => {
  const sim = await runningCluster(shape, 1);
  expect(await applied(sim, having({ kubelet: { clusterDNS: ['10.96.0.3'] } }))).toBe('done');
  expect(await applied(sim, plain)).toMatch(/^change\.setting: .*would keep \["10\.96\.0\.3"\]/);
  expect(JSON.stringify(await planOf(sim, shape, policy, plain))).toContain('Set it to [10.96.0.10]');
  expect(await applied(sim, having({ kubelet: { clusterDNS: ['10.96.0.10'] } }))).toBe('done');
  expect(await applied(sim, plain)).toBe('done');
  expect(await applied(sim, plain)).toBe('nothing-to-do');
});

it('with IPVS the DNS cache comes before the kubelets’ setting, and the plan names that setting', async () => {
  const subject = having({ addons: ['node-local-dns'], kubeProxy: { mode: 'ipvs' } });
  const planned = await planOf(await runningCluster(shape, 1), shape, policy, subject);
  expect(JSON.stringify(planned)).toContain('pods use it only when spec.kubelet.clusterDNS is [169.254.20.10]');
});

it('the plan of a rotation says that add-ons restart', async () => {
  const subject = having({ addons: ['metrics-server'] });
  const sim = await runningCluster(shape, 1);
  await applied(sim, subject);
  const intent = { kind: 'rotate', keys: ['kubernetes-ca'] } as const;
  const { signal } = new AbortController();
  const { result } = await sim.clock.drive(makePlan(subject, sim.process().ports, intent, signal, policy));
  expect(JSON.stringify(result)).toContain('restart the pods of kube-proxy, CoreDNS, the pod network and add-ons');
});

it('an unchanged cluster costs no dry run, and a changed object one for each plan', async () => {
  const job =
    'apiVersion: batch/v1\nkind: Job\nmetadata: {name: once, namespace: default}\nspec: {ttlSecondsAfterFinished: 0}\n';
  const withText = (text: string) =>
    having(
      { addons: ['metrics-server', './own.yaml'], namespaces: [{ name: 'shop', quota: { pods: 5 } }] },
      `${job}---\n${text}`,
    );
  const sim = await runningCluster(shape, 1);
  await applied(sim, withText(settings('default')));
  sim.kube.stores()[0]?.remove({ apiVersion: 'batch/v1', kind: 'Job', name: 'once' });
  async function dryRuns(subject: Subject): Promise<readonly string[]> {
    const { ports } = sim.process();
    const names: string[] = [];
    const preview: typeof ports.kube.preview = (call, object) => {
      names.push(object.metadata.name);
      return ports.kube.preview(call, object);
    };
    const counted = { ...ports, kube: { ...ports.kube, preview } };
    await sim.clock.drive(makePlan(subject, counted, { kind: 'apply' }, new AbortController().signal, policy));
    return names;
  }
  expect(await dryRuns(withText(settings('default')))).toEqual([]);
  expect(await dryRuns(withText(settings('default').replace('file', 'edit')))).toEqual(['settings']);
});

it('a silent conversion webhook hides only its own objects, so the pod network is still repaired', async () => {
  const peers = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: peers.example.com}
spec: {group: example.com, names: {kind: Peer, plural: peers}}
---
apiVersion: example.com/v1
kind: Peer
metadata: {name: router, namespace: default}
`;
  const subject = having({ addons: ['./own.yaml'] }, peers);
  const sim = await runningCluster(shape, 1);
  await applied(sim, subject);
  const flannel = { apiVersion: 'v1', kind: 'ConfigMap', namespace: 'kube-flannel', name: 'kube-flannel-cfg' };
  sim.kube.stores()[0]?.remove(flannel);
  const process = sim.process();
  const { kube } = process.ports;
  const get: typeof kube.get = async (call, ref) => {
    if (ref.kind === 'Peer' && find(sim, flannel) === undefined) throw new KeelsonError('kube.timeout', 'no answer');
    return kube.get(call, ref);
  };
  expect(await applied(sim, subject, { ...process, ports: { ...process.ports, kube: { ...kube, get } } })).toBe('done');
  expect(find(sim, flannel)).toBeDefined();
});

describe('an object whose kind an operator of the same file defines', () => {
  const file = `apiVersion: apps/v1
kind: Deployment
metadata: {name: operator, namespace: default}
---
apiVersion: example.com/v1
kind: Installation
metadata: {name: default, namespace: default}
`;
  const subject = having({ addons: ['./own.yaml'] }, file);

  it('is applied when the operator has started', async () => {
    const sim = await runningCluster(shape, 1);
    const definition = {
      apiVersion: 'apiextensions.k8s.io/v1',
      kind: 'CustomResourceDefinition',
      metadata: { name: 'installations.example.com' },
      spec: { group: 'example.com', names: { kind: 'Installation' } },
    };
    const started = sim.clock.sleep(90_000).then(() => sim.kube.stores()[0]?.put(definition, 'operator'));
    expect(await applied(sim, subject)).toBe('done');
    await started;
  });

  it('fails in the end if the kind never comes', async () => {
    expect(await applied(await runningCluster(shape, 1), subject)).toMatch(
      /^kube\.refused: .*own\.yaml:5: Installation/,
    );
  });
});
