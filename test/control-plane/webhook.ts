import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { reveal } from '../../src/model/reveal.ts';
import type { ControlPlane, Pool } from './control-plane.ts';
import { pod, serves } from './objects.ts';
import { issue } from './servers.ts';

export interface Webhook {
  /** The number of requests that were answered, and of those that failed because no pod was ready. */
  readonly requests: { admitted: number; failed: number };
}

let servers = 0;

/**
 * Makes the pods of `app` an admission webhook with `failurePolicy: Fail` for all pods of the pool, also its own. A server
 * in this process stands behind its Service, and answers only while one of these pods is ready.
 */
export async function serveWebhook(plane: ControlPlane, pool: Pool, app: string): Promise<Webhook> {
  const { namespace } = pool;
  const clusterIP = `127.0.1.${++servers}`;
  const dns = [`${app}.${namespace}.svc`];
  const { certificate, key } = await issue(plane.ca, { commonName: app, ekus: ['serverAuth'], dns });
  const requests = { admitted: 0, failed: 0 };
  const server = createServer({ cert: certificate, key: reveal(key) }, (request, response) => {
    async function review(): Promise<void> {
      const { request: asked, ...kind } = (await json(request)) as { request: { uid: string } };
      if (!(await pool.pods(app)).some(serves)) throw new Error('no pod is ready');
      requests.admitted++;
      response.setHeader('content-type', 'application/json');
      response.end(JSON.stringify({ ...kind, response: { uid: asked.uid, allowed: true } }));
    }
    review().catch(() => {
      requests.failed++;
      response.destroy();
    });
  });
  await once(server.listen(0, clusterIP).unref(), 'listening');
  const { port } = server.address() as AddressInfo;
  const caBundle = Buffer.from(plane.ca.certificate).toString('base64');
  const webhook = {
    name: `${app}.example.com`,
    clientConfig: { service: { namespace, name: app, port }, caBundle },
    rules: [{ apiGroups: [''], apiVersions: ['v1'], resources: ['pods'], operations: ['CREATE'] }],
    namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': namespace } },
    admissionReviewVersions: ['v1'],
    sideEffects: 'None',
    timeoutSeconds: 30,
  };
  await pool.create(
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: app },
      spec: { clusterIP, selector: { app }, ports: [{ port }] },
    },
    {
      apiVersion: 'admissionregistration.k8s.io/v1',
      kind: 'ValidatingWebhookConfiguration',
      metadata: { name: `${namespace}-${app}` },
      webhooks: [webhook],
    },
  );
  await plane.until('the API server calls the webhook', async () => {
    await plane.api.create(plane.call, pool.within(pod('probe')), { dryRun: true });
    return requests.admitted > 0;
  });
  return { requests };
}
