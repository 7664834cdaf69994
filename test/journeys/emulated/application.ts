import { expect } from 'vitest';
import type { TestCluster } from '../../e2e/harness.ts';
import { applyObjects } from '../../e2e/upgrade-cases.ts';
import { ctl } from '../commands.ts';
import { PATIENT } from './patience.ts';

// The fixture of a cluster in use needs two nodes, and its probes would use up an emulated CPU. This application is one pod behind a Service.

const OBJECTS = `
apiVersion: apps/v1
kind: Deployment
metadata: { name: shop }
spec:
  selector: { matchLabels: { app: shop } }
  template:
    metadata: { labels: { app: shop } }
    spec:
      terminationGracePeriodSeconds: 0
      securityContext: { runAsNonRoot: true, runAsUser: 1000, seccompProfile: { type: RuntimeDefault } }
      volumes: [{ name: page, secret: { secretName: shop } }]
      containers:
        - name: shop
          image: keelson.dev/lab/busybox:1.35.0
          command: [httpd, -f, -p, "8080", -h, /page]
          volumeMounts: [{ name: page, mountPath: /page }]
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
---
apiVersion: v1
kind: Secret
metadata: { name: shop }
stringData: { index.html: open }
---
apiVersion: v1
kind: Service
metadata: { name: shop }
spec:
  selector: { app: shop }
  ports: [{ port: 80, targetPort: 8080 }]
`;

export async function startApplication(cluster: TestCluster): Promise<void> {
  await applyObjects(cluster.machine('cp-0'), OBJECTS);
  await expectApplication(cluster);
}

export function inApplication(cluster: TestCluster, ...argv: readonly string[]): Promise<string> {
  return ctl(cluster, 'exec', 'deployment/shop', '--', ...argv);
}

/** Expects that the application serves its Secret, through DNS and its Service. */
export async function expectApplication(cluster: TestCluster): Promise<void> {
  const page = () => inApplication(cluster, 'curl', '-sS', '--max-time', '20', 'shop.default.svc.cluster.local.');
  await expect.poll(() => page().catch(String), PATIENT).toBe('open');
}

/** Stores a Secret, which the API server encrypts. */
export async function takeOrder(cluster: TestCluster, name: string): Promise<void> {
  await ctl(cluster, 'create', 'secret', 'generic', name, '--type=example.com/order', '--from-literal=is=paid');
}

/** Returns the names of all orders, sorted. */
export async function ordersIn(cluster: TestCluster): Promise<string[]> {
  const names = ['--field-selector=type=example.com/order', '-o', 'jsonpath={.items[*].metadata.name}'];
  return (await ctl(cluster, 'get', 'secrets', ...names)).split(' ');
}
