import type { KubeNodeFact, MachineFacts } from '../../facts/types.ts';

/** The annotation that marks a Node whose network has passed keelson's test. Its value is the Node's uid, so a recreated Node is tested again. */
export const NETWORK_SEEN = 'keelson.dev/network-seen';
/**
 * The annotation with the id of the machine whose network was tested. The uid alone is not enough, because a Node restored from a backup keeps its uid on a new
 * machine. Older keelson versions do not write this annotation.
 */
const SEEN_ON = 'keelson.dev/network-seen-on';

export function isNetworkSeen(node: KubeNodeFact, machine: MachineFacts | null): boolean {
  const { annotations } = node;
  if (annotations[NETWORK_SEEN] !== node.uid) return false;
  return machine === null || (annotations[SEEN_ON] ?? machine.machineId) === machine.machineId;
}

/** Returns the annotations that record on a Node that its network has passed keelson's test. */
export function networkSeenOn(node: KubeNodeFact, machine: MachineFacts | null): Readonly<Record<string, string>> {
  return { [NETWORK_SEEN]: node.uid, [SEEN_ON]: machine?.machineId ?? node.machineId };
}
