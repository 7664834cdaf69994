import { type ConfigDraft, valueOr } from '../draft.ts';
import { networkDefaults } from '../fields/network.ts';
import { type Prefix, parsePrefix } from '../fields/prefix.ts';

export interface ClusterNetwork {
  name: 'podSubnet' | 'serviceSubnet';
  text: string;
  prefix: Prefix;
}

/** Returns the networks for pods and Services, as configured or by default. A dual-stack cluster has two of each. An invalid network is left out. */
export function clusterNetworks(draft: ConfigDraft): ClusterNetwork[] {
  return (['podSubnet', 'serviceSubnet'] as const).flatMap((name) => {
    const texts = valueOr(draft.spec?.network, name, networkDefaults[name])?.split(/, ?/) ?? [];
    return texts.flatMap((text) => {
      const prefix = parsePrefix(text);
      return prefix === null ? [] : [{ name, text, prefix }];
    });
  });
}
