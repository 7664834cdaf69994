import { ofEachKubelet, type PatchesByHost } from '../config/kubelet/machines.ts';
import { type KubeletSettings, kubeletSettings, textsOf } from '../config/kubelet/settings.ts';
import type { ClusterConfig } from '../config/schema.ts';
import { type Finding, finding } from '../model/finding.ts';

type Warning = (settings: KubeletSettings, config: ClusterConfig) => readonly { message: string; action: string }[];

/** Source: DefaultEvictionHard in pkg/kubelet/eviction of Kubernetes. */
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

const warnings: readonly Warning[] = [partialEviction];

/** Warns about kubelet settings that are valid, but probably not meant. */
export function settingWarnings(config: ClusterConfig, patches: PatchesByHost): readonly Finding[] {
  return ofEachKubelet(config, patches, (own) => {
    const settings = kubeletSettings(config.spec.kubelet, own);
    return warnings.flatMap((warning) => warning(settings, config));
  }).map(({ found: { message, action }, on }) => finding('check.setting', 'warning', `${message}${on}`, { action }));
}
