import { controlPlaneDemands } from './control-plane.ts';
import { defaultDemands, unlessDisabled } from './defaults.ts';
import { inEffect } from './in-effect.ts';
import { limitDemands } from './limits.ts';
import { peopleDemands } from './people.ts';
import type { Demand, ProductionInput } from './types.ts';
import { unlessWaiting } from './waiting.ts';
import { workerDemands } from './workers.ts';

/** Checks the cluster against each requirement of the Kubernetes documentation page "Production environment", in the order of that page. */
export function productionDemands(input: ProductionInput): readonly Demand[] {
  const listed = [...controlPlaneDemands, ...workerDemands, ...peopleDemands, ...limitDemands];
  const all = [...Map.groupBy([...listed, ...defaultDemands(input.config)], ({ part }) => part).values()].flat();
  return all.map(({ judge, fault, ...demand }) => {
    const judged = unlessDisabled(demand.id, judge(input), input.config);
    const verdict = unlessWaiting(demand.id, inEffect(demand.id, judged, input), input.waiting ?? []);
    return { ...demand, ...(verdict.is === 'missing' && fault !== undefined && { fault }), ...verdict };
  });
}
