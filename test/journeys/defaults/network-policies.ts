import { expect } from 'vitest';
import type { TestCluster } from '../../e2e/harness.ts';
import { applyObjects } from '../../e2e/upgrade-cases.ts';
import { ctl } from '../commands.ts';
import type { Case } from '../journey.ts';

// These cases need a cluster with the defaults, and the machines cp-0 and worker-0.

const PATIENT = { timeout: 120_000, interval: 1_000 };
const NAMESPACE = 'guarded';

const pod = (name: string, node: string): string => `
apiVersion: v1
kind: Pod
metadata: { name: ${name}, namespace: ${NAMESPACE}, labels: { app: ${name} } }
spec:
  nodeName: ${node}
  terminationGracePeriodSeconds: 0
  tolerations: [{ operator: Exists }]
  containers:
    - name: main
      image: keelson.dev/lab/busybox:1.35.0
      command: [sh, -c, "echo open >/tmp/index.html; exec httpd -f -p 8080 -h /tmp"]
      readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 1 }
`;

const WORKLOAD = [
  `{ apiVersion: v1, kind: Namespace, metadata: { name: ${NAMESPACE} } }`,
  `{ apiVersion: v1, kind: ServiceAccount, metadata: { name: default, namespace: ${NAMESPACE} } }`,
  `{ apiVersion: v1, kind: Service, metadata: { name: shop, namespace: ${NAMESPACE} }, spec: { selector: { app: shop }, ports: [{ port: 8080 }] } }`,
  pod('shop', 'worker-0'),
  pod('near', 'worker-0'),
  pod('far', 'cp-0'),
].join('\n---\n');

const policy = (name: string, spec: string): string =>
  `{ apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: { name: ${name}, namespace: ${NAMESPACE} }, spec: ${spec} }`;

const DENY = policy('deny', '{ podSelector: {}, policyTypes: [Ingress] }');
const ALLOW = policy(
  'allow',
  '{ podSelector: { matchLabels: { app: shop } }, ingress: [{ from: [{ podSelector: { matchLabels: { shops: "yes" } } }] }] }',
);

const inside = (cluster: TestCluster, ...args: string[]) => ctl(cluster, '-n', NAMESPACE, ...args);
const create = (cluster: TestCluster, objects: string) => applyObjects(cluster.machine('cp-0'), objects);

/** Waits until exactly these of the pods `near` and `far` reach the shop, both by its address and through its Service. */
async function expectOpenTo(cluster: TestCluster, ...allowed: string[]): Promise<void> {
  const address = await inside(cluster, 'get', 'pod', 'shop', '-o', 'jsonpath={.status.podIP}');
  // curl's exit code 7 means a refused connection. A failed DNS lookup has another one.
  const script = `for to in ${address} shop; do curl -s --max-time 3 http://$to:8080/ || echo "curl $?"; done`;
  for (const name of ['near', 'far'])
    await expect
      .poll(() => inside(cluster, 'exec', name, '--', 'sh', '-c', script), { ...PATIENT, message: name })
      .toBe((allowed.includes(name) ? 'open\n' : 'curl 7\n').repeat(2));
}

async function startDenied(cluster: TestCluster): Promise<void> {
  await create(cluster, WORKLOAD);
  await inside(cluster, 'wait', '--for=condition=Ready', 'pods', '--all', '--timeout=180s');
  await expectOpenTo(cluster, 'near', 'far');
  await create(cluster, DENY);
  await expectOpenTo(cluster);
}

export const networkPoliciesCase: Case = {
  name: 'a NetworkPolicy blocks pods on the same and on another node, and another one allows them by label',
  run: async (cluster) => {
    await startDenied(cluster);
    await create(cluster, ALLOW);
    await inside(cluster, 'label', 'pod', 'far', 'shops=yes');
    await expectOpenTo(cluster, 'far');
    await inside(cluster, 'label', 'pod', 'near', 'shops=yes');
    await inside(cluster, 'label', 'pod', 'far', 'shops-');
    await expectOpenTo(cluster, 'near');
    expect(await cluster.document(0, ['status'])).toMatchObject({ healthy: true });
    await ctl(cluster, 'delete', 'namespace', NAMESPACE);
  },
};

export const policiesSwitchedCase: Case = {
  name: 'NetworkPolicies are switched off, which leaves no rule and fails status, and on again',
  further: true,
  run: async (cluster) => {
    const switchTo = async (networkPolicies: boolean, line: string) => {
      cluster.editConfig(({ spec }) => {
        spec.network = { ...spec.network, cni: { ...spec.network?.cni, networkPolicies } };
      });
      expect((await cluster.keelsonEnds(0, ['plan'])).stdout).toContain(line);
      await cluster.keelsonEnds(0, ['apply', '--yes']);
    };
    await startDenied(cluster);
    await switchTo(false, `stop enforcing the NetworkPolicy ${NAMESPACE}/deny`);
    await expectOpenTo(cluster, 'near', 'far');
    for (const machine of cluster.machines())
      expect((await machine.exec(['iptables-save'])).stdout).not.toMatch(/KUBE-(ROUTER|POD-FW|NWPLCY)/);
    const { findings } = await cluster.document(3, ['status']);
    expect(findings).toContainEqual(expect.objectContaining({ code: 'status.policies-ignored', severity: 'error' }));

    await switchTo(true, `begin to enforce the NetworkPolicy ${NAMESPACE}/deny`);
    await expectOpenTo(cluster);
    await ctl(cluster, 'delete', 'namespace', NAMESPACE);
  },
};
