import { Agent, request } from 'node:https';
import { isIPv6 } from 'node:net';
import type { Machine } from '../../lab/index.ts';

// A client of etcd's JSON gateway, over HTTPS from this computer. It shares no code with keelson's own client, so that tests can compare the two.

export interface GatewayMember {
  readonly id: string;
  readonly name: string;
  readonly isLearner: boolean;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
}

export interface GatewayStatus {
  readonly clusterId: string;
  readonly memberId: string;
  /** The id of the leader, or '0' when the member sees none. */
  readonly leader: string;
  readonly version: string;
}

/** A client of one member. Each request rejects unless it gets a good answer in time. */
export interface EtcdGateway {
  readonly name: string;
  readonly put: (key: string, value: string) => Promise<void>;
  readonly remove: (key: string) => Promise<void>;
  /** Returns all keys with a prefix and their values, by quorum, or from this member's own data if `serializable`. */
  readonly list: (prefix: string, serializable?: boolean) => Promise<ReadonlyMap<string, string>>;
  readonly status: () => Promise<GatewayStatus>;
  readonly members: () => Promise<readonly GatewayMember[]>;
  /** Returns the hash of everything up to a revision, in words that also name the compacted revision. */
  readonly hash: (revision: string) => Promise<string>;
  readonly revision: () => Promise<string>;
  /** Lets all members go back to an older minor version: `3.5`. */
  readonly letGoBack: (to: string) => Promise<void>;
  /** Forgets what keys were before a revision. */
  readonly compact: (revision: string) => Promise<void>;
  readonly close: () => void;
}

export interface ClientCredentials {
  readonly ca: string;
  /** Without certificate and key the client is anonymous. */
  readonly cert?: string;
  readonly key?: string;
}

/** Returns the credentials with which a machine asks its own etcd. All members of the cluster accept them. */
export async function clientCredentials(machine: Machine): Promise<ClientCredentials> {
  const pki = '/etc/kubernetes/pki/etcd';
  const [ca, cert, key] = await Promise.all([
    machine.readFile(`${pki}/ca.crt`),
    machine.readFile(`${pki}/healthcheck-client.crt`),
    machine.readFile(`${pki}/healthcheck-client.key`),
  ]);
  return { ca, cert, key };
}

const base64 = (text: string): string => Buffer.from(text).toString('base64');
const plain = (text: string): string => Buffer.from(text, 'base64').toString('utf8');

export function etcdGateway(
  name: string,
  address: string,
  credentials: ClientCredentials,
  options: { readonly port?: number; readonly timeoutMs?: number } = {},
): EtcdGateway {
  const agent = new Agent({ keepAlive: true, maxSockets: 8, ...credentials });
  const base = `https://${isIPv6(address) ? `[${address}]` : address}:${options.port ?? 2379}`;
  const ask = async (path: string, question: object): Promise<Answer> => {
    const { status, text } = await post(agent, `${base}${path}`, question, options.timeoutMs ?? 4_000);
    if (status !== 200) throw new Error(`${name}: ${path}: ${status} ${text.trim()}`);
    return JSON.parse(text) as Answer;
  };
  return {
    name,
    put: async (key, value) => {
      await ask('/v3/kv/put', { key: base64(key), value: base64(value) });
    },
    remove: async (key) => {
      await ask('/v3/kv/deleterange', { key: base64(key) });
    },
    list: async (prefix, serializable = false) => {
      const answer = await ask('/v3/kv/range', { key: base64(prefix), range_end: base64(endOf(prefix)), serializable });
      return new Map((answer.kvs ?? []).map((kv) => [plain(kv.key), plain(kv.value ?? '')]));
    },
    status: async () => {
      const answer = await ask('/v3/maintenance/status', {});
      return {
        clusterId: answer.header.cluster_id,
        memberId: answer.header.member_id,
        leader: answer.leader ?? '0',
        version: answer.version ?? '',
      };
    },
    members: async () => {
      const { members = [] } = await ask('/v3/cluster/member/list', {});
      return members.map((m) => ({
        id: BigInt(m.ID).toString(16),
        name: m.name ?? '',
        isLearner: m.isLearner === true,
        peerUrls: m.peerURLs ?? [],
        clientUrls: m.clientURLs ?? [],
      }));
    },
    hash: async (revision) => {
      const { hash, compact_revision: compacted = '-1' } = await ask('/v3/maintenance/hashkv', { revision });
      return `${hash} from ${compacted} to ${revision}`;
    },
    compact: async (revision) => {
      await ask('/v3/kv/compaction', { revision, physical: true });
    },
    revision: async () => (await ask('/v3/kv/range', { key: base64('\0'), count_only: true })).header.revision ?? '0',
    letGoBack: async (to) => {
      await ask('/v3/maintenance/downgrade', { action: 'ENABLE', version: to });
    },
    close: () => agent.destroy(),
  };
}

/** 64-bit numbers are strings in the gateway's JSON. */
interface Answer {
  readonly header: { cluster_id: string; member_id: string; revision?: string };
  readonly kvs?: readonly { key: string; value?: string }[];
  readonly leader?: string;
  readonly version?: string;
  readonly hash?: number;
  readonly compact_revision?: string;
  readonly members?: readonly {
    ID: string;
    name?: string;
    isLearner?: boolean;
    peerURLs?: string[];
    clientURLs?: string[];
  }[];
}

/** Returns the first key after all that begin with the prefix, which has to be ASCII. */
function endOf(prefix: string): string {
  return prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
}

function post(agent: Agent, url: string, body: object, timeoutMs: number): Promise<{ status: number; text: string }> {
  return new Promise((resolve, reject) => {
    const signal = AbortSignal.timeout(timeoutMs);
    const asked = request(url, { method: 'POST', agent, signal }, (answer) => {
      let text = '';
      answer.setEncoding('utf8');
      answer.on('data', (more: string) => {
        text += more;
      });
      answer.on('error', reject);
      answer.on('end', () => resolve({ status: answer.statusCode ?? 0, text }));
    });
    asked.on('error', reject);
    asked.end(JSON.stringify(body));
  });
}
