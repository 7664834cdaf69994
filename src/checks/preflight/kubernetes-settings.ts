import { mistakeFinding } from '../../desired/setting-mistakes.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { versionChangeOf } from '../../state/software/upgrade.ts';
import { newSettingMistakes } from '../../state/unusable-settings.ts';
import { doubtfulInConfig, refusedInPatches } from '../upgrade/settings.ts';
import type { Check } from './types.ts';

/** Finds settings in cluster.yaml that its version of Kubernetes has removed, or that a later one will remove. */
export const kubernetesSettings: Check = {
  code: 'check.setting',
  judge: ({ view }) => {
    if (view.desired.nodes.length === 0) return [];
    const { config, files } = view.desired;
    const { kubeProxy, kubernetesVersion } = config.spec;
    // Refused settings are skipped when an upgrade is pending, because the upgrade checks report them.
    const refused =
      versionChangeOf(view) === null
        ? [
            ...newSettingMistakes(view).map((one) => mistakeFinding(one, 'error')),
            ...refusedInPatches(files.patches, kubernetesVersion),
            ...doubtfulInConfig(view),
          ]
        : [];
    return [
      ...refused.map((one): Finding => ({ ...one, code: 'check.setting' })),
      ...(kubeProxy.mode === 'ipvs' ? [IPVS] : []),
    ];
  },
};

// Source: cmd/kube-proxy/app/server_linux.go of Kubernetes v1.38.
const IPVS = finding(
  'check.setting',
  'warning',
  'spec.kubeProxy.mode is ipvs, which Kubernetes has deprecated: it is off by default in v1.40, and removed in v1.43',
  { action: 'Choose nftables, or iptables on kernels before 5.13.' },
);
