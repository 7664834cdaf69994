import { KeelsonError } from '../model/errors.ts';
import type { HostId } from '../model/ids.ts';
import { recordedKeys } from './ssh-config.ts';
import type { SshTarget } from './ssh-target.ts';

/** Returns the error for an address at which another machine of the cluster answers; null if the fingerprints in `shown` match no other machine's host key. */
export function swappedAddress(
  host: HostId,
  shown: string,
  { hosts, recorded }: { hosts: readonly SshTarget[]; recorded: string },
): KeelsonError | null {
  const other = hosts.find(
    (target) =>
      target.id !== host && recordedKeys(target, recorded).some(({ fingerprint }) => shown.includes(fingerprint)),
  );
  if (other === undefined) return null;
  return new KeelsonError(
    'host.key-changed',
    `the machine at the address of ${host} shows the host key of ${other.id}`,
    {
      host,
      action: `${other.id} has probably got this address, for example from DHCP. Give each machine its own address back. If ${host} is a copy of ${other.id}, give it new host keys.`,
    },
  );
}
