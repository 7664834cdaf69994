import { textParams } from '../../steps/lib/params.ts';
import { defineStep, type StepVerdict } from '../../steps/lib/types.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { objectNames } from '../render/names.ts';
import { keyOf, standingObjects } from '../state/set.ts';
import { removeObject } from './writes.ts';

/** Kinds of objects whose content is lost when they are removed. */
const HOLDS_DATA: ReadonlySet<string> = new Set(['StatefulSet', 'PersistentVolumeClaim', 'Secret']);

export const setRemoved = defineStep<{ object: string }, { object: string }, EtcdClusterView>({
  kind: 'set-removed',
  risk: 'destructive',
  attempts: 3,
  settleMs: 180_000,
  parse: textParams('object'),
  title: ({ object }) => `remove ${object}`,
  reads: () => ['kube'],
  judge: ({ object }, view): StepVerdict => {
    const found = standingObjects(view).find((one) => keyOf(one) === object);
    if (found === undefined) return { is: 'satisfied' };
    const changes = [{ summary: `remove ${object}` }];
    // Removing the backup Secret loses nothing, because it can be created again from the vault and the configuration.
    const isLoss = HOLDS_DATA.has(found.kind) && found.metadata.name !== objectNames(view.desired.config).backup;
    return isLoss ? { is: 'needed', changes } : { is: 'needed', changes, risk: 'safe' };
  },
  apply: async ({ object }, ctx, view, on) => {
    const found = standingObjects(view).find((one) => keyOf(one) === object);
    if (found === undefined) return;
    const { uid } = found.metadata;
    await removeObject(ctx, on, found, uid === undefined ? {} : { uid });
  },
});
