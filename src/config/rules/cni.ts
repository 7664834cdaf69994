import { valueOr } from '../draft.ts';
import { NO_POD_SUBNET } from '../fields/grammar.ts';
import type { ConfigRule } from './types.ts';

export const cniManifests: ConfigRule = (draft) => {
  const cni = draft.spec?.network?.cni;
  if (cni === undefined) return [];
  const given = cni.manifests !== undefined && cni.manifests.length > 0;
  const path = ['spec', 'network', 'cni', 'manifests'];
  if (cni.kind === 'manifest' && !given && !('manifests' in cni && cni.manifests === undefined)) {
    return [
      {
        code: 'config.cni',
        path: path.slice(0, -1),
        message: 'has no manifests',
        action: 'name the files to apply, such as manifests: [./cni/calico.yaml]',
      },
    ];
  }
  if (cni.kind !== 'manifest' && cni.kind !== 'chart' && given) {
    return [
      {
        code: 'config.cni',
        path,
        message: 'are used only with kind: manifest or chart',
        action: 'set kind: manifest, or remove them',
      },
    ];
  }
  return [];
};

/** Checks `withoutKubeProxy`. A cluster with flannel needs kube-proxy, because flannel does not handle Services. */
export const withoutKubeProxy: ConfigRule = ({ spec }) => {
  if (spec?.network?.withoutKubeProxy !== true) return [];
  const path = ['spec', 'network', 'withoutKubeProxy'];
  const kind = spec.network.cni?.kind ?? 'flannel';
  if (kind === 'flannel' && !('cni' in spec.network && spec.network.cni === undefined))
    return [
      {
        code: 'config.cni',
        path,
        message: 'needs a pod network that forwards connections to Services, and flannel does not do this',
        action: 'set cni.kind to chart, manifest or none, or remove this line',
      },
    ];
  if (Object.keys(spec.kubeProxy ?? {}).length === 0) return [];
  return [
    {
      code: 'config.cni',
      path: ['spec', 'kubeProxy'],
      message: 'has settings, but spec.network.withoutKubeProxy says that there is no kube-proxy',
      action: 'remove one of the two',
    },
  ];
};

/** Refuses a cluster with flannel and without a pod subnet. */
export const noPodSubnet: ConfigRule = ({ spec }) => {
  if (spec?.network?.podSubnet !== NO_POD_SUBNET || valueOr(spec.network.cni, 'kind', 'flannel') !== 'flannel')
    return [];
  const message = 'is none, but flannel takes its addresses from this network';
  const action = 'name a network, or set cni.kind to chart, manifest or none';
  return [{ code: 'config.cni', path: ['spec', 'network', 'podSubnet'], message, action }];
};

/** Refuses the fields for flannel's NetworkPolicies beside another pod network, where they would have no effect. */
export const flannelPolicies: ConfigRule = ({ spec }) => {
  const cni = spec?.network?.cni;
  if (cni?.kind === undefined || cni.kind === 'flannel') return [];
  return (['networkPolicies', 'networkPoliciesImage'] as const)
    .filter((field) => cni[field] !== undefined)
    .map((field) => ({
      code: 'config.cni',
      path: ['spec', 'network', 'cni', field],
      message: 'is used only with kind: flannel',
      action: 'remove it; other pod networks have their own settings for NetworkPolicies',
    }));
};
