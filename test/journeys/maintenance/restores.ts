import { join } from 'node:path';
import { expect, vi } from 'vitest';
import { CONTROL_PLANES, seconds, tell } from '../../e2e/ha-cluster.ts';
import type { TestCluster } from '../../e2e/harness.ts';
import { survives } from '../../e2e/in-use/index.ts';
import { kubectl } from '../../e2e/nodes.ts';
import { applyObjects } from '../../e2e/upgrade-cases.ts';
import type { Case } from '../journey.ts';
import { becomesHealthy, proxiesCatchUp } from '../settled.ts';

/** A restore takes four minutes on a busy computer, and then its pod test follows. */
const LIMIT = { timeoutMs: 600_000 };
const CONFIRMED = ['--yes', '--confirm', 'lab'];
/** The rotation leaves its own objects in the namespace `default`. */
const NAMESPACE = 'cellar';

const deployment = (name: string, replicas: number): string => `
apiVersion: apps/v1
kind: Deployment
metadata: { name: ${name}, namespace: ${NAMESPACE} }
spec:
  replicas: ${replicas}
  selector: { matchLabels: { app: ${name} } }
  template:
    metadata: { labels: { app: ${name} } }
    spec:
      terminationGracePeriodSeconds: 0
      containers:
        - { name: ${name}, image: "keelson.dev/lab/busybox:1.35.0", command: [sleep, "86400"] }
`;

const IN_BACKUP = `
apiVersion: v1
kind: Namespace
metadata: { name: ${NAMESPACE} }
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: kegs.example.com }
spec:
  group: example.com
  names: { kind: Keg, plural: kegs }
  scope: Namespaced
  versions:
    - name: v1
      served: true
      storage: true
      schema: { openAPIV3Schema: { type: object, x-kubernetes-preserve-unknown-fields: true } }
---
apiVersion: v1
kind: Service
metadata: { name: sleeper, namespace: ${NAMESPACE} }
spec: { selector: { app: sleeper }, ports: [{ port: 80 }] }
---
apiVersion: v1
kind: Secret
metadata: { name: password, namespace: ${NAMESPACE} }
stringData: { password: there }
---${deployment('sleeper', 2)}`;

const KEG = `
apiVersion: example.com/v1
kind: Keg
metadata: { name: stout, namespace: ${NAMESPACE} }
`;

const SINCE_BACKUP = `
apiVersion: v1
kind: ConfigMap
metadata: { name: since, namespace: ${NAMESPACE} }
data: { key: gone }
---${deployment('since', 1)}`;

