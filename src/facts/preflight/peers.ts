import { patienceOf } from '../../config/patience.ts';
import { ETCD_SERVICE } from '../../desired/installers.ts';
import { paths } from '../../desired/paths.ts';
import type { HostId } from '../../model/ids.ts';
import { reachPeers } from '../../ports/commands/preflight/preflight.ts';
import { appliedInventory } from '../inventory.ts';
import { defineProbe, lines, only, type Probe, UnreadableFact } from '../probe.ts';
import type { View } from '../types.ts';
import type { PeersFact, Reach } from './types.ts';

/**
 * Makes the etcd machines test each other's peer port. Only reachable machines take part. keelson cannot start a listener on an unreachable machine, so a
 * failed connection to it would prove nothing.
 */
export function peersProbe(view: View, takingPart: ReadonlySet<HostId>): Probe<PeersFact> {
  return defineProbe<PeersFact>({
    commands: (desired, on) => {
      const own = desired.hosts.get(on)?.member;
      if (own === undefined) return [];
      const others = desired.members.filter((m) => m.host !== on && takingPart.has(m.host)).map((m) => m.address);
      const listen = !belongsToEtcd(view, on);
      const { peer } = desired.config.spec.etcd.ports;
      return [reachPeers({ address: own.address, listen }, peer, others, patienceOf(desired.config).answers)];
    },
    parse: (results, desired, on) => {
      const result = only(results);
      const found = new Map<string, Reach>();
      for (const line of lines(result.stdout)) {
        const [kind, address = '', state, why = ''] = line.split('|');
        if (kind !== 'peer') continue;
        found.set(address, state === 'ok' ? { is: 'reached' } : { is: 'failed', why: why || 'no answer' });
      }
      const own = desired.hosts.get(on)?.member.address ?? '';
      const self = found.get(own);
      if (self === undefined)
        throw new UnreadableFact(
          result.stderr.trim().split('\n').at(-1) || 'the machine did not run the connection test',
        );
      found.delete(own);
      return { self, others: found };
    },
  });
}

/**
 * Whether the machine has etcd's static pod manifest or, in an adopted cluster, etcd's systemd service. If so, keelson's connection test does not listen on
 * etcd's peer port. This holds even while etcd is down, because etcd may be starting and need the port.
 */
export function belongsToEtcd(view: View, on: HostId): boolean {
  const { files, units } = view.facts.hosts.get(on) ?? {};
  // keelson reads the state of etcd.service only in an adopted cluster. If the machine has not joined the cluster yet, its etcd.service belongs to somebody
  // else.
  const isKnown = appliedInventory(view)?.hosts.some(({ name }) => name === on) === true;
  if (isKnown && units?.is === 'known' && units.value.get(ETCD_SERVICE)?.loaded === true) return true;
  const manifest = files?.is === 'known' ? files.value.at.get(paths.manifest) : undefined;
  return manifest !== undefined && manifest.is !== 'absent';
}
