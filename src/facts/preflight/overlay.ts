import { patienceOf } from '../../config/patience.ts';
import type { Node } from '../../desired/nodes.ts';
import type { HostId } from '../../model/ids.ts';
import { rememberedByIdentity } from '../../model/memoize.ts';
import { exchangeDatagrams } from '../../ports/commands/preflight/datagrams.ts';
import { defineProbe, lines, only, type Probe } from '../probe.ts';
import type { View } from '../types.ts';
import type { OverlayFact } from './types.ts';

/**
 * The new nodes are arranged in a ring. Each node sends test datagrams to this many neighbours on each side. That is enough to detect a network partition,
 * because a partition always separates some neighbours.
 */
const NEIGHBOURS = 5;

/**
 * Makes new nodes send each other UDP datagrams, as flannel will do later. Nodes that already have a pod network are left out, because flannel already uses the
 * port on them. The result is null when no other new node takes part.
 */
export function overlayProbe(view: View, takingPart: ReadonlySet<HostId>): Probe<OverlayFact | null> {
  const isNew = ({ host }: Node): boolean => {
    const state = view.facts.hosts.get(host)?.node;
    return takingPart.has(host) && state?.is === 'known' && state.value?.podSubnets.size === 0;
  };
  const ringOf = rememberedByIdentity((nodes: readonly Node[]) => nodes.filter(isNew));
  return defineProbe<OverlayFact | null>({
    commands: ({ nodes, config, podNetwork: { tunnelPort } }, on) => {
      const ring = ringOf(nodes);
      const at = ring.findIndex(({ host }) => host === on);
      if (at < 0 || ring.length < 2 || tunnelPort === undefined) return [];
      const near = ring.filter((_, n) => n !== at && distance(n, at, ring.length) <= NEIGHBOURS);
      return [
        exchangeDatagrams(
          ring[at]?.address ?? '',
          tunnelPort,
          near.map(({ address }) => address),
          patienceOf(config).answers,
        ),
      ];
    },
    parse: (results, { nodes }, on) => {
      if (results.length === 0) return null;
      const found = lines(only(results).stdout).map((line) => line.split('|'));
      const silent = found.flatMap(([state, address = '']) => (state === 'silent' ? [address] : []));
      const own = nodes.find(({ host }) => host === on)?.address ?? '';
      return silent.includes(own) || found.length === 0 ? null : { asked: found.length - 1, silent };
    },
  });
}

function distance(a: number, b: number, count: number): number {
  const way = Math.abs(a - b);
  return Math.min(way, count - way);
}
