import type { Duplex } from 'node:stream';
import { API_SERVER_PORT } from '../../desired/kubeadm-cluster.ts';
import { NOT_ASKED } from '../../facts/preflight/gather.ts';
import type { ForwardingFact } from '../../facts/preflight/types.ts';
import type { Fact, View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';

/** Opens a stream from a machine to an address and port that the machine can reach. */
export type Dial = (host: HostId, address: string, port: number, signal: AbortSignal) => Promise<Duplex>;

/** How long to wait for an error on a forwarded connection. sshd refuses a forbidden forward at once, so no error within this time means that it is allowed. */
const SILENCE_MS = 1_000;

/** Error codes that show that the machine tried to open the forwarded connection, which proves that sshd allows forwarding. */
const TRIED = new Set(['ECONNREFUSED', 'ETIMEDOUT', 'EHOSTUNREACH', 'ENETUNREACH']);

/**
 * Tests whether sshd allows TCP forwarding, by opening a forward to the port of etcd or of the API server. This works even if nothing listens on the port yet.
 * The test is skipped if etcd or the API server has already answered through a forward.
 */
export async function tryForward(
  view: View,
  host: HostId,
  dial: Dial | null,
  signal: AbortSignal,
): Promise<Fact<ForwardingFact>> {
  const known = (value: ForwardingFact): Fact<ForwardingFact> => ({ is: 'known', value, at: '' });
  const endpoint = view.facts.etcd.is === 'known' ? view.facts.etcd.value.endpoints.get(host) : undefined;
  if (endpoint?.status.is === 'ok') return known({ is: 'works' });
  const server = view.facts.kube.is === 'known' ? view.facts.kube.value.servers.get(host) : undefined;
  if (server?.is === 'ok') return known({ is: 'works' });
  const place = askedThere(view, host);
  // keelson never connects to ports on a worker, so a worker's sshd need not allow forwarding.
  if (place === null) return NOT_ASKED;
  if (dial === null) return { is: 'unknown', because: 'nothing here forwards connections' };
  const limit = AbortSignal.any([signal, AbortSignal.timeout(10_000)]);
  try {
    const stream = await dial(host, place.address, place.port, limit);
    const failure = await firstFailure(stream);
    if (failure === null || TRIED.has(failure.code)) return known({ is: 'works' });
    if (failure.code === 'EACCES') return known({ is: 'refused', why: failure.text });
    return { is: 'unknown', because: failure.text };
  } catch (error) {
    signal.throwIfAborted();
    return { is: 'unknown', because: error instanceof Error ? error.message : String(error) };
  }
}

/** Returns the address and port that keelson connects to on a machine: those of its etcd, else of its API server. */
function askedThere({ desired }: View, host: HostId): { address: string; port: number } | null {
  const { etcd, controlPlane } = desired.config.spec;
  const member = desired.hosts.get(host)?.member;
  if (member !== undefined) return { address: member.address, port: etcd.ports.client };
  const node = desired.nodes.find((n) => n.host === host);
  if (node?.role !== 'control-plane') return null;
  return { address: node.address, port: controlPlane?.apiServerPort ?? API_SERVER_PORT };
}

async function firstFailure(stream: Duplex): Promise<{ code: string; text: string } | null> {
  try {
    return await new Promise((resolve) => {
      const timer = setTimeout(resolve, SILENCE_MS, null);
      const settle = (failure: { code: string; text: string } | null): void => {
        clearTimeout(timer);
        resolve(failure);
      };
      stream.once('data', () => settle(null));
      stream.once('end', () => settle(null));
      stream.once('error', (error: Error & { code?: string }) =>
        settle({ code: error.code ?? '', text: error.message }),
      );
    });
  } finally {
    stream.on('error', () => undefined).destroy();
  }
}
