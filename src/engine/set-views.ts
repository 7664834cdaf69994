import type { EtcdClusterView } from '../etcd-cluster/facts/view.ts';
import { refusal } from '../model/finding.ts';
import type { Views } from './views.ts';

/**
 * Implements {@link Views} for an etcd on Kubernetes. Such a view has only one fact, `kube`: the state that the Kubernetes API returns. When the API is
 * unreachable, the engine waits for it in the same way as for a machine.
 */
export const setViews: Views<EtcdClusterView> = {
  merge: (_old, fresh) => fresh,
  allRefs: () => ['kube'],
  refsBefore: () => 'all',
  problem: (_refs, { facts: { kube } }) =>
    kube.is === 'known' ? null : refusal(kube.code ?? 'safety.unknown-fact', kube.because),
  suspects: () => new Set(),
  inUse: ({ desired }) => desired.founded,
  isBootstrapping: (first) => !first.desired.founded,
  isRebooted: () => false,
  seesCluster: ({ facts }) => facts.kube.is === 'known',
  isOptional: () => false,
};
