import type { View } from '../../facts/types.ts';
import type { PlacedPod, Workloads } from '../../facts/upgrade/types.ts';
import type { HostId } from '../../model/ids.ts';
import type { NodeOffer } from '../../state/nodes/admission.ts';
import type { DrainPurpose } from '../../state/nodes/leaving-pods.ts';

/** The node drains that one command will perform: for a removal, an upgrade or a reboot. */
export interface Drains {
  view: View;
  purpose: DrainPurpose;
  /** The machines of the nodes that will be drained, by node name. */
  nodes: ReadonlyMap<string, HostId>;
  /** Whether an earlier run has begun this upgrade, reboot or removal. If so, that run's drains may be the reason why pods are missing. */
  hasBegun: boolean;
  /** The nodes as they will be when the drains begin, if the plan changes nodes first. */
  future?: readonly NodeOffer[];
}

export interface DrainInput extends Drains {
  workloads: Workloads;
  /** The pods that the drains evict or wait for. */
  leaving: readonly LeavingPod[];
}

export type LeavingPod = PlacedPod & { host: HostId };
