import { isAddonName } from '../../config/fields/addons.ts';
import { type Addon, hasUnreadableAddon } from '../../desired/addons.ts';
import type { View } from '../../facts/types.ts';
import { OPERATOR } from '../../model/ids.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { defineStep } from '../lib/types.ts';
import { addonRefusal, addonsApplied } from './addons-applied.ts';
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
  ({ desired: { addons, config } }) => {
    const last = addons.findIndex(({ entry }) => entry === config.spec.cloudProvider?.addon);
    return addons.slice(0, Math.max(0, last) + 1);
  },
);

/** Applies the add-ons before the first one that is unreadable or refused, and the built-in ones. Later ones may need its CRDs, or overwrite its namespaces. */
export const addonsReadable = someAddons('addons-readable', 'install the add-ons that need not wait', (view) => {
  const { addons, files } = view.desired;
  const isUnread = ({ entry, isChart }: Addon): boolean =>
    !isAddonName(entry) && (isChart ? files.charts : files.addons)?.[entry] === undefined;
  const waits = addons.map((addon) => isUnread(addon) || addonRefusal(view, [addon]) !== null);
  return addons.filter(({ entry }, n) => !waits.slice(isAddonName(entry) ? n : 0, n + 1).includes(true));
});

/** Whether some add-ons cannot be applied, so that {@link addonsReadable} has to apply the others. */
export function someAddonsWait(view: View): boolean {
  if (hasUnreadableAddon(view.desired)) return true;
  return liveCluster(view) !== null && addonRefusal(view, view.desired.addons) !== null;
}

function someAddons(kind: string, title: string, chosen: (view: View) => readonly Addon[]) {
  const narrowed = (view: View): View => ({ ...view, desired: { ...view.desired, addons: chosen(view) } });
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
