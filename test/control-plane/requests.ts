import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { type RequestOptions, request } from 'node:https';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { collectionPath, knownResource, objectPath, queryOf, type Resource } from '../../src/kube/resources.ts';
import type { KubeKind, KubeObject } from '../../src/model/kube-object.ts';
import { reveal } from '../../src/model/reveal.ts';
import { ok } from './control-plane.ts';
import type { Servers } from './servers.ts';

// Tests need some requests that keelson's own client never sends.

/** Applies an object under another field manager than keelson's, and takes its fields over. */
export async function applyAs(servers: Servers, fieldManager: string, object: KubeObject): Promise<void> {
  const path =
    objectPath(object.apiVersion, resourceOf(object), object.metadata) + queryOf({ fieldManager, force: true });
  const headers = { 'content-type': 'application/apply-patch+yaml' };
  await text(await send(servers, { method: 'PATCH', path, headers }, JSON.stringify(object)));
}

/** Sends a merge patch under another field manager than keelson's, as a controller or `kubectl edit` does. */
export async function patchAs(
  servers: Servers,
  fieldManager: string,
  object: KubeObject,
  patch: object,
): Promise<void> {
  const path = objectPath(object.apiVersion, resourceOf(object), object.metadata) + queryOf({ fieldManager });
  const headers = { 'content-type': 'application/merge-patch+json' };
  await text(await send(servers, { method: 'PATCH', path, headers }, JSON.stringify(patch)));
}

export interface Watch {
  /** Ends the watch. Throws if it has ended before, because it has then missed changes. */
  readonly stop: () => void;
}

/** Calls `see` for each present object, and then for each change in the order in which etcd has stored it. */
export async function watch<T extends KubeObject>(
  servers: Servers,
  kind: KubeKind,
  selection: { namespace?: string },
  see: (object: T, isGone: boolean) => void,
): Promise<Watch> {
  let page = ok(await servers.api.list(servers.call, kind, { ...selection, limit: 500 }));
  const query = queryOf({ watch: true, timeoutSeconds: 86_400, resourceVersion: page.resourceVersion });
  for (;;) {
    for (const object of page.objects) see(object as T, false);
    if (page.continue === null) break;
    page = ok(await servers.api.list(servers.call, kind, { ...selection, limit: 500, continue: page.continue }));
  }
  const path = collectionPath(kind.apiVersion, resourceOf(kind), selection.namespace) + query;
  const response = await send(servers, { path });
  let failure: string | null = null;
  const fail = (why: string): void => {
    failure ??= why;
  };
  createInterface({ input: response })
    .on('line', (line) => {
      const { type, object } = JSON.parse(line) as { type: string; object: T };
      if (type === 'ERROR') fail(line);
      else see(object, type === 'DELETED');
    })
    .on('error', (error: Error) => fail(error.message))
    .on('close', () => fail('the server has closed it'));
  return {
    stop: () => {
      if (failure !== null) throw new Error(`the watch of ${kind.kind} objects has ended early: ${failure}`);
      response.destroy();
    },
  };
}

async function send({ port, ca, admin }: Servers, options: RequestOptions, body?: string): Promise<IncomingMessage> {
  const tls = { ca: ca.certificate, cert: admin.certificate, key: reveal(admin.key) };
  const sent = request({ host: '127.0.0.1', port, agent: false, ...tls, ...options }).end(body);
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  if ((response.statusCode ?? 0) >= 300) throw new Error(`${options.path}: ${await text(response)}`);
  return response;
}

function resourceOf(kind: KubeKind): Resource {
  const resource = knownResource(kind);
  if (resource === undefined) throw new Error(`src/kube/resources.ts lacks the kind ${kind.kind}`);
  return resource;
}
