import { rm } from 'node:fs/promises';
import { connect, type NetConnectOpts } from 'node:net';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { makePrivateFolder } from '../files/private-folder.ts';
import { type KubectlAccess, type Running, startKubectl } from './kubectl.ts';

export interface KubectlProxy {
  /** Opens a stream to the cluster's API, without TLS, because kubectl adds TLS and the credentials. */
  readonly dialApi: (signal: AbortSignal) => Promise<Duplex>;
  /** Opens a stream to a port of a pod. Streams with the same `purpose` share a port forward. */
  readonly dialPod: (
    pod: { namespace: string; name: string },
    port: number,
    signal: AbortSignal,
    purpose?: string,
  ) => Promise<Duplex>;
  readonly close: () => Promise<void>;
}

/**
 * Connects to a cluster through the user's own kubectl, with its contexts, plug-ins, tokens and proxies. `kubectl proxy` listens on a socket in a directory that
 * only this user can open.
 */
export async function startKubectlProxy(access: KubectlAccess): Promise<KubectlProxy> {
  const folder = await makePrivateFolder();
  const path = join(folder, 'api');
  const forwards = new Map<string, Promise<Running>>();
  let api: Running | null = null;
  const close = async (): Promise<void> => {
    api?.end();
    for (const forward of forwards.values()) (await forward.catch(() => null))?.end();
    await rm(folder, { recursive: true, force: true });
  };
  try {
    api = await startKubectl(['proxy', '--unix-socket', path], access, folder);
  } catch (error) {
    await close();
    throw error;
  }

  /** Returns the port forward to a pod. Restarts the forward if its kubectl has exited, for example because the pod was replaced. */
  async function forwardTo(key: string, args: readonly string[]): Promise<Running> {
    const known = await forwards.get(key)?.catch(() => null);
    if (known?.isRunning() === true) return known;
    const started = startKubectl(args, access);
    forwards.set(key, started);
    return started;
  }

  return {
    dialApi: (signal) => open({ path }, signal),
    dialPod: async ({ namespace, name }, port, signal, purpose = '') => {
      const args = ['port-forward', '--address', '127.0.0.1', '--namespace', namespace, `pod/${name}`, `:${port}`];
      const { ready } = await forwardTo(`${namespace}/${name}:${port} ${purpose}`, args);
      // kubectl prints: Forwarding from 127.0.0.1:41237 -> 2379
      const local = Number(/127\.0\.0\.1:(\d+)/.exec(ready)?.[1]);
      return open({ host: '127.0.0.1', port: local }, signal);
    },
    close,
  };
}

function open(to: NetConnectOpts, signal: AbortSignal): Promise<Duplex> {
  return new Promise((resolve, reject) => {
    const stream = connect({ ...to, signal } as NetConnectOpts);
    stream.once('error', reject);
    stream.once('connect', () => {
      stream.off('error', reject);
      stream.on('error', () => undefined);
      resolve(stream);
    });
  });
}
