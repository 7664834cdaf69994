import { argumentsOf, caTitles, keyTitles } from '../../../desired/key-rotation.ts';
import { appliedInventory } from '../../../facts/inventory.ts';
import type { View } from '../../../facts/types.ts';
import { type Advice, advise, run } from '../../../model/advice.ts';
import { type Finding, refusal } from '../../../model/finding.ts';
import { joinWords } from '../../../model/text.ts';
import type { KeyRotation } from '../../../ports/key-rotation.ts';
import { dueCas, nodesWithEarlierCas } from '../../../state/keys/ca-renewal.ts';
import { versionChangeOf } from '../../../state/software/upgrade.ts';
import type { PlanRefusal } from '../types.ts';

/** Refuses a rotation while other changes to the cluster are pending. `what` tells the user what the rotation would replace, such as "the encryption key". */
export function otherChangesPending(view: View, what: string): Finding[] {
  const { desired } = view;
  const known = appliedInventory(view)?.hosts.map(({ name }) => name) ?? [];
  const joining = desired.machines.find(({ id }) => !known.includes(id));
  const [leaving] = desired.leaving;
  const why =
    desired.cluster.phase !== 'handed-over' || known.length === 0
      ? `no apply of ${desired.cluster.name} has finished`
      : joining !== undefined
        ? `${joining.id} has not joined yet`
        : leaving !== undefined
          ? `${leaving.host} has not left yet`
          : versionChangeOf(view) !== null
            ? 'the version of Kubernetes is to change'
            : null;
  return why === null ? [] : [refusal('rotate.not-ready', `keelson does not replace ${what} now: ${why}`)];
}

/** Refuses a rotation while a CA has to be renewed, which only `apply` does. */
export const renewalPending: PlanRefusal = (view) => {
  const titles = dueCas(view).map(({ name }) => caTitles[name]);
  if (titles.length === 0 && nodesWithEarlierCas(view).length === 0) return [];
  const why =
    titles.length === 0
      ? 'some nodes lack a renewed CA'
      : `${joinWords(titles)} must first get a new certificate for the same key`;
  return [{ ...refusal('rotate.not-ready', `keelson rotates nothing now: ${why}`), ...advise`${run('apply')}.` }];
};

/** Returns the refusal of a new rotation while `keyRotation`, a rotation of Kubernetes' keys, is in progress. */
export function rotationInProgress(keyRotation: KeyRotation): Finding {
  const what = joinWords([...keyRotation.others.keys()].map((name) => keyTitles[name]));
  return notNow(
    `a rotation of ${what} is in progress, and one rotation runs at a time`,
    advise`${run(...argumentsOf(keyRotation))} until it finishes.`,
  );
}

export function notNow(message: string, advice: string | Advice): Finding {
  return { ...refusal('rotate.not-ready', message), ...(typeof advice === 'string' ? { action: advice } : advice) };
}
