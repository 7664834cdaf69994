import type { View } from '../../../facts/types.ts';
import { type Finding, finding, refusal } from '../../../model/finding.ts';
import { settingsDigest, unfinishedAdoption } from '../../../state/adoption/adoption.ts';
import type { PlanRefusal } from '../types.ts';

/** Returns why nothing may change the cluster yet; empty unless an adoption is unfinished. */
export function beingAdopted(view: View): readonly Finding[] {
  if (unfinishedAdoption(view) === undefined) return [];
  return [refusal('adopt.unfinished', `the adoption of ${view.desired.cluster.name} is not finished`)];
}

/** Refuses to finish an adoption if cluster.yaml no longer describes the machines. */
export const changedSinceAdopt: PlanRefusal = (view) => {
  const found = unfinishedAdoption(view);
  if (found === undefined) return [];
  const { machines, away } = view.desired;
  const listed = [...machines, ...away].map(({ id }): string => id);
  const others = [...Object.keys(found).filter((id) => !listed.includes(id)), ...listed.filter((id) => !(id in found))];
  if (others.length > 0) {
    const action =
      'List the machines as keelson adopt wrote them. Add or remove machines after keelson adopt --finish.';
    return [
      finding(
        'adopt.changed',
        'error',
        `machines were added to or removed from cluster.yaml during the adoption: ${others.join(', ')}`,
        {
          action,
        },
      ),
    ];
  }
  return machines.flatMap(({ id }) => {
    const now = settingsDigest(view, id);
    const message = `the manifests, kubelet settings or CAs on ${id} have changed since keelson adopt read them`;
    return now === null || now === found[id] ? [] : [refusal('adopt.changed', message, id)];
  });
};
