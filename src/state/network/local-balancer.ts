import { LOCAL_PLACE } from '../../config/fields/local-endpoint.ts';
import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import type { FileSpec } from '../../model/file.ts';
import type { HostId } from '../../model/ids.ts';
import { type HaproxyServer, haproxyBackends } from '../../render/haproxy.ts';
import { localHaproxyConfig, localHaproxyUnit } from '../../render/local-haproxy.ts';
import { apiPortOf } from '../adoption/own-proxies.ts';
import { inheritedPlaces } from '../adoption/proxy-port.ts';
import { factIfKnown } from '../fact.ts';
import { isUnreachable } from '../nodes/leaving-machine.ts';
import { isMarked } from '../owner.ts';

// `loadBalancer: { kind: local }` gives each node a haproxy of its own, which lists all API servers.

export const LOCAL_BALANCER_FILES: readonly string[] = [paths.localHaproxyConfig, paths.localHaproxyUnit];

/** Whether keelson has set up a local load balancer on the node. cluster.yaml may no longer ask for it. */
export function hasLocalBalancer({ facts }: View, on: HostId): boolean {
  const files = factIfKnown(facts, on, 'files');
  return files !== undefined && LOCAL_BALANCER_FILES.some((path) => isMarked(files, path));
}

/** Returns the API servers in the node's present configuration; null if it has none. */
export function listedServers({ facts }: View, on: HostId): readonly HaproxyServer[] | null {
  const config = factIfKnown(facts, on, 'files')?.text.get(paths.localHaproxyConfig);
  return config === undefined ? null : haproxyBackends(config);
}

/**
 * Returns the API servers that the node must list. A control plane that leaves stays listed until a step drops it, because its successors may not serve yet.
 * A dead one is dropped at once.
 */
export function wantedServers(view: View, on: HostId, former?: 'drop'): readonly HaproxyServer[] {
  const listed = listedServers(view, on);
  const leaving = (former === 'drop' ? [] : view.desired.leaving)
    .filter(({ host, role, replaced }) => role === 'control-plane' && !replaced && !isUnreachable(view, host))
    .filter(({ host }) => listed === null || listed.some(({ name }) => name === host))
    .map(({ host, address }) => ({ name: host, address, port: apiPortOf(view) }));
  return [...(view.desired.localBalancer?.servers ?? []), ...leaving];
}

/** Returns the files of the node's haproxy. It listens at the endpoint, and at `places`. */
export function localBalancerFiles(
  view: View,
  on: HostId,
  former?: 'drop',
  places = inheritedPlaces(view, on),
): { config: FileSpec; unit: FileSpec } {
  const servers = wantedServers(view, on, former);
  const content = localHaproxyConfig({ binds: [LOCAL_PLACE, ...places], servers, socket: paths.localHaproxySocket });
  return {
    config: { path: paths.localHaproxyConfig, mode: '644', content },
    unit: { path: paths.localHaproxyUnit, mode: '644', content: localHaproxyUnit(paths.localHaproxyConfig) },
  };
}
