import { KeelsonError } from '../model/errors.ts';
import type { HostId } from '../model/ids.ts';
import { runRead } from '../ports/answer.ts';
import { narrowLinks } from '../ports/commands/etcd/narrow-links.ts';
import type { ReadHost } from '../ports/host.ts';
import type { View } from './types.ts';

/** The machines of two etcd members, between which large packets are lost. */
export type NarrowLink = readonly [from: HostId, to: HostId];

/** Tests full-size packets to and from each voter that answers, but cannot read through the quorum. Other links are spared, because etcd logs each test. */
export async function gatherNarrowLinks(
  { desired, facts }: View,
  hosts: ReadonlyMap<HostId, ReadHost>,
  signal: AbortSignal,
): Promise<readonly NarrowLink[]> {
  const answering = desired.members.flatMap(({ host, address }) => {
    const own = facts.etcd.is === 'known' ? facts.etcd.value.endpoints.get(host) : undefined;
    if (own?.status.is !== 'ok') return [];
    return [{ host, address, isIll: own.linearizableRead.is === 'failed' && !own.status.value.isLearner }];
  });
  const tested = answering.map(async (from): Promise<NarrowLink[]> => {
    const others = answering.filter((to) => to !== from && (from.isIll || to.isIll));
    const host = hosts.get(from.host);
    if (host === undefined || others.length === 0 || facts.hosts.get(from.host)?.machine.is !== 'known') return [];
    const command = narrowLinks(
      desired.config.spec.etcd.ports.peer,
      others.map(({ address }) => address),
    );
    try {
      const lost = (await runRead(host, command, signal)).stdout.split('\n');
      return others.flatMap((to) => (lost.includes(to.address) ? [[from.host, to.host]] : []));
    } catch (error) {
      // Other findings report a machine that does not answer.
      if (error instanceof KeelsonError) return [];
      throw error;
    }
  });
  return (await Promise.all(tested)).flat();
}
