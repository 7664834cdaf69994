import { nodeFact } from '../../facts/kube.ts';
import type { View } from '../../facts/types.ts';
import { mustGet } from '../../facts/upgrade/node-pods.ts';
import type { HostId } from '../../model/ids.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { desiredNode, liveNodeNamed } from '../../state/cluster-view.ts';
import { whichNode } from '../kubernetes/node/node-params.ts';
import { anyServer } from './any-server.ts';

/** Returns the pressures that a node reports now, and did not report when the step began. */
export async function addedPressures(ctx: StepContext, view: View, on: HostId): Promise<readonly string[]> {
  const { name } = desiredNode(view, on);
  const before = liveNodeNamed(view, name)?.pressures;
  if (before === undefined) return [];
  const got = await anyServer(ctx, view, on)((call) => mustGet(ctx.kube, call, whichNode(name)));
  return (got === null ? [] : nodeFact(got).pressures).filter((one) => !before.includes(one));
}
