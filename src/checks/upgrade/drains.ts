import { hasBegun, needsDrain } from '../../state/software/upgrade.ts';
import { drainFindings } from '../drain/index.ts';
import type { UpgradeCheck } from './types.ts';

/** Checks the drains of the nodes whose kubelet is upgraded to another minor version. */
export const drains: UpgradeCheck = ({ view, change, facts: { workloads } }) => {
  if (workloads === 'not-asked') return [];
  const drained = view.desired.nodes.filter(({ host }) => needsDrain(view, host, change.to));
  const nodes = new Map(drained.map(({ name, host }) => [name, host]));
  return drainFindings({ view, purpose: 'upgrade', nodes, hasBegun: hasBegun(view, change) }, workloads);
};
