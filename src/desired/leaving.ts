import { memberRole } from '../config/members.ts';
import type { ClusterConfig } from '../config/schema.ts';
import type { InventoryHost, VaultState } from '../ports/vault.ts';
import { isBootstrapped, recordedHosts } from '../ports/vault.ts';
import { memberUrls } from './members.ts';
import type { Leaving } from './types.ts';

/**
 * Returns the machines that must leave the cluster: the vault knows them, but cluster.yaml no longer lists them. This includes machines whose join was not
 * completed. No machine leaves during the first apply. That apply keeps the machines with which it began, and the next apply removes the unlisted ones.
 */
export function leavingOf(config: ClusterConfig, vault: VaultState): readonly Leaving[] {
  if (vault.is !== 'open' || vault.inventory === undefined || !isBootstrapped(vault.identity.etcd.phase)) return [];
  const applied = vault.inventory.hosts;
  const listed = new Set<string>(config.spec.hosts.map(({ name }) => name));
  return recordedHosts(vault).flatMap((recorded): Leaving[] => {
    const replaced = listed.has(recorded.name);
    // A recorded machine whose name is still in cluster.yaml leaves the cluster only if a new machine has replaced it under that name.
    const host = replaced ? applied.find(({ name }) => name === recorded.name) : recorded;
    const role = host === undefined ? null : roleOf(host);
    if (host === undefined || role === null || (replaced && host.replaced !== true)) return [];
    const { name, address, machineId } = host;
    return [{ host: name, address, machineId, role, replaced, member: memberOf(config, host, role) }];
  });
}

const ROLES = ['control-plane', 'worker', 'load-balancer', 'etcd'] as const;

function roleOf({ roles }: InventoryHost): Leaving['role'] | null {
  return ROLES.find((role) => roles.includes(role)) ?? null;
}

function memberOf({ spec }: ClusterConfig, { name, address }: InventoryHost, role: Leaving['role']): Leaving['member'] {
  if (role !== memberRole(spec.etcd)) return null;
  return { host: name, name, address, ...memberUrls(address, spec.etcd.ports) };
}
