import { once } from 'node:events';
import { connect } from 'node:net';
import { OPERATOR } from '../model/ids.ts';
import type { KubeVisitor } from '../ports/kube-api.ts';
import { accepts } from './accepts.ts';
import type { Dial } from './connection.ts';

const LIMIT_MS = 2_000;

/** Whether the API server at this URL answers 401 to the client. Connects directly, as kubectl does. False if there is no answer in time. */
export async function endpointRefuses(server: string, client: KubeVisitor['client']): Promise<boolean> {
  const dial: Dial = async (_host, signal) => {
    const { hostname, port } = new URL(server);
    const socket = connect({ host: hostname.replace(/^\[|\]$/g, ''), port: Number(port || 443), signal });
    await once(socket, 'connect');
    return socket;
  };
  return !(await accepts(dial, { on: OPERATOR, signal: AbortSignal.timeout(LIMIT_MS) }, { client }).catch(() => true));
}
