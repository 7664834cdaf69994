import { KUBELET } from '../../desired/units.ts';
import { type Cause, causeIn } from '../../diagnosis/component-cause.ts';
import { lastWords } from '../../diagnosis/last-words.ts';
import { type NodeWords, nodeWordsIn } from '../../diagnosis/node-words.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { ask } from '../../ports/answer.ts';
import { nodeWords } from '../../ports/commands/node/node-words.ts';
import type { ReadHost } from '../../ports/host.ts';

/** The components that can be the root cause when an API server is not ready. The other components only fail as a consequence. */
const CAUSES = ['etcd', 'kube-apiserver'] as const;

/** Only kubelet log lines from this many past minutes are read. */
const MINUTES = 10;

/** Diagnoses why API servers are not ready, from the last log lines of their stopped containers. Only reachable machines with an unready API server are read. */
export async function componentCauses(
  { desired, facts }: View,
  hosts: ReadonlyMap<HostId, ReadHost>,
  signal: AbortSignal,
): Promise<ReadonlyMap<HostId, Cause>> {
  const servers = facts.kube.is === 'known' ? facts.kube.value.servers : new Map();
  const asked = desired.nodes.map(async ({ host, role }): Promise<[HostId, Cause][]> => {
    const server = servers.get(host);
    const connection = hosts.get(host);
    const known = facts.hosts.get(host)?.machine.is === 'known';
    if (role !== 'control-plane' || server === undefined || !known || connection === undefined) return [];
    if (server.is === 'ok' && server.ready) return [];
    const words = await wordsOf(connection, signal);
    const cause = words === null ? null : causeIn(words, host, '', CAUSES);
    return cause === null ? [] : [[host, cause]];
  });
  return new Map((await Promise.all(asked)).flat());
}

/** Reads the last error of each kubelet that systemd restarts again and again. */
export async function kubeletErrorsOf(
  { facts }: View,
  hosts: ReadonlyMap<HostId, ReadHost>,
  signal: AbortSignal,
): Promise<ReadonlyMap<HostId, string>> {
  const asked = [...hosts].map(async ([host, connection]): Promise<[HostId, string][]> => {
    const units = facts.hosts.get(host)?.units;
    const unit = units?.is === 'known' ? units.value.get(KUBELET) : undefined;
    if (unit?.active !== 'activating' && unit?.crashLoops !== true) return [];
    const error = lastWords((await wordsOf(connection, signal))?.complaints ?? []);
    return error === '' ? [] : [[host, error]];
  });
  return new Map((await Promise.all(asked)).flat());
}

async function wordsOf(connection: ReadHost, signal: AbortSignal): Promise<NodeWords | null> {
  try {
    return nodeWordsIn((await ask(connection, nodeWords(MINUTES), signal)).stdout);
  } catch {
    signal.throwIfAborted();
    return null;
  }
}
