import { type ClientRequest, request as httpRequest, type IncomingMessage } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest, type RequestOptions } from 'node:https';
import { BlockList, isIP, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { connect } from 'node:tls';
import { KeelsonError } from '../../model/errors.ts';
import { urlHost } from '../../model/ip.ts';
import { Refused, Transient } from './retry.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

/** Returns the proxy for a URL, from `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`, or null. As in most programs, the lower-case variables take precedence. */
export function proxyFor(url: URL, env: Environment): URL | null {
  const name = url.protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY';
  const value = settingOf(env, name);
  if (value === '' || isExempt(url, settingOf(env, 'NO_PROXY'))) return null;
  const proxy = URL.parse(value.includes('://') ? value : `http://${value}`);
  if (proxy === null || !['http:', 'https:'].includes(proxy.protocol))
    throw new KeelsonError('usage', `${name} is not a proxy that keelson can use`, {
      action: `Set ${name} to http://HOST:PORT.`,
    });
  return proxy;
}

function settingOf(env: Environment, name: string): string {
  return (env[name.toLowerCase()] || env[name] || '').trim();
}

/** Whether a host is contacted without the proxy: this computer itself, and every host that matches `NO_PROXY` by name, domain, address or network. */
function isExempt({ hostname, port, protocol }: URL, noProxy: string): boolean {
  const host = hostname.replace(/^\[|\]$/g, '');
  if (host === 'localhost' || host === '::1' || host.startsWith('127.')) return true;
  const withPort = `${host}:${port || (protocol === 'https:' ? '443' : '80')}`;
  return noProxy.split(',').some((text) => {
    const entry = text.trim().toLowerCase();
    if (entry === '') return false;
    if (entry === '*' || entry === host || entry === withPort) return true;
    return isIP(host) === 0 ? host.endsWith(`.${entry.replace(/^\*?\./, '')}`) : isInNetwork(host, entry);
  });
}

function isInNetwork(address: string, entry: string): boolean {
  const [network = '', bits = ''] = entry.split('/');
  const family = isIP(network) === 6 ? 'ipv6' : 'ipv4';
  if (isIP(network) === 0 || isIP(network) !== isIP(address) || !/^\d{1,3}$/.test(bits)) return false;
  const networks = new BlockList();
  if (Number(bits) > (family === 'ipv6' ? 128 : 32)) return false;
  networks.addSubnet(network, Number(bits), family);
  return networks.check(address, family);
}

/** Returns the header with the credentials from the proxy's URL. */
export function proxyHeaders({ username, password }: URL): Record<string, string> {
  if (username === '') return {};
  const credentials = `${decodeURIComponent(username)}:${decodeURIComponent(password)}`;
  return { 'proxy-authorization': `Basic ${Buffer.from(credentials).toString('base64')}` };
}

/** Connects to https servers through a proxy. The proxy sees only the names of the servers. */
export class TunnelAgent extends HttpsAgent {
  readonly #proxy: URL;

  constructor(proxy: URL) {
    super({ keepAlive: true });
    this.#proxy = proxy;
  }

  override createConnection(
    options: RequestOptions,
    callback?: (error: Error | null, stream: Duplex) => void,
  ): Duplex | undefined {
    const { host, port, servername, timeout } = options as RequestOptions & { host: string; servername?: string };
    const done = callback as ((error: Error | null, stream?: Duplex) => void) | undefined;
    this.#tunnel(`${urlHost(host)}:${port}`, timeout).then(
      // A server that is addressed by IP has no `servername` (SNI). Without `host`, Node would then check the server's certificate against the proxy's name.
      (socket) => done?.(null, connect({ socket, host, ...(servername === undefined ? {} : { servername }) })),
      (error: Error) => done?.(error),
    );
    return undefined;
  }

  #tunnel(to: string, timeout: number | undefined): Promise<Socket> {
    const { promise, resolve, reject } = Promise.withResolvers<Socket>();
    const ask = this.#proxy.protocol === 'https:' ? httpsRequest : httpRequest;
    const asked: ClientRequest = ask({
      host: this.#proxy.hostname.replace(/^\[|\]$/g, ''),
      port: this.#proxy.port || (this.#proxy.protocol === 'https:' ? 443 : 80),
      method: 'CONNECT',
      path: to,
      headers: { host: to, ...proxyHeaders(this.#proxy) },
      agent: false,
      ...(timeout === undefined ? {} : { timeout }),
    });
    asked.once('connect', ({ statusCode }: IncomingMessage, socket: Socket) => {
      if (statusCode === 200) return resolve(socket);
      socket.destroy();
      const why = `the proxy ${this.#proxy.host} answers with status ${statusCode}`;
      reject((statusCode ?? 0) >= 500 ? new Transient(why) : new Refused(why));
    });
    asked.once('timeout', () => asked.destroy(new Transient(`the proxy ${this.#proxy.host} does not answer`)));
    asked.once('error', reject);
    asked.end();
    return promise;
  }
}
