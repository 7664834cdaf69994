import { advise, run } from '../../model/advice.ts';
import { finding } from '../../model/finding.ts';
import { networkChange } from '../../state/network/network-change.ts';
import type { StatusCheck } from './types.ts';

/** Finds a pod network that a restore has brought back, or whose replacement was interrupted. */
export const formerNetwork: StatusCheck = ({ view }) => {
  const change = networkChange(view);
  if (change === null || change.begun.length === 0) return [];
  const message = change.isBack
    ? `the cluster has the pod network ${change.name} again, as after a restore, but cluster.yaml names another one`
    : `the replacement of the pod network ${change.name} is unfinished`;
  const advice = advise`${run('apply', '--remove', change.name)}. It restarts all pods on the pod network.`;
  return [{ ...finding('node.network', 'error', message), ...advice, part: 'pod-network', isOwn: true }];
};
