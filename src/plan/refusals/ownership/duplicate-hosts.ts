import { refusal } from '../../../model/finding.ts';
import type { HostId } from '../../../model/ids.ts';
import type { PlanRefusal } from '../types.ts';

/** Refuses a machine that is listed under two names, because it would have two votes. */
export const duplicateHosts: PlanRefusal = (view) => {
  const seen = new Map<string, HostId>();
  return [...view.facts.hosts].flatMap(([host, facts]) => {
    if (facts.machine.is !== 'known') return [];
    const { machineId } = facts.machine.value;
    const first = seen.get(machineId);
    seen.set(machineId, host);
    return first === undefined
      ? []
      : [
          refusal(
            'safety.twin',
            `${host} and ${first} are one machine, or clones: both have machine-id ${machineId}`,
            host,
          ),
        ];
  });
};
