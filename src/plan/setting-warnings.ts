import { normalizeAddress } from '../config/fields/address.ts';
import { ofEachKubelet, type PatchesByHost } from '../config/kubelet/machines.ts';
import { type KubeletSettings, kubeletSettings, patched, textsOf } from '../config/kubelet/settings.ts';
import type { ClusterConfig } from '../config/schema.ts';
import { quote } from '../config/yaml/path.ts';
import { serviceAddresses } from '../desired/service-addresses.ts';
import { type Finding, finding } from '../model/finding.ts';

type Warning = (settings: KubeletSettings, config: ClusterConfig) => readonly { message: string; action: string }[];

/** The signals for which the kubelet has a default hard eviction threshold. Source: DefaultEvictionHard in pkg/kubelet/eviction of Kubernetes. */
const DEFAULT_SIGNALS = [
  'memory.available',
  'nodefs.available',
  'nodefs.inodesFree',
  'imagefs.available',
  'imagefs.inodesFree',
];

const partialEviction: Warning = ({ fields, isKnown }) => {
  const named = new Map(textsOf(fields.evictionHard));
  const lost = DEFAULT_SIGNALS.filter((signal) => !named.has(signal));
  const isDecided = fields.mergeDefaultEvictionSettings !== undefined;
  if (named.size === 0 || lost.length === 0 || isDecided) return [];
  if (!isKnown('evictionHard') || !isKnown('mergeDefaultEvictionSettings')) return [];
  return [
    {
      message: `the kubelet’s evictionHard switches off the default thresholds that it does not name: ${lost.join(', ')}`,
      action:
        'Set spec.kubelet.mergeDefaultEvictionSettings to true to keep them, or to false to confirm that they are off.',
    },
  ];
};

/** Warns if `clusterDNS` has neither the cluster's DNS Service nor a link-local address (a node-local cache). Only a warning: it may be the user's own DNS. */
const otherDns: Warning = ({ fields: { clusterDNS }, isKnown }, config) => {
  if (!Array.isArray(clusterDNS) || clusterDNS.length === 0 || !isKnown('clusterDNS')) return [];
  if (!config.spec.hosts.some(({ roles }) => roles.includes('control-plane'))) return [];
  const { dns } = serviceAddresses(config);
  const addresses = clusterDNS.map((given) => normalizeAddress(String(given)) ?? '');
  if (addresses.some((address) => address === dns || /^(?:169\.254\.|fe80:)/.test(address))) return [];
  return [
    {
      message: `the kubelet’s clusterDNS sends pods to ${clusterDNS.map(quote).join(' and ')}, but the Service kube-dns has ${dns}`,
      action: `Set clusterDNS to [${dns}], unless a DNS server of your own answers there.`,
    },
  ];
};

const warnings: readonly Warning[] = [partialEviction, otherDns];

/** Warns about kubelet settings that are valid, but probably not meant. */
export function settingWarnings(config: ClusterConfig, patches: PatchesByHost): readonly Finding[] {
  return ofEachKubelet(config, patches, (files, own) => {
    const settings = kubeletSettings(patched(config.spec.kubelet, own), files);
    return warnings.flatMap((warning) => warning(settings, config));
  }).map(({ found: { message, action }, on }) => finding('check.setting', 'warning', `${message}${on}`, { action }));
}
