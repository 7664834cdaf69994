import { observeEndpoint } from '../../checks/status/load-balancer.ts';
import { observe } from '../../checks/status/observe.ts';
import type { Logged } from '../../checks/status/types.ts';
import { CONTAINERD, HAPROXY, KEEPALIVED, KUBELET, LOCAL_HAPROXY } from '../../desired/units.ts';
import {
  type Cause,
  type Component,
  causeIn,
  complaintOf,
  kubeletExit,
  newestError,
} from '../../diagnosis/component-cause.ts';
import { crashReason, serviceError } from '../../diagnosis/exit-reason.ts';
import { nodeLogsIn } from '../../diagnosis/node-logs.ts';
import { LEADERS } from '../../facts/kube.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { runRead } from '../../ports/answer.ts';
import type { ReadCommand } from '../../ports/command.ts';
import { nodeLogs } from '../../ports/commands/node/node-logs.ts';
import { serviceLog } from '../../ports/commands/services.ts';
import type { ReadHost } from '../../ports/host.ts';
import { liveNodeNamed } from '../../state/cluster-view.ts';
import { factIfKnown, hasExited } from '../../state/fact.ts';

/** Only log lines of containers and the kubelet from this many past minutes are read. */
const MINUTES = 10;
const DAY_S = 86_400;

/** Reads what the failing programs have logged. Only machines on which something fails are asked. `ill` has the machines whose etcd fails. */
export async function gatherLogs(
  view: View,
  hosts: ReadonlyMap<HostId, ReadHost>,
  signal: AbortSignal,
  ill = new Set(observe(view).members.flatMap(({ host, healthy }) => (healthy ? [] : (host ?? [])))),
): Promise<ReadonlyMap<HostId, Logged>> {
  const asked = [...hosts].map(async ([host, connection]): Promise<[HostId, Logged][]> => {
    if (view.facts.hosts.get(host)?.machine.is !== 'known') return [];
    const read = async (command: ReadCommand): Promise<string> => {
      try {
        return (await runRead(connection, command, signal)).stdout;
      } catch {
        signal.throwIfAborted();
        return '';
      }
    };
    return [
      [host, await logsOn(view, host, [...(ill.has(host) ? (['etcd'] as const) : []), ...failingOn(view, host)], read)],
    ];
  });
  return new Map((await Promise.all(asked)).flat());
}

async function logsOn(
  view: View,
  host: HostId,
  failing: readonly Component[],
  read: (command: ReadCommand) => Promise<string>,
): Promise<Logged> {
  const units = factIfKnown(view.facts, host, 'units');
  const exits = (name: string): boolean => units !== undefined && hasExited(units.get(name));
  const isSilent = view.desired.nodes.some((node) => node.host === host && liveNodeNamed(view, node.name)?.silent);
  // A slow disk can make the endpoint fail while the member and the API server still answer keelson.
  const mayBeSlow = view.desired.members.some((one) => one.host === host) && observeEndpoint(view)?.answers === false;
  const isAsked = failing.length > 0 || exits(KUBELET) || isSilent || mayBeSlow;
  const words = nodeLogsIn(isAsked ? await read(nodeLogs(MINUTES)) : '');
  const journalOf = async (unit: string): Promise<string[]> => (await read(serviceLog(unit, DAY_S))).trim().split('\n');
  const ofKubelet = exits(KUBELET) ? await journalOf(KUBELET) : [];
  const exit = crashReason(ofKubelet) ?? (kubeletExit(words) || serviceError(ofKubelet));
  const causes = new Map<Component, Cause>();
  const errors = new Map<string, string | null>([
    ['etcd', words.running.has('etcd') ? complaintOf(words, 'etcd') : null],
    [KUBELET, exits(KUBELET) ? exit : isSilent ? newestError(words.complaints) : null],
  ]);
  for (const component of failing) {
    const cause = causeIn(words, host, '', [component]);
    if (cause !== null) causes.set(component, cause);
  }
  for (const unit of [CONTAINERD, HAPROXY, KEEPALIVED, LOCAL_HAPROXY].filter(exits))
    errors.set(unit, serviceError(await journalOf(unit)));
  const slow = causes.size === 0 && words.slowSync !== undefined ? { slowSync: words.slowSync } : {};
  return { causes, ...slow, errors: new Map([...errors].flatMap(([name, said]) => (said ? [[name, said]] : []))) };
}

/** Returns a control plane's API server if it is not ready, and otherwise its other components that do not run. */
function failingOn({ facts }: View, host: HostId): readonly Component[] {
  const server = facts.kube.is === 'known' ? facts.kube.value.servers.get(host) : undefined;
  if (server === undefined) return [];
  if (server.is !== 'ok' || !server.ready) return ['kube-apiserver'];
  const running = factIfKnown(facts, host, 'node')?.componentArguments;
  return running === undefined ? [] : LEADERS.filter((name) => (running.get(name) ?? []).length === 0);
}
