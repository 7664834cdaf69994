import type { PodReach } from '../../facts/pod-reach.ts';
import type { View } from '../../facts/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { RESTART_FLANNEL } from '../../state/network/flannel-address.ts';
import { FULL_SIZE } from '../common/members.ts';
import { joinWords, sanitizedLine } from '../text.ts';

/** Finds nodes between which small packets of pods arrive, and large ones do not. Connections then open, and hang at the first large transfer. */
export function narrowPaths(view: View, reach: ReadonlyMap<HostId, PodReach>): readonly Finding[] {
  const { isFlannel } = view.desired.podNetwork;
  const renew = isFlannel
    ? `flannel takes the MTU of each machine’s interface, less 50 bytes. After you have changed that, restart flannel (${RESTART_FLANNEL}), and then the other pods.`
    : 'Or lower the MTU in the settings of the pod network.';
  const losing = [...reach].flatMap(([host, { mtu, narrow = new Map<string, number>() }]) =>
    narrow.size === 0 ? [] : [{ host, mtu, to: [...narrow.keys()], largest: Math.min(...narrow.values()) }],
  );
  const groups = Map.groupBy(losing, ({ mtu, to, largest }) => `${mtu} ${largest} ${to.join()}`);
  const lost = [...groups.values()].flatMap(([first, ...others]) => {
    if (first === undefined) return [];
    const from = joinWords(
      [first, ...others].map(({ host }) => host),
      3,
    );
    const message = `large packets from pods on ${from} do not reach ${joinWords(first.to.map(sanitizedLine))}: ${first.largest} bytes arrive, but not the MTU of ${first.mtu}`;
    const action = `${FULL_SIZE} ${renew}`;
    return finding('node.network', 'error', message, { action, ...(others.length === 0 && { host: first.host }) });
  });
  return lost.length > 0 ? lost : unequalSizes(reach, renew);
}

/** A node with a smaller MTU may drop what the others send to it. Only the nodes with a DNS pod are tested as receivers. */
function unequalSizes(reach: ReadonlyMap<HostId, PodReach>, renew: string): readonly Finding[] {
  const byMtu = Map.groupBy(
    [...reach].filter(([, { mtu }]) => mtu !== undefined),
    ([, { mtu }]) => mtu,
  );
  if (byMtu.size < 2) return [];
  const sizes = [...byMtu].map(
    ([mtu, nodes]) =>
      `${mtu} on ${joinWords(
        nodes.map(([host]) => host),
        3,
      )}`,
  );
  const message = `the pod network has different MTUs, so large packets may be lost: ${sizes.join('; ')}`;
  return [finding('node.network', 'warning', message, { action: `Give all machines the same MTU. ${renew}` })];
}
