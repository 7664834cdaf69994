import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { OPERATOR } from '../model/ids.ts';
import type { KubeVisitor } from '../ports/kube-api.ts';
import { accepts } from './accepts.ts';
import type { Dial } from './connection.ts';

const LIMIT_MS = 2_000;

/** Whether the API server at this URL answers 401 to the client. Connects directly, as kubectl does. False if there is no answer in time. */
export async function endpointRefuses(server: string, client: KubeVisitor['client']): Promise<boolean> {
  const dial: Dial = (_host, signal) => connectTo(server, signal);
  return !(await accepts(dial, { on: OPERATOR, signal: AbortSignal.timeout(LIMIT_MS) }, { client }).catch(() => true));
}

/** Returns the first of `servers` that accepts a connection; undefined if none does. */
export async function firstListening(servers: readonly string[]): Promise<string | undefined> {
  const listens = servers.map((server) =>
    connectTo(server, AbortSignal.timeout(LIMIT_MS)).then(
      (socket) => Boolean(socket.destroy()),
      () => false,
    ),
  );
  for (const [n, server] of servers.entries()) if (await listens[n]) return server;
  return undefined;
}

async function connectTo(server: string, signal: AbortSignal): Promise<Socket> {
  const { hostname, port } = new URL(server);
  const socket = connect({ host: hostname.replace(/^\[|\]$/g, ''), port: Number(port || 443), signal });
  await once(socket, 'connect');
  return socket;
}
