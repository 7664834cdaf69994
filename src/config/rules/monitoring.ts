import { valueOr } from '../draft.ts';
import { placedEntries } from '../extra-args.ts';
import { quote } from '../yaml/path.ts';
import { hostsWith } from './hosts.ts';
import type { ConfigRule } from './types.ts';

const code = 'config.monitoring' as const;
const action = 'remove it: spec.monitoring opens these metrics at the machine’s own address';

/** Refuses settings that move metrics away from the loopback port, where `spec.monitoring` fetches them. */
export const metricsAddresses: ConfigRule = ({ spec }) => {
  if (spec?.monitoring === undefined) return [];
  const message = (name: string): string =>
    `${quote(name)} decides where metrics are served, and so does spec.monitoring`;
  const flags = (['controllerManager', 'scheduler', 'etcd'] as const)
    .flatMap((of) => placedEntries({ spec }, of))
    .filter(({ name }) => name === 'bind-address' || name === 'listen-metrics-urls')
    .map(({ name, path }) => ({ code, path: [...path, 'name'], message: message(name), action }));
  const field = 'metricsBindAddress';
  return spec.kubeProxy?.[field] === undefined
    ? flags
    : [...flags, { code, path: ['spec', 'kubeProxy', field], message: message(field), action }];
};

/** Checks that `spec.monitoring.readers` is set for a Kubernetes cluster, and is not set for an etcd without Kubernetes. */
export const metricsReaders: ConfigRule = (draft) => {
  const { monitoring, hosts = [] } = draft.spec ?? {};
  if (monitoring === undefined || hosts.some((host) => host?.roles?.[0] === undefined)) return [];
  const isGiven = valueOr(monitoring, 'readers', null) !== null;
  if (isGiven === hostsWith(draft, 'control-plane').length > 0) return [];
  return [
    isGiven
      ? {
          code,
          path: ['spec', 'monitoring', 'readers'],
          message: 'are ServiceAccounts, and an etcd without Kubernetes has none',
          action: 'write monitoring: {}',
        }
      : {
          code,
          path: ['spec', 'monitoring'],
          message: 'names nobody who may read the metrics of Kubernetes',
          action: 'add the ServiceAccount of your Prometheus, such as readers: [monitoring/prometheus-k8s]',
        },
  ];
};
