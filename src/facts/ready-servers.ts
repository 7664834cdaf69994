import type { HostId } from '../model/ids.ts';
import type { View } from './types.ts';

/** Returns the machines whose API server was ready when the view was read. */
export function readyServers({ facts: { kube } }: View): readonly HostId[] {
  const servers = kube.is === 'known' ? [...kube.value.servers] : [];
  return servers.filter(([, server]) => server.is === 'ok' && server.ready).map(([host]) => host);
}
