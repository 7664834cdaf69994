import { execFile, execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { imageTrial } from './image-trial.ts';

const CLOSED = '127.0.0.1:1';
const [THERE, ABSENT] = ['/v2/pause/manifests/3.10?ns=a', '/v2/pause/manifests/3.8'];

/** Starts a server, and returns its host and port. */
async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const oneImage: RequestListener = ({ url }, answer) => answer.writeHead(url?.includes('/3.10') ? 200 : 404).end();

/** registry.k8s.io answers each request for a manifest like this, whether the tag exists or not. */
function redirectTo(host: string): RequestListener {
  return ({ url }, answer) => answer.writeHead(307, { location: `http://${host}${url}` }).end();
}

/** Docker Hub and ghcr.io want a token even for public images, and give one to anybody. */
function withToken(realm: string, then: RequestListener): RequestListener {
  const challenge = `Bearer realm="http://${realm}/token",service="hub",scope="repository:pause:pull"`;
  return (request, answer) =>
    request.headers.authorization === 'Bearer a.b-c_d='
      ? then(request, answer)
      : answer.writeHead(401, { 'Www-Authenticate': challenge }).end();
}

function tokens(key = 'token'): RequestListener {
  return ({ url = '' }, answer) => {
    const isRight = decodeURIComponent(url) === '/token?service=hub&scope=repository:pause:pull';
    answer.end(JSON.stringify({ [key]: isRight ? 'a.b-c_d=' : 'useless', expires_in: 300 }, null, 1));
  };
}

function always(status: number, headers = {}): RequestListener {
  return (_request, answer) => answer.writeHead(status, headers).end();
}

/** Returns what the trial says about each path of the server. The machine has only these programs. */
async function ask(host: string, paths = [THERE], { programs = ['curl'], proxy = '' } = {}): Promise<string[]> {
  const bin = mkdtempSync(join(tmpdir(), 'image-trial-'));
  onTestFinished(() => rmSync(bin, { recursive: true }));
  for (const name of ['sh', 'bash', 'timeout', 'sed', ...programs])
    symlinkSync(execFileSync('sh', ['-c', `command -v ${name}`], { encoding: 'utf8' }).trim(), join(bin, name));
  const urls = paths.map((path) => `http://${host}${path}`);
  const [name, ...args] = imageTrial({ urls, proxy, isListed: true }).argv;
  const lines = (await promisify(execFile)(name, args, { env: { PATH: bin } })).stdout.split('\n');
  return urls.map((url) => lines.find((line) => line.startsWith(`${url} `))?.slice(url.length + 1) ?? '');
}

it('tells a registry that lacks an image from one that does not answer', async () => {
  const host = await serve(oneImage);
  expect(await ask(host, [THERE, ABSENT, '/v2/'])).toEqual(['answers', `404 ${host}`, 'answers']);
  expect(await ask(CLOSED)).toEqual([`silent ${CLOSED}`]);
});

it('tests only the connection on a machine without curl', async () => {
  expect(await ask(await serve(oneImage), [THERE, ABSENT], { programs: [] })).toEqual(['answers', 'answers']);
  expect(await ask(CLOSED, [THERE], { programs: [] })).toEqual([`silent ${CLOSED}`]);
});

it('follows redirects, and names the host at which they end', async () => {
  const backend = await serve(oneImage);
  expect(await ask(await serve(redirectTo(backend)), [THERE, ABSENT])).toEqual(['answers', `404 ${backend}`]);
  expect(await ask(await serve(redirectTo(CLOSED)))).toEqual([`silent ${CLOSED}`]);
  const circle = await serve(always(307, { location: THERE }));
  expect(await ask(circle)).toEqual([`307 ${circle}`]);
});

it.each(['token', 'access_token'])('asks again with the anonymous %s, also after a redirect', async (key) => {
  const hub = await serve(withToken(await serve(tokens(key)), oneImage));
  for (const host of [hub, await serve(redirectTo(hub))])
    expect(await ask(host, [THERE, ABSENT])).toEqual(['answers', `404 ${hub}`]);
});

it('names a token server that does not work', async () => {
  expect(await ask(await serve(withToken(CLOSED, oneImage)))).toEqual([`silent ${CLOSED}`]);
  const down = await serve(always(503));
  expect(await ask(await serve(withToken(down, oneImage)))).toEqual([`503 ${down}`]);
});

it('shows the token only to the server that has asked for it', async () => {
  const seen: unknown[] = [];
  const storage = await serve(({ headers }, answer) => {
    seen.push(headers.authorization);
    answer.end();
  });
  expect(await ask(await serve(withToken(await serve(tokens()), redirectTo(storage))))).toEqual(['answers']);
  expect(seen).toEqual([undefined]);
});

it.each([
  [403, false],
  [429, false],
  [502, true],
  [503, true],
])('reports the status %i', async (status, isDown) => {
  const host = await serve(always(status));
  expect(await ask(host, [THERE, '/v2/'])).toEqual([`${status} ${host}`, isDown ? `${status} ${host}` : 'answers']);
});

it('reports each way to demand a login as 401, unless only the server is tested', async () => {
  const registries = [
    always(401, { 'www-authenticate': 'Basic realm="test"' }),
    withToken(await serve(always(403)), oneImage),
    withToken(await serve(tokens()), always(401)),
    withToken(await serve(tokens()), always(403)),
  ];
  for (const host of await Promise.all(registries.map(serve)))
    expect(await ask(host, [THERE, '/v2/'])).toEqual([`401 ${host}`, 'answers']);
});

it('sends each request through the proxy', async () => {
  const servers: Record<string, RequestListener> = {
    'front.invalid': redirectTo('hub.invalid'),
    'hub.invalid': withToken('tokens.invalid', oneImage),
    'tokens.invalid': tokens(),
  };
  const proxy = await serve((request, answer) => {
    const { host, pathname, search } = new URL(request.url ?? '');
    servers[host]?.(Object.assign(request, { url: `${pathname}${search}` }), answer);
  });
  const said = await ask('front.invalid', [THERE, ABSENT], { proxy: `http_proxy=http://${proxy}` });
  expect(said).toEqual(['answers', '404 hub.invalid']);
});
