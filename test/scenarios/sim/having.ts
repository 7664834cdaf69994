import { configDigest } from '../../../src/config/digest.ts';
import { readKubeManifests } from '../../../src/config/fields/kube-manifests.ts';
import { ClusterConfig } from '../../../src/config/schema.ts';
import { noFiles } from '../../../src/desired/operator-files.ts';
import type { Ports } from '../../../src/engine/types.ts';
import type { KubeObject } from '../../../src/model/kube-object.ts';
import type { Subject } from '../../../src/operations/run/run.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { type ApplyOptions, apply, describeApplied } from './apply.ts';
import { type Shape, subjectOf } from './world.ts';

const RBAC = 'rbac.authorization.k8s.io';

/** Returns the shape's cluster with more fields below `spec`. `own` has the objects of the file `./own.yaml`. */
export function having(shape: Shape, fields: object, own: readonly KubeObject[] = []): Subject {
  const plain = subjectOf(shape);
  const config = ClusterConfig.parse({ ...plain.config, spec: { ...plain.config.spec, ...fields } });
  const text = own.map((object) => JSON.stringify(object)).join('\n---\n');
  const files =
    own.length === 0 ? noFiles : { ...noFiles, addons: { './own.yaml': readKubeManifests(text, './own.yaml') } };
  return { ...plain, config, configDigest: configDigest(config, files), files };
}

/** Runs `keelson apply` with this cluster.yaml, and returns how it ended. */
export async function applied(
  sim: SimCluster,
  shape: Shape,
  subject: Subject,
  options: ApplyOptions = {},
): Promise<string> {
  sim.reconfigure(subject.config, subject.software);
  const end = await sim.clock.drive(apply(sim.process(), shape, { subject, ...options }), 3_600_000);
  await sim.clock.advance(20_000);
  return describeApplied(end);
}

/** Runs a command that only reads. */
export function asked<T>(
  sim: SimCluster,
  subject: Subject,
  read: (context: { subject: Subject; ports: Ports }, signal: AbortSignal) => Promise<T>,
): Promise<T> {
  sim.reconfigure(subject.config, subject.software);
  const { ports, exit } = sim.process();
  return sim.clock.drive(read({ subject, ports }, new AbortController().signal).finally(exit));
}

/** Writes objects as an administrator does with kubectl. */
export function byHand(sim: SimCluster, ...objects: readonly KubeObject[]): void {
  for (const object of objects) sim.kube.stores()[0]?.put(object, 'kubectl');
}

/** Returns a ClusterRoleBinding, or a RoleBinding if `name` is `namespace/name`. A subject `namespace/name` is a ServiceAccount. */
export function binding(name: string, role: string, ...subjects: readonly string[]): KubeObject {
  const placed = (text: string): { name: string; namespace?: string } => {
    const [first = '', second] = text.split('/');
    return second === undefined ? { name: first } : { namespace: first, name: second };
  };
  return {
    apiVersion: `${RBAC}/v1`,
    kind: name.includes('/') ? 'RoleBinding' : 'ClusterRoleBinding',
    metadata: placed(name),
    roleRef: { apiGroup: RBAC, kind: 'ClusterRole', name: role },
    subjects: subjects.map((one) => ({ kind: one.includes('/') ? 'ServiceAccount' : 'User', ...placed(one) })),
  };
}

export function clusterRole(name: string, apiGroup: string, resource: string, verb: string): KubeObject {
  const rules = [{ apiGroups: [apiGroup], resources: [resource], verbs: [verb] }];
  return { apiVersion: `${RBAC}/v1`, kind: 'ClusterRole', metadata: { name }, rules };
}
