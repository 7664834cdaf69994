import { parseEndpoint } from '../../config/fields/address.ts';
import { controlPlaneEndpoint, kubeadmClusterOf } from '../../desired/kubeadm-cluster.ts';
import { paths } from '../../desired/paths.ts';
import { appliedInventory } from '../../facts/inventory.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { parseIp } from '../../model/ip.ts';
import { rememberedByIdentity } from '../../model/memoize.ts';
import { needsConversion } from '../adoption/conversion.ts';
import { isLocalhost } from '../adoption/own-proxies.ts';
import { countsInVain } from '../etcd/lost-member.ts';
import { currentLists } from '../etcd/member-lists.ts';
import { presentMembers } from '../etcd/new-member.ts';
import { restoredOn } from '../etcd/restored-on.ts';
import { factIfKnown } from '../fact.ts';

// A relocation is a change of addresses that the ordinary steps cannot follow: that of a control plane, of a load balancer machine, or of all members of etcd
// that still have their data.

export interface Move {
  host: HostId;
  address: string;
  /** The old addresses, the latest first. There are several if the machine has moved again during a relocation. */
  from: readonly string[];
  /** Whether the vault has the new address. keelson changes no machine before that. */
  hasBegun: boolean;
}

/** Returns the machines of a pending relocation; empty if there is none. */
export const movesIn = rememberedByIdentity((view: View): readonly Move[] => {
  const { machines, cluster, controlPlanes } = view.desired;
  const known = new Map(appliedInventory(view)?.hosts.map((host) => [host.name, host]));
  const moves = machines.flatMap(({ id, address, role }) => {
    const old = known.get(id);
    if (old === undefined || old.replaced === true) return [];
    const from = [old.address, ...(old.movedFrom ?? [])].filter((one) => one !== address);
    return from.length === 0 ? [] : [{ host: id, role, address, from, hasBegun: old.address === address }];
  });
  if (moves.length === 0 || cluster.seed !== null || restoredOn(view) !== undefined || needsConversion(view)) return [];
  if (moves.some(({ host }) => controlPlanes.has(host))) return moves;
  const members = presentMembers(view).map(({ host }) => host);
  const moved = members.filter((on) => moves.some(({ host }) => host === on));
  // Moved members find each other only through one that stays, and a member without usable data does not start.
  const isPending =
    moves.some(({ host, role }) => role === 'load-balancer' || known.get(host)?.movedFrom !== undefined) ||
    (moved.length > 1 && members.every((on) => moved.includes(on) || countsInVain(view, on)));
  return isPending ? moves.filter(({ role }) => role !== 'worker') : [];
});

export function isRelocating(view: View): boolean {
  return movesIn(view).length > 0;
}

export function moveOf(view: View, on: HostId): Move | undefined {
  return movesIn(view).find(({ host }) => host === on);
}

export function movedMembers(view: View): readonly Move[] {
  return view.desired.members.flatMap(({ host }) => moveOf(view, host) ?? []);
}

/** Whether members need their old addresses to form a quorum. Two members connect if one of them knows the other's address. */
export function needsOldAddresses(view: View): boolean {
  return movedMembers(view).length > 1 && currentLists(view).length === 0;
}

/** Whether all of the cluster's machines with this role have moved. */
export function haveAllMoved(view: View, role: 'control-plane' | 'etcd'): boolean {
  const all = (appliedInventory(view)?.hosts ?? []).filter(
    ({ name, roles, replaced }) =>
      roles.includes(role) && replaced !== true && view.desired.machines.some(({ id }) => id === name),
  );
  return all.length > 0 && all.every(({ name }) => moveOf(view, name) !== undefined);
}

const ADDRESS = /(?<![\w.])\d+(?:\.\d+){3}(?![\w.])|(?<![\w:])[\da-f]*(?::[\da-f]*){2,}(?![\w:])/g;

/** Whether the machines that answer have all been moved already, so that only an old copy of the vault still has other addresses. */
export function isOnlyVaultBehind(view: View): boolean {
  const seen = (appliedInventory(view)?.hosts ?? []).flatMap(({ name, address: old }) => {
    const { address = old, role } = view.desired.machines.find(({ id }) => id === name) ?? {};
    const files = factIfKnown(view.facts, name, 'files');
    if (address === old || role === 'worker' || files === undefined) return [];
    const texts = [paths.kubeletFlags, paths.manifest, paths.keepalivedConfig].map((path) => files.text.get(path));
    const named = new Set(texts.join('\n').match(ADDRESS));
    return named.has(address) && !named.has(old);
  });
  return seen.length > 0 && !seen.includes(false);
}

/** Replaces each old address in a text. */
export function withNewAddresses(view: View, text: string): string {
  return text.replace(ADDRESS, (old) => movesIn(view).find(({ from }) => from.includes(old))?.address ?? old);
}

/**
 * Returns the URL that a client of `server` needs after the relocation. If all control planes have moved, nobody uses the old endpoint any more, so its clients
 * get the one from cluster.yaml at once.
 */
export function movedServer(view: View, server: string): string {
  const moved = withNewAddresses(view, server);
  const { config, nodes } = view.desired;
  const place = parseEndpoint(moved.replace(/^https:\/\/|\/$/g, ''));
  if (place === null || isLocalhost(moved) || !haveAllMoved(view, 'control-plane')) return moved;
  const stillLeads =
    nodes.some(({ name, address }) => [name, address].includes(place.host)) ||
    (parseIp(place.host) === null && kubeadmClusterOf(config).apiServer.certSANs.includes(place.host));
  return stillLeads ? moved : `https://${controlPlaneEndpoint(config)}`;
}
