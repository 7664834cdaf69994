import { isAddonName } from '../../config/fields/addons.ts';
import type { Addon } from '../../desired/addons.ts';
import type { Desired } from '../../desired/types.ts';
import type { View } from '../../facts/types.ts';
import { OPERATOR } from '../../model/ids.ts';
import { defineStep } from '../lib/types.ts';
import { addonsApplied } from './addons-applied.ts';
import { removeParam } from './dropped-objects.ts';

const removing = (names: readonly string[]) => addonsApplied.bind({ remove: names.join(',') }, OPERATOR);
const all = removing([]);

/**
 * Applies the cloud controller manager's add-on, and all add-ons that are listed before it. Until the controller has initialised a node, a taint keeps CoreDNS
 * and other pods off that node.
 */
export const cloudController = someAddons(
  'cloud-controller',
  'install the cloud controller manager',
  ({ addons, config }) => {
    const last = addons.findIndex(({ entry }) => entry === config.spec.cloudProvider?.addon);
    return addons.slice(0, Math.max(0, last) + 1);
  },
);

/** Applies the add-ons before the first one that could not be read, and the built-in ones. Later ones may need its CRDs, or overwrite its namespaces. */
export const addonsReadable = someAddons(
  'addons-readable',
  'install the add-ons that need no missing file or chart',
  ({ addons, files }) => {
    const isUnread = ({ entry, isChart }: Addon): boolean =>
      !isAddonName(entry) && (isChart ? files.charts : files.addons)?.[entry] === undefined;
    return addons.filter(({ entry }, n) => isAddonName(entry) || !addons.slice(0, n + 1).some(isUnread));
  },
);

function someAddons(kind: string, title: string, chosen: (desired: Desired) => readonly Addon[]) {
  const narrowed = ({ desired, facts }: View): View => ({ facts, desired: { ...desired, addons: chosen(desired) } });
  return defineStep({
    kind,
    traits: { changesCluster: true, seenByApi: true, besideEtcd: true, appliesManifests: true },
    risk: 'safe',
    attempts: all.attempts,
    settleMs: all.settleMs,
    parse: removeParam,
    title: () => title,
    reads: () => all.reads,
    judge: ({ remove }, view) => removing(remove).judge(narrowed(view)),
    apply: ({ remove }, ctx, view) => removing(remove).apply(ctx, narrowed(view)),
  });
}
