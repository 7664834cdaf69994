import { Agent, request } from 'node:https';
import { parse } from 'yaml';
import type { TestCluster } from './harness.ts';

// A client of the Kubernetes API, as an operator's own program would be: over HTTPS from this computer, with the kubeconfig that keelson gives out. It shares
// no code with keelson's own client.

/**
 * Each request rejects unless it gets a good answer in time. Every second request has a connection of its own, which a load balancer may lead anywhere. The
 * others share one connection as long as it is good.
 */
export interface ApiClient {
  /** Creates a ConfigMap. Resolves when the API has acknowledged it. */
  readonly create: (name: string, value: string) => Promise<void>;
  /** Reads a ConfigMap by quorum. Returns null when the API says that there is none of this name. */
  readonly read: (name: string) => Promise<{ readonly uid: string; readonly value: string } | null>;
  /** Returns the names and values of all ConfigMaps that have this client's label. */
  readonly list: () => Promise<ReadonlyMap<string, string>>;
  readonly ready: () => Promise<boolean>;
  readonly close: () => void;
}

export interface ApiAccess {
  readonly server: string;
  /** The name that the server's certificate must have; by default the host of `server`. */
  readonly servername?: string;
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

/** Returns the access that `keelson kubeconfig` gives an operator. It leads to the cluster's endpoint. */
export async function operatorAccess(cluster: TestCluster): Promise<ApiAccess> {
  return accessIn((await cluster.keelsonEnds(0, ['kubeconfig', '--out', '-'])).stdout);
}

interface Kubeconfig {
  clusters: [{ cluster: { server: string; 'certificate-authority-data': string } }];
  users: [{ user: { 'client-certificate-data': string; 'client-key-data': string } }];
}

export function accessIn(kubeconfig: string): ApiAccess {
  const { clusters, users } = parse(kubeconfig) as Kubeconfig;
  const plain = (text: string): string => Buffer.from(text, 'base64').toString('utf8');
  const [{ cluster }] = clusters;
  const [{ user }] = users;
  return {
    server: cluster.server,
    ca: plain(cluster['certificate-authority-data']),
    cert: plain(user['client-certificate-data']),
    key: plain(user['client-key-data']),
  };
}

export interface ApiClientOptions {
  readonly label: string;
  /** The time limit of each request. */
  readonly timeoutMs?: number;
}

const CONFIG_MAPS = '/api/v1/namespaces/default/configmaps';
const LIST_TIMEOUT_MS = 20_000;
const PAGE = 1_000;

export function apiClient(access: ApiAccess, { label, timeoutMs = 1_000 }: ApiClientOptions): ApiClient {
  const { server, ...tls } = access;
  const newAgent = (): Agent => new Agent({ keepAlive: true, maxSockets: 1, ...tls });
  let agent = newAgent();
  let asked = 0;
  const ask = async (method: string, path: string, body?: object, withinMs = timeoutMs): Promise<Answer> => {
    asked += 1;
    const own = asked % 2 === 0 ? newAgent() : null;
    try {
      return await exchange(own ?? agent, method, new URL(path, server), body, withinMs);
    } catch (error) {
      if (own !== null) throw error;
      agent.destroy();
      agent = newAgent();
      throw error;
    } finally {
      own?.destroy();
    }
  };
  return {
    create: async (name, value) => {
      const metadata = { name, labels: { load: label } };
      const answer = await ask('POST', CONFIG_MAPS, { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { value } });
      if (answer.status !== 201) throw refusal(answer);
    },
    read: async (name) => {
      const answer = await ask('GET', `${CONFIG_MAPS}/${name}`);
      if (answer.status === 404 && JSON.parse(answer.text).details?.name === name) return null;
      if (answer.status !== 200) throw refusal(answer);
      const { metadata, data } = JSON.parse(answer.text) as ConfigMap;
      return { uid: metadata.uid, value: data?.value ?? '' };
    },
    list: async () => {
      const found = new Map<string, string>();
      for (let next = ''; ;) {
        const query = `?labelSelector=load%3D${label}&limit=${PAGE}&continue=${encodeURIComponent(next)}`;
        const answer = await ask('GET', `${CONFIG_MAPS}${query}`, undefined, LIST_TIMEOUT_MS);
        if (answer.status !== 200) throw refusal(answer);
        const page = JSON.parse(answer.text) as { metadata: { continue?: string }; items: readonly ConfigMap[] };
        for (const { metadata, data } of page.items) found.set(metadata.name, data?.value ?? '');
        next = page.metadata.continue ?? '';
        if (next === '') return found;
      }
    },
    ready: async () => (await ask('GET', '/readyz')).status === 200,
    close: () => agent.destroy(),
  };
}

interface ConfigMap {
  readonly metadata: { readonly name: string; readonly uid: string };
  readonly data?: { readonly value?: string };
}

interface Answer {
  readonly status: number;
  readonly text: string;
}

function refusal({ status, text }: Answer): Error {
  return new Error(`${status} ${text.trim().slice(0, 200)}`);
}

function exchange(
  agent: Agent,
  method: string,
  url: URL,
  body: object | undefined,
  timeoutMs: number,
): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const headers = body === undefined ? {} : { 'content-type': 'application/json' };
    const sent = request(url, { method, agent, headers, signal: AbortSignal.timeout(timeoutMs) }, (answer) => {
      let text = '';
      answer.setEncoding('utf8');
      answer.on('data', (more: string) => {
        text += more;
      });
      answer.on('error', reject);
      answer.on('end', () => resolve({ status: answer.statusCode ?? 0, text }));
    });
    sent.on('error', reject);
    sent.end(body === undefined ? undefined : JSON.stringify(body));
  });
}
