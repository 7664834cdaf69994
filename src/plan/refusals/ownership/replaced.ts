import { refusal } from '../../../model/finding.ts';
import { factIfKnown } from '../../../state/fact.ts';
import type { PlanRefusal } from '../types.ts';

/**
 * Refuses to replace a machine while the old machine still answers, because a replacement must not remove a running machine from the cluster. The old machine
 * is recognised by its machine-id.
 */
export const replaced: PlanRefusal = (view) => {
  return view.desired.leaving.flatMap(({ host, machineId, replaced: isReplaced }) => {
    if (!isReplaced) return [];
    const machine = factIfKnown(view.facts, host, 'machine');
    if (machine === undefined || machine.machineId !== machineId) return [];
    const message = `${host} should be replaced, but the machine that answers has the machine ID of the old one, ${machineId}`;
    const action = `If this is the old machine, put the new one in its place. If the machine was installed again with the same ID, or if the old machine should stay, run keelson hosts trust ${host}, then keelson apply.`;
    return [{ ...refusal('safety.machine-id', message, host), action }];
  });
};
