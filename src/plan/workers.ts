import { type HostId, OPERATOR } from '../model/ids.ts';
import { traitsOf } from '../steps/registry.ts';
import type { PlannedStep } from './types.ts';

export function joinsWorker(step: Pick<PlannedStep, 'kind'>): boolean {
  return traitsOf(step).joinsWorker === true;
}

/**
 * Returns a filter for the steps that may still start after other steps have failed. In a cluster that is in use, work continues on all other machines, because
 * the quorum may depend on their repair. During a bootstrap, work continues only if all failures were on workers, because no machine depends on a worker. In
 * both cases only safe steps start, so that no client is disturbed. Steps that depend on a failed step never start.
 */
export function mayStartAfterFailure(
  failed: readonly PlannedStep[],
  isWorker: (host: HostId) => boolean,
  inUse: boolean,
): (step: PlannedStep) => boolean {
  if (failed.length === 0) return () => true;
  const hosts = new Set(failed.map((step) => step.on));
  const isAlone = (host: HostId): boolean => (inUse ? host !== OPERATOR : isWorker(host));
  if (![...hosts].every(isAlone)) return () => false;
  return (step) => step.risk === 'safe' && !hosts.has(step.on);
}
