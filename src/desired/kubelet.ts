import { layersOf, ownKubeletFields } from '../config/node-layers.ts';
import type { Fields } from '../model/fields.ts';
import type { HostId } from '../model/ids.ts';
import { merge } from '../render/merge.ts';
import { nodeKubeletSettings } from './hardening.ts';
import type { Desired } from './types.ts';

/**
 * Returns the fields of KubeletConfiguration that cluster.yaml sets for a machine. The machine's fields override its group's, which override those of `spec`.
 */
export function kubeletOf({ config }: Pick<Desired, 'config'>, on: HostId): Fields {
  if (layersOf(config, on).length === 0) return config.spec.kubelet;
  return merge(nodeKubeletSettings(config), ownKubeletFields(config, on));
}

/** Returns the flags that cluster.yaml adds to a node's kubelet, by name. */
export function kubeletFlagsOf({ config }: Pick<Desired, 'config'>, on: HostId): ReadonlyMap<string, string> {
  const { cloudProvider, hosts } = config.spec;
  const flags = new Map(layersOf(config, on).flatMap(({ fields }) => Object.entries(fields.kubeletFlags ?? {})));
  const { address, secondaryAddress } = hosts.find(({ name }) => name === on) ?? {};
  if (cloudProvider !== undefined) flags.set('cloud-provider', 'external');
  if (secondaryAddress !== undefined) flags.set('node-ip', `${address},${secondaryAddress}`);
  return flags;
}

/** kubeadm's defaults for kubelet fields that cluster.yaml can set. */
export const KUBEADM_GIVES: Fields = { healthzBindAddress: '127.0.0.1', healthzPort: 10248, rotateCertificates: true };
