import type { View } from '../../facts/types.ts';
import { advise, run } from '../../model/advice.ts';
import { finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { wasEverComplete } from '../../state/cluster-complete.ts';
import { downMinority, isPending } from '../../state/minority.ts';
import { rebuildPhase, toRebuild } from '../../state/nodes/rebuild.ts';
import type { IntentOf } from '../types.ts';
import { modeOf } from '../workflows/apply/modes.ts';
import type { PlanRefusal } from './types.ts';

/** Refuses to clear a node that the next plan could not bring back. */
export const rebuild: PlanRefusal<IntentOf<'apply'>> = (view, { rebuild: named = [] }) => {
  const fresh = wasEverComplete(view) ? toRebuild(view, named).filter((on) => rebuildPhase(view, on) === null) : named;
  return fresh.flatMap((host) => {
    const why = obstacle(view, host);
    return why === null
      ? []
      : [finding('rebuild.refused', 'error', `${host} cannot be rebuilt: ${why.message}`, { host, ...why.advice })];
  });
};

function obstacle(view: View, on: HostId) {
  const { criSocket, controlPlanes } = view.desired;
  if (!wasEverComplete(view))
    return {
      message: 'the cluster has never been complete',
      advice: advise`${run('apply')}. To start over, ${run('reset')} first.`,
    };
  if (!criSocket.includes('containerd'))
    return {
      message: 'keelson can clear only containerd',
      advice: advise`Reinstall the machine, and ${run('hosts', 'trust', '--replace', on)}.`,
    };
  if (modeOf(view).name !== 'converge')
    return {
      message: 'another change of the cluster must come first, which keelson plan shows',
      advice: advise`${run('apply')}, or take that change out of cluster.yaml. Then ${run('apply', '--rebuild', on)}.`,
    };
  const [down] = controlPlanes.has(on) || isPending(view) ? downMinority(view).filter((host) => host !== on) : [];
  if (down === undefined) return null;
  return {
    message: `${down} is down`,
    advice: advise`Bring ${down} back or replace it. Then ${run('apply', '--rebuild', on)}.`,
  };
}
