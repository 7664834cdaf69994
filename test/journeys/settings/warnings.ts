import { expect } from 'vitest';
import type { Finding } from '../../../src/model/finding.ts';
import type { ClusterYaml, TestCluster } from '../../e2e/harness.ts';
import { applyObjects } from '../../e2e/upgrade-cases.ts';
import { ctl } from '../commands.ts';
import type { Case } from '../journey.ts';

/** Objects that will wait for ever: nothing in the cluster serves them. */
const WAITING = `
apiVersion: v1
kind: Service
metadata: { name: web }
spec: { type: LoadBalancer, ports: [{ port: 80 }] }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: data }
spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
---
apiVersion: v1
kind: Namespace
metadata: { name: old }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: held, namespace: old, finalizers: [example.com/hold] }
`;

const DEAD_API = `
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: { name: v1.gone.example.com }
spec:
  { group: gone.example.com, version: v1, groupPriorityMinimum: 100, versionPriority: 100, insecureSkipTLSVerify: true,
    service: { namespace: default, name: gone } }
`;

const PATIENT = { timeout: 180_000, interval: 5_000 };

export function configureDeadLogin({ spec }: ClusterYaml): void {
  // Nothing listens on this port of the control plane.
  spec.access = { login: { issuer: 'https://127.0.0.1:5556', client: 'kubernetes' } };
}

/** `status` reports these objects after two minutes. Other cases run meanwhile. */
export async function createWaitingObjects(cluster: TestCluster): Promise<void> {
  await applyObjects(cluster.machine('cp-0'), WAITING);
  await ctl(cluster, 'delete', 'namespace', 'old', '--wait=false');
}

export async function expectDeadLoginNamed(cluster: TestCluster): Promise<void> {
  expect(await warnings(cluster)).toMatch(/warning status\.login: the API server on cp-0 .*connection refused/);
}

export const warningsCase: Case = {
  name: 'the cluster stays healthy while status names waiting objects, a sick node and an unreachable OIDC issuer',
  run: async (cluster) => {
    try {
      await expectWarnings(cluster);
    } finally {
      await removeCauses(cluster);
    }
  },
};

/** Returns the findings of a healthy cluster. */
async function warnings(cluster: TestCluster): Promise<string> {
  const { findings }: { findings: readonly Finding[] } = await cluster.document(0, ['status']);
  return findings.map(({ severity, code, message }) => `${severity} ${code}: ${message}`).join('\n');
}

async function reportDeadlock(cluster: TestCluster, status: 'True' | 'False'): Promise<void> {
  const conditions = [{ type: 'KernelDeadlock', status, reason: 'TaskHung', message: 'a task is blocked' }];
  const patch = JSON.stringify({ status: { conditions } });
  await ctl(cluster, 'patch', 'node', 'worker-0', '--subresource=status', '-p', patch);
}

async function expectWarnings(cluster: TestCluster): Promise<void> {
  const ask = () => warnings(cluster);
  await reportDeadlock(cluster, 'True');
  await expect.poll(ask, PATIENT).toMatch(/warning status\.namespace-stuck: .* old .*example\.com\/hold/);
  const told = await ask();
  expect(told).toMatch(/warning status\.service-waits: the Service default\/web /);
  expect(told).toMatch(/warning status\.claim-waits: the claim default\/data .* no default StorageClass/);
  expect(told).toContain('status.node-condition: node worker-0 reports KernelDeadlock (a task is blocked)');
  await expectDeadLoginNamed(cluster);
  await applyObjects(cluster.machine('cp-0'), DEAD_API);
  await expect.poll(ask, PATIENT).toMatch(/ old .*: the API service v1\.gone\.example\.com does not answer/);
}

async function removeCauses(cluster: TestCluster): Promise<void> {
  const objects = ['apiservice/v1.gone.example.com', 'service/web', 'pvc/data'];
  await ctl(cluster, 'delete', ...objects, '--ignore-not-found', '--wait=false');
  await ctl(cluster, '-n', 'old', 'patch', 'configmap/held', '--type=merge', '-p', '{"metadata":{"finalizers":null}}');
  await reportDeadlock(cluster, 'False');
}
