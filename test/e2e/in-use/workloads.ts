import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, vi } from 'vitest';
import { ensureBundle } from '../../../lab/bundle/index.ts';
import { importImage } from '../../../lab/extra-images.ts';
import type { Machine } from '../../../lab/index.ts';
import { kubectl } from '../nodes.ts';

const IMAGE = 'keelson.dev/lab/busybox:1.35.0';
/** The value in the kubelets' patch. */
export const MAX_PODS = 150;
const CONTROLLERS = [
  'deployment/policy',
  'deployment/shop',
  'deployment/operator',
  'statefulset/db',
  'daemonset/agent',
];
/** A name that only the changed Corefile resolves. */
const LEGACY = { name: 'legacy.example.com', address: '192.0.2.7' };
/** The kubelet updates a mounted ConfigMap within 90 s, and CoreDNS reloads it within 45 s more. An emulated node needs minutes to start its pods. */
const PATIENT = { timeout: 600_000, interval: 1_000 };

const inUse = (machine: Machine, ...args: readonly string[]): Promise<string> =>
  kubectl(machine, '-n', 'in-use', ...args);

/** Starts the workloads on the two nodes `racks`, and changes the Corefile. `machine` is a control plane. */
export async function startWorkloads(machine: Machine, racks: readonly Machine[]): Promise<void> {
  await Promise.all(racks.map(prepareRack));
  for (const [n, node] of racks.entries())
    await kubectl(machine, 'label', 'node', node.name, `example.com/rack=${'ab'[n]}`);
  await changeCorefile(machine);
  await machine.writeFile('/root/in-use.yaml', readFileSync(join(import.meta.dirname, 'workloads.yaml')));
  // While all pods start, a slow API server can fail the load balancer's check, which ends its connections.
  await vi.waitFor(() => kubectl(machine, 'apply', '-f', '/root/in-use.yaml'), PATIENT);
  await startWebhook(machine);
  await writeData(machine);
}

/** Gives new machines what the workloads had on the disks of the lost `racks`. The objects must come from the backup. */
export async function refillRacks(machine: Machine, racks: readonly Machine[]): Promise<void> {
  await Promise.all(racks.map(prepareRack));
  // Pods look ready at first, because the backup has their status.
  await vi.waitFor(() => writeData(machine), PATIENT);
}

async function prepareRack(node: Machine): Promise<void> {
  const { dir } = await ensureBundle({ content: 'cluster' });
  // The webhook needs haproxy's image, which keelson imports from a bundle only for a load balancer.
  await importImage(node, join(dir, 'images/haproxy.tar'));
  await node.exec(['mkdir', '-p', '/srv/db']);
}

/** The data is written once, so a pod that got another volume, or an empty one, does not have it. */
async function writeData(machine: Machine): Promise<void> {
  for (const pod of ['db-0', 'db-1']) await inUse(machine, 'exec', pod, '--', 'sh', '-c', 'hostname >/data/owner');
}

async function changeCorefile(machine: Machine): Promise<void> {
  const dns = ['-n', 'kube-system', 'configmap', 'coredns'];
  const present = await kubectl(machine, 'get', ...dns, '-o', 'jsonpath={.data.Corefile}');
  const hosts = `    hosts {\n       ${LEGACY.address} ${LEGACY.name}\n       fallthrough\n    }\n`;
  const Corefile = present.replace(/^(?= +prometheus )/m, hosts);
  await kubectl(machine, 'patch', ...dns, '-p', JSON.stringify({ data: { Corefile } }));
}

/** Gives the webhook a certificate, and registers it for all pods outside kube-system, including its own. */
async function startWebhook(machine: Machine): Promise<void> {
  const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', '-'];
  const names = ['-subj', '/CN=policy', '-addext', 'subjectAltName=DNS:policy.in-use.svc'];
  const { stdout: pem } = await machine.exec(['openssl', 'req', '-x509', ...key, ...names]);
  await machine.writeFile('/root/policy.pem', pem);
  await inUse(machine, 'create', 'secret', 'generic', 'policy', '--from-file=/root/policy.pem');
  await allReady(machine);
  await machine.writeFile(
    '/root/webhook.yaml',
    `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: { name: policy }
webhooks:
  - name: policy.example.com
    failurePolicy: Fail
    admissionReviewVersions: [v1]
    sideEffects: None
    namespaceSelector: { matchExpressions: [{ key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system] }] }
    rules: [{ apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods] }]
    clientConfig:
      service: { namespace: in-use, name: policy }
      caBundle: ${btoa(pem.slice(pem.indexOf('-----BEGIN CERTIFICATE')))}
`,
  );
  await kubectl(machine, 'apply', '-f', '/root/webhook.yaml');
}

async function allReady(machine: Machine): Promise<void> {
  await inUse(machine, 'rollout', 'status', ...CONTROLLERS, '--timeout=600s');
  await inUse(machine, 'wait', '--for=condition=Ready', 'pod/debug', '--timeout=600s');
}

/** Expects that every workload does its job, and that the kubelets' patch and the changed Corefile are in effect. */
export async function expectWorkloads(
  machine: Machine,
  ownMaxPods: Readonly<Record<string, number>> = {},
): Promise<void> {
  const eventually = (message: string, ...args: readonly string[]) =>
    expect.poll(() => inUse(machine, ...args).catch(String), { ...PATIENT, message });
  await allReady(machine);
  const order = randomUUID();
  await inUse(machine, 'patch', 'configmap', 'orders', '-p', JSON.stringify({ data: { order } }));
  const newPod = ['run', 'new', `--image=${IMAGE}`, '--dry-run=server'];
  await eventually('the webhook admits', ...newPod).toContain('pod/new created');
  await eventually('the webhook refuses', ...newPod, '--labels=forbidden=yes').toContain('denied the request');
  for (const pod of ['db-0', 'db-1'])
    await eventually(`the data of ${pod}`, 'exec', pod, '--', 'cat', '/data/owner').toBe(`${pod}\n`);
  const lookup = ['exec', 'debug', '--', 'busybox', 'nslookup', '-type=a', LEGACY.name];
  await eventually('the changed Corefile', ...lookup).toContain(LEGACY.address);
  await eventually('the client of the API', 'logs', 'deployment/operator', '--tail=2').toContain(order);
  const ofNodes = async (field: string) =>
    (await kubectl(machine, 'get', 'nodes', '-o', `jsonpath={.items[*].${field}}`)).split(' ');
  const wanted = (await ofNodes('metadata.name')).map((name) => String(ownMaxPods[name] ?? MAX_PODS));
  expect(await ofNodes('status.capacity.pods'), 'maxPods of the patch').toEqual(wanted);
}
