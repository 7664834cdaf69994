import type { View } from '../../facts/types.ts';
import { OPERATOR } from '../../model/ids.ts';
import { defineStep } from '../lib/types.ts';
import { addonsApplied } from './addons-applied.ts';
import { removeParam } from './dropped-objects.ts';

const removing = (names: readonly string[]) => addonsApplied.bind({ remove: names.join(',') }, OPERATOR);
const addons = removing([]);

/**
 * Applies the cloud controller manager's add-on, and all add-ons that are listed before it. Until the controller has initialised a node, a taint keeps CoreDNS
 * and other pods off that node.
 */
export const cloudController = defineStep({
  kind: 'cloud-controller',
  traits: { changesCluster: true, seenByApi: true, besideEtcd: true, appliesManifests: true },
  risk: 'safe',
  attempts: addons.attempts,
  settleMs: addons.settleMs,
  parse: removeParam,
  title: () => 'install the cloud controller manager',
  reads: () => addons.reads,
  judge: ({ remove }, view) => removing(remove).judge(upToController(view)),
  apply: ({ remove }, world, view) => removing(remove).apply(world, upToController(view)),
});

function upToController({ desired, facts }: View): View {
  const last = desired.addons.findIndex(({ entry }) => entry === desired.config.spec.cloudProvider?.addon);
  return { facts, desired: { ...desired, addons: desired.addons.slice(0, Math.max(0, last) + 1) } };
}
