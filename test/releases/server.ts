import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { createServer, type IncomingMessage, type RequestListener, type Server, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import type { ServerCertificate } from './certificate.ts';

// Serves on loopback what the projects' own hosts serve: release files, and images by the protocol of registries. As some real ones, the registry wants a token,
// and sends whoever asks for a blob to another host, which refuses requests with an authorization.

export interface Cut {
  /** How many bytes the server sends. */
  readonly after: number;
  /** Waits until the client has stored them. A client loses the bytes that it has not read when the connection breaks. */
  readonly stored: () => Promise<unknown>;
}

export interface Served {
  readonly url: string;
  /** Each request: `GET /path`, with the range that it asked for. */
  readonly requests: string[];
  /** Answers requests in place of the server when it returns true. */
  fault: (request: IncomingMessage, response: ServerResponse) => boolean;
  /** Where the connection is cut, for each request to a path in turn. */
  readonly cuts: Map<string, Cut[]>;
  readonly close: () => Promise<void>;
}

/** The directory holds the release files by their URL's path, `blobs/DIGEST`, and `manifests/REPOSITORY/TAG-OR-DIGEST` with the type in `TYPE` beside it. */
export async function serveReleases(folder: string, tls?: ServerCertificate): Promise<Served> {
  const scheme = tls === undefined ? 'http' : 'https';
  const requests: string[] = [];
  const cuts = new Map<string, Cut[]>();
  const served: Partial<Served> = { fault: () => false };
  const counted =
    (answer: (request: IncomingMessage, response: ServerResponse) => Promise<void>): RequestListener =>
    (request, response) => {
      requests.push([request.method, request.url, request.headers.range].filter(Boolean).join(' '));
      if (served.fault?.(request, response) === true) return;
      answer(request, response).catch((error: unknown) => {
        response.statusCode = 500;
        response.end(String(error));
      });
    };

  async function send(request: IncomingMessage, response: ServerResponse, path: string, type?: string): Promise<void> {
    const found = await stat(path).catch(() => null);
    if (found?.isFile() !== true) {
      response.statusCode = 404;
      response.end('no such file');
      return;
    }
    const start = Number(/^bytes=(\d+)-$/.exec(request.headers.range ?? '')?.[1] ?? 0);
    if (start >= found.size && start > 0) {
      response.statusCode = 416;
      response.end();
      return;
    }
    response.writeHead(start > 0 ? 206 : 200, {
      'content-length': found.size - start,
      ...(type === undefined ? {} : { 'content-type': type }),
      ...(start > 0 ? { 'content-range': `bytes ${start}-${found.size - 1}/${found.size}` } : {}),
    });
    const cut = cuts.get(request.url ?? '')?.shift();
    const stream = createReadStream(path, { start, ...(cut === undefined ? {} : { end: start + cut.after - 1 }) });
    stream.pipe(response, { end: cut === undefined });
    if (cut === undefined) return;
    await cut.stored().finally(() => response.destroy());
  }

  const store = await listen(
    counted(async (request, response) => {
      if (request.headers.authorization !== undefined) {
        response.statusCode = 400;
        response.end('only one of authorization and signature');
        return;
      }
      await send(request, response, join(folder, request.url ?? ''));
    }),
    tls,
  );

  const front = await listen(
    counted(async (request, response) => {
      const url = new URL(request.url ?? '', 'http://front');
      if (url.pathname === '/token') {
        response.end(JSON.stringify({ token: Buffer.from(`${url.searchParams.get('scope')}`).toString('base64url') }));
        return;
      }
      const [, repository = '', kind, name = ''] = /^\/v2\/(.+)\/(manifests|blobs)\/([^/]+)$/.exec(url.pathname) ?? [];
      if (kind === undefined) return send(request, response, join(folder, url.pathname));
      const scope = `repository:${repository}:pull`;
      if (request.headers.authorization !== `Bearer ${Buffer.from(scope).toString('base64url')}`) {
        const realm = `${scheme}://${request.headers.host}/token`;
        response.writeHead(401, { 'www-authenticate': `Bearer realm="${realm}",service="front",scope="${scope}"` });
        response.end();
        return;
      }
      if (kind === 'blobs') {
        response.writeHead(307, { location: `${scheme}://${addressOf(store)}/blobs/${name}` });
        response.end();
        return;
      }
      const manifest = join(folder, 'manifests', repository, name);
      const { mediaType } = JSON.parse(await readText(manifest)) as { mediaType?: string };
      await send(request, response, manifest, mediaType);
    }),
    tls,
  );

  return Object.assign(served, {
    url: `${scheme}://${addressOf(front)}`,
    requests,
    cuts,
    close: async () => {
      for (const server of [front, store]) {
        server.closeAllConnections();
        await new Promise((resolve) => server.close(resolve));
      }
    },
  }) as Served;
}

async function readText(path: string): Promise<string> {
  const pieces: Buffer[] = [];
  for await (const piece of createReadStream(path) as AsyncIterable<Buffer>) pieces.push(piece);
  return Buffer.concat(pieces).toString('utf8');
}

async function listen(listener: RequestListener, tls?: ServerCertificate): Promise<Server> {
  const server = tls === undefined ? createServer(listener) : createTlsServer(tls, listener);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return server;
}

function addressOf(server: Server): string {
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}
