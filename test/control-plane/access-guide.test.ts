import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { createServer, get } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { afterAll, expect, it } from 'vitest';
import { parse } from 'yaml';
import { reveal } from '../../src/model/reveal.ts';
import { systemClock as clock } from '../../src/operations/open/local.ts';
import { createIssuer } from '../../src/pki/issuer.ts';
import { scene } from '../../src/testing/views/scene.ts';
import { binding } from '../scenarios/sim/having.ts';
import { ok } from './control-plane.ts';
import { createProcesses } from './processes.ts';
import { issue, startApiServer } from './servers.ts';

// An API server runs with the files and flags of "Webhooks" in the access guide. Only their addresses and their directory differ.

const guide = readFileSync(new URL('../../docs/guides/access.md', import.meta.url), 'utf8');
const blocks = [...guide.slice(guide.indexOf('## Webhooks')).matchAll(/```yaml\n(.*?)```/gs)];
const [cluster = '', tokens = '', authorization = ''] = blocks.map(([, text]) => text);
const { controlPlane } = parse(cluster).spec;

/** Knows two tokens, and refuses whatever the intern asks for. */
function answer({ kind, spec }: { kind: string; spec: { token: string; user: string } }): object {
  if (kind === 'SubjectAccessReview') return { allowed: false, denied: spec.user === 'intern' };
  const username = /^of-(oncall|intern)$/.exec(spec.token)?.[1];
  return username === undefined ? { authenticated: false } : { authenticated: true, user: { username } };
}

const ca = await createIssuer({ clock }).createCa({
  commonName: 'webhooks',
  algorithm: 'ecdsa-p256',
  validitySeconds: 86_400,
});
const { certificate, key } = await issue(ca, { commonName: 'webhook', ekus: ['serverAuth'], ips: ['127.0.0.1'] });
const webhook = createServer({ cert: certificate, key: reveal(key) }, (request, response) => {
  void (json(request) as Promise<Parameters<typeof answer>[0]>).then((review) => {
    response.setHeader('content-type', 'application/json');
    response.end(JSON.stringify({ ...review, status: answer(review) }));
  });
});
await once(webhook.listen(0, '127.0.0.1').unref(), 'listening');

const processes = createProcesses();
afterAll(processes.stop);
const local = (text: string): string =>
  text
    .replaceAll('/etc/kubernetes/files', processes.dir)
    .replace('auth.example.com', `127.0.0.1:${(webhook.address() as AddressInfo).port}`);
const files = {
  'webhook-ca.crt': ca.certificate,
  'tokens.conf': tokens,
  'policy.conf': tokens,
  'authorization.yaml': authorization,
};
for (const [name, text] of Object.entries(files)) writeFileSync(join(processes.dir, name), local(text));
const flags = controlPlane.apiServer.extraArgs.map(({ name, value }: Record<string, string>) =>
  local(`--${name}=${value}`),
);
const servers = await startApiServer(processes, { 'kube-apiserver': flags });
afterAll(servers.api.close);

async function statusFor(token: string, namespace: string): Promise<number | undefined> {
  const url = `https://127.0.0.1:${servers.port}/api/v1/namespaces/${namespace}/secrets`;
  const request = get(url, { ca: servers.ca.certificate, headers: { authorization: `Bearer ${token}` } });
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  return response.resume().statusCode;
}

it('cluster.yaml accepts the example, which lists exactly its files', () => {
  const { desired } = scene({
    hosts: [{ name: 'cp-0', address: '10.77.0.1', role: 'control-plane' }],
    spec: `  etcd: { topology: stacked }\n  controlPlane: ${JSON.stringify(controlPlane)}`,
  }).view;
  expect(Object.keys(desired.config.spec.controlPlane?.files ?? {})).toEqual(Object.keys(files));
});

it('the token webhook names users, and the other webhook overrules RBAC in one namespace', async () => {
  expect([await statusFor('unknown', 'shop'), await statusFor('of-oncall', 'shop')]).toEqual([401, 403]);
  ok(await servers.api.create(servers.call, binding('staff', 'cluster-admin', 'oncall', 'intern')));
  await expect.poll(() => statusFor('of-intern', 'shop')).toBe(200);
  expect([await statusFor('of-oncall', 'payments'), await statusFor('of-intern', 'payments')]).toEqual([200, 403]);
});
