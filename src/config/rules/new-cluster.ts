import { placedEntries } from '../extra-args.ts';
import { formatPrefix } from '../fields/prefix.ts';
import type { ClusterConfig } from '../schema.ts';
import { quote } from '../yaml/path.ts';
import { clusterNetworks } from './cluster-networks.ts';
import { unsafeArguments, wrongValue } from './component-arguments.ts';
import type { SettingMistake } from './component-settings.ts';
import { fullPodNetwork, networkOverlap } from './networks.ts';

// keelson gives no cluster these values, but kubeadm accepts them, so a cluster may already run with one. state/unusable-settings.ts tells the two cases apart.

function hostBits(config: ClusterConfig): readonly SettingMistake[] {
  return clusterNetworks(config)
    .filter(({ prefix }) => !prefix.exact)
    .map(({ name, text, prefix }) => ({
      code: 'config.invalid-value',
      path: ['spec', 'network', name],
      message: `${quote(text)} is an address within ${formatPrefix(prefix)}`,
      action: `write ${formatPrefix(prefix)}`,
      ifRunning: `leave it: Kubernetes reads it as ${formatPrefix(prefix)}`,
    }));
}

/** Finds the other spellings that Go's ParseBool reads as false. `componentArguments` refuses the usual one. */
function anonymousOff(config: ClusterConfig): readonly SettingMistake[] {
  return placedEntries(config, 'apiServer').flatMap(({ name, value, path }): SettingMistake[] => {
    const isOff = name === 'anonymous-auth' && /^(?:0|f|F|False|FALSE)$/.test(value ?? '');
    const wrong = isOff ? wrongValue('apiServer', name, 'false') : undefined;
    if (wrong === undefined) return [];
    const message = `${quote(value ?? '')} ${wrong.message}`;
    return [{ code: 'config.unsafe-argument', path: [...path, 'value'], message, action: wrong.action }];
  });
}

function adoptedArguments(config: ClusterConfig): readonly SettingMistake[] {
  return unsafeArguments(config, 'adopted');
}

/** Finds the values that are errors where a plan would bring them about, and warnings for a cluster that runs with them. */
export function newClusterMistakes(config: ClusterConfig): readonly SettingMistake[] {
  return [hostBits, networkOverlap, fullPodNetwork, anonymousOff, adoptedArguments].flatMap((rule) =>
    rule(config).map((one): SettingMistake => ({ ...one, refusesPlan: true })),
  );
}
