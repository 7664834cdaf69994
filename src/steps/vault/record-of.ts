import type { DesiredMachine } from '../../desired/types.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { type InventoryHost, type InventoryLogin, recordedHosts } from '../../ports/vault.ts';
import { isDestroyed } from '../../state/etcd/destroyed.ts';

export function recordOf(
  view: View,
  { id, address, role }: DesiredMachine,
  machineId = machineIdOf(view, id),
): InventoryHost {
  const { spec } = view.desired.config;
  const ssh = spec.hosts.find(({ name }) => name === id)?.ssh;
  const own = ssh === undefined ? {} : loginDifferences(ssh, spec.ssh);
  const destroyed = isDestroyed(view, id) ? { destroyed: true as const } : {};
  return {
    name: id,
    address,
    machineId,
    roles: [role],
    ...destroyed,
    ...(Object.keys(own).length === 0 ? {} : { ssh: own }),
  };
}

/** Returns the machine-id. If the machine has become unreachable during the apply, the machine-id comes from the vault. */
function machineIdOf({ facts: { hosts, vault } }: View, id: HostId): string {
  const fact = hosts.get(id)?.machine;
  if (fact?.is === 'known') return fact.value.machineId;
  const recorded = vault.is === 'known' && vault.value.is === 'open' ? recordedHosts(vault.value) : [];
  const before = recorded.find(({ name }) => name === id);
  if (before !== undefined) return before.machineId;
  throw new KeelsonError('host.unreachable', `the machine-id of ${id} could not be read`, { host: id });
}

const LOGIN = ['address', 'user', 'port', 'identityFile', 'proxyJump'] as const;

/**
 * Returns the machine's SSH settings that differ from the common ones. The vault records them, so that keelson can still connect after the machine is deleted
 * from cluster.yaml.
 */
function loginDifferences(own: InventoryLogin, common: InventoryLogin): InventoryLogin {
  return Object.fromEntries(LOGIN.filter((name) => own[name] !== common[name]).map((name) => [name, own[name]]));
}
