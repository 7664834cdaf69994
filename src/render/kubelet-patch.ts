import { parsedFields } from './fields.ts';

/** The file name of the patch for the KubeletConfiguration. kubeadm reads the patch's target and type from the name. */
export const KUBELET_PATCH_FILE = 'kubeletconfiguration+json.json';

/** Returns a JSON patch (RFC 6902) that makes kubeadm use this config.yaml instead of the cluster's ConfigMap. */
export function kubeletUpgradePatch(config: string): string {
  return `${JSON.stringify([{ op: 'replace', path: '', value: parsedFields(config) }])}\n`;
}
