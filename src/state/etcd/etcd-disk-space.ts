import type { DataDirectoryFact, View } from '../../facts/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { size } from '../../model/text.ts';
import { isBootstrapped } from '../../ports/vault.ts';
import { factIfKnown } from '../fact.ts';

/**
 * Returns a finding when the disk is too full, or read-only, for etcd to start. etcd would exit at once, perhaps without any log, because the log needs free
 * disk space too.
 */
export function lacksSpace({ facts, desired }: View, host: HostId): Finding | null {
  // Before the bootstrap, the preflight checks report missing disk space instead.
  if (!isBootstrapped(desired.cluster.phase)) return null;
  const data = factIfKnown(facts, host, 'etcdData');
  return data !== undefined ? fullDisk(data, host) : null;
}

export function fullDisk({ full }: DataDirectoryFact, host: HostId): Finding | null {
  if (full === undefined) return null;
  if (!full.writable) {
    const message = `${full.mount} on ${host}, which holds etcd’s data, is read-only`;
    const action = `Check the kernel’s log on ${host} for disk errors (journalctl -k), and repair any that it shows. Then mount ${full.mount} read-write.`;
    return finding('check.file-system', 'error', message, { host, action });
  }
  const message = `${full.mount} on ${host} has ${size(full.availableBytes)} free: etcd cannot write its log there`;
  return finding('host.disk-full', 'error', message, { host });
}