export const restoreCases: readonly Case[] = [
  {
    name: 'a backup is made of a Deployment, a Service, a Secret and a custom resource',
    needed: true,
    run: async (cluster) => {
      const first = cluster.machine('cp-0');
      await applyObjects(first, IN_BACKUP);
      await kubectl(first, 'wait', '--for=condition=Established', 'crd/kegs.example.com');
      await applyObjects(first, KEG);
      await rolledOut(cluster, 'sleeper');
      // The token of kubeadm init expires after a minute. A backup with it would bring it back for a moment.
      const secrets = () => kubectl(first, 'get', 'secrets', '--namespace=kube-system', '-o', 'name');
      await expect.poll(secrets, { timeout: 180_000, interval: 1_000 }).not.toContain('bootstrap-token-');
      await cluster.keelsonEnds(0, ['backup', 'create', '--out', backupOf(cluster)]);
    },
  },
  {
    name: 'a restore brings back what somebody has deleted, and --undo what was there before the restore',
    run: async (cluster) => {
      await changeMuch(cluster);
      await survives(cluster, () => restore(cluster, backupOf(cluster)));
      await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
      await expectRestored(cluster);
      await cluster.keelsonEnds(0, ['status']);

      await survives(cluster, () => restore(cluster, '--undo'));
      await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
      expect(await namesOf(cluster, 'deployments')).toEqual(['deployment.apps/since']);
      await ctl(cluster, 'scale', 'deployment/since', '--replicas=2');
      await rolledOut(cluster, 'since');
      await cluster.keelsonEnds(0, ['restore', '--discard-old', ...CONFIRMED]);
    },
  },
  {
    name: 'a restore follows the loss of all disks of etcd, and pods go on',
    run: async (cluster) => {
      await changeMuch(cluster);
      await survives(cluster, async () => {
        for (const name of CONTROL_PLANES) await cluster.machine(name).exec(['rm', '-rf', '/var/lib/etcd/member']);
        await restore(cluster, backupOf(cluster));
      });
      await expectRestored(cluster);
    },
  },
  {
    name: 'a control plane is down during a restore, and joins again although it boots with the old data',
    run: async (cluster) => {
      const down = cluster.machine('cp-2');
      await changeMuch(cluster);
      await down.powerOff();
      try {
        const { stderr } = await cluster.keelsonEnds(1, ['restore', backupOf(cluster), ...CONFIRMED], LIMIT);
        expect(stderr).toContain('host.unreachable');
      } finally {
        await down.boot();
      }
      // The old member must run when apply meets it.
      await vi.waitFor(() => down.exec(['pgrep', '-x', 'etcd']), { timeout: 180_000, interval: 1_000 });
      await cluster.keelsonEnds(0, ['apply', '--yes'], LIMIT);
      await becomesHealthy(cluster);
      await proxiesCatchUp(cluster);
      expect(await cluster.document(0, ['status'])).toMatchObject({ etcd: { quorum: { voters: 3, healthy: 3 } } });
      await expectRestored(cluster);
    },
  },
];

function backupOf(cluster: TestCluster): string {
  return join(cluster.folder, 'lab.backup');
}

async function restore(cluster: TestCluster, what: string): Promise<void> {
  const { ms } = await cluster.keelsonEnds(0, ['restore', what, ...CONFIRMED], LIMIT);
  tell(`restored in ${seconds(ms)}`);
}

function ctl(cluster: TestCluster, ...args: readonly string[]): Promise<string> {
  return kubectl(cluster.machine('cp-0'), '-n', NAMESPACE, ...args);
}

async function namesOf(cluster: TestCluster, kinds: string): Promise<string[]> {
  return (await ctl(cluster, 'get', kinds, '-o', 'name')).trim().split('\n').sort();
}

async function rolledOut(cluster: TestCluster, name: string): Promise<void> {
  await ctl(cluster, 'rollout', 'status', `deployment/${name}`, '--timeout=180s');
}

/** Changes much, so that controllers and kubelets know newer revisions than the backup has. After an undone restore, most of these changes are there already. */
async function changeMuch(cluster: TestCluster): Promise<void> {
  const saved = ['deployment/sleeper', 'service/sleeper', 'secret/password', 'crd/kegs.example.com'];
  await ctl(cluster, 'delete', '--ignore-not-found', ...saved);
  await applyObjects(cluster.machine('cp-0'), SINCE_BACKUP);
  await rolledOut(cluster, 'since');
}

/** Expects the backup's objects, and nothing newer. */
async function expectRestored(cluster: TestCluster): Promise<void> {
  expect(await namesOf(cluster, 'configmaps,deployments,kegs,secrets,services')).toEqual([
    'configmap/kube-root-ca.crt',
    'deployment.apps/sleeper',
    'keg.example.com/stout',
    'secret/password',
    'service/sleeper',
  ]);
  await rolledOut(cluster, 'sleeper');
  // Controllers, scheduler and kubelets work on, without a restart by hand.
  await ctl(cluster, 'scale', 'deployment/sleeper', '--replicas=4');
  await rolledOut(cluster, 'sleeper');
  await expect.poll(() => namesOf(cluster, 'pods'), { timeout: 120_000 }).toHaveLength(4);
  await ctl(cluster, 'scale', 'deployment/sleeper', '--replicas=2');
}
