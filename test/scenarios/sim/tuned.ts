import { parse, stringify } from 'yaml';
import { configDigest } from '../../../src/config/digest.ts';
import type { OperatorFiles } from '../../../src/desired/operator-files.ts';
import { paths } from '../../../src/desired/paths.ts';
import type { Fields } from '../../../src/model/fields.ts';
import type { Finding } from '../../../src/model/finding.ts';
import { hostId } from '../../../src/model/ids.ts';
import { checkUpgrade } from '../../../src/operations/findings/upgrade-findings.ts';
import { makePlan, type Subject } from '../../../src/operations/run/run.ts';
import { merge } from '../../../src/render/merge.ts';
import { FREE_TEXT } from '../../../src/steps/lib/types.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import type { KubeStore } from '../../../src/testing/sim/kube-store.ts';
import { KUBELET_CONFIG } from '../../../src/testing/sim/kubelet.ts';
import { unitOf } from '../../../src/testing/sim/systemd.ts';
import { apply, describeApplied } from './apply.ts';
import { present } from './versions.ts';
import { type Shape, shapeOf, subjectOf } from './world.ts';

// Helpers for clusters whose users have changed settings, in cluster.yaml and by hand.

export const OLD = 'v1.35.4';
export const NEW = 'v1.36.3';
const HOURS = 6 * 3_600_000;

export interface ClusterFile {
  shape: Shape;
  subject: Subject;
}

/** Returns a cluster.yaml with this version. `spec` is merged into its own. */
export function clusterFile(
  version: string,
  {
    text = 'stacked-1+1',
    spec = {},
    files,
    ...more
  }: Partial<Shape> & { text?: string; spec?: Fields; files?: OperatorFiles } = {},
): ClusterFile {
  // The etcd of v1.33 is too old to be upgraded.
  const etcd = version.startsWith('v1.33.') ? { etcdTag: '3.5.32-0' } : {};
  const shape = { ...shapeOf(text, 'bundle'), ...etcd, ...more, version };
  const plain = subjectOf(shape);
  const config = { ...plain.config, spec: merge(plain.config.spec, spec) as typeof plain.config.spec };
  const own = files ?? plain.files;
  return { shape, subject: { ...plain, config, files: own, configDigest: configDigest(config, own) } };
}

/** Runs `keelson apply`, and returns its end, with the advice of an error. `onCall` runs at each call to a port. */
export async function applyFile(sim: SimCluster, { shape, subject }: ClusterFile, onCall = () => {}): Promise<string> {
  sim.reconfigure(subject.config, subject.software);
  const end = await sim.clock.drive(apply(sim.process({ onCall }), shape, { subject }), HOURS);
  await sim.clock.advance(20_000);
  return end.is === 'failed' ? `${describeApplied(end)} [${end.error.action}]` : end.is;
}

/** Runs `keelson plan`. Returns the lines of all changes, and the findings of the checks before an upgrade. */
export async function planFile(
  sim: SimCluster,
  { subject }: ClusterFile,
): Promise<{ lines: readonly string[]; findings: readonly Finding[]; warnings: readonly Finding[] }> {
  sim.reconfigure(subject.config, subject.software);
  const { ports, exit } = sim.process();
  const { signal } = new AbortController();
  const made = await sim.clock.drive(makePlan(subject, ports, { kind: 'apply' }, signal));
  const { found: findings } = await sim.clock.drive(checkUpgrade(made, { kind: 'apply' }, ports, signal));
  exit();
  const changes = made.result.ok ? made.result.plan.steps.flatMap((step) => step.changes) : [];
  const warnings = made.result.ok ? made.result.warnings : [];
  return {
    lines: changes.flatMap(({ summary, diff = [], [FREE_TEXT]: all = diff }) => [summary, ...all]),
    findings,
    warnings,
  };
}

export function storeOf(sim: SimCluster): KubeStore {
  const store = present(sim);
  if (store === undefined) throw new Error('no API server is ready');
  return store;
}

export function fileOn(sim: SimCluster, on: string, path: string): string {
  return sim.machines.get(hostId(on))?.files.get(path)?.content ?? '';
}

export function editFile(sim: SimCluster, on: string, path: string, edit: (text: string) => string): void {
  sim.machines.get(hostId(on))?.alter(path, { content: edit(fileOn(sim, on, path)) });
}

export function editKubelet(sim: SimCluster, on: string, fields: Fields): void {
  editFile(sim, on, KUBELET_CONFIG, (text) => stringify({ ...parse(text), ...fields }));
}

/** Returns the configuration with which the machine's kubelet runs; null when it does not run. */
export function runningKubelet(sim: SimCluster, on: string): Fields | null {
  const machine = sim.machines.get(hostId(on));
  return parse((machine && unitOf(machine, 'kubelet.service').readAtStart.get(KUBELET_CONFIG)) ?? '');
}

/** Returns the servers that the cluster's clients use, and the one with which further control planes join. */
export function serversIn(sim: SimCluster, server = 'cp-0'): ReadonlySet<string | undefined> {
  const maps = storeOf(sim).all('ConfigMap');
  const data = (name: string, key: string) => Object(maps.find((map) => map.metadata.name === name)?.data)[key];
  const texts = [
    data('cluster-info', 'kubeconfig'),
    data('kube-proxy', 'kubeconfig.conf'),
    data('kubeadm-config', 'ClusterConfiguration'),
    fileOn(sim, 'worker-0', paths.kubeletKubeconfig),
    fileOn(sim, server, '/etc/kubernetes/admin.conf'),
  ];
  return new Set(texts.map((text) => /(?:server: https:\/\/|controlPlaneEndpoint: )(\S+)/.exec(text)?.[1]));
}
