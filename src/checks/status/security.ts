import { etcdClientKeyOf } from '../../desired/installers.ts';
import { paths } from '../../desired/paths.ts';
import { KUBELET } from '../../desired/units.ts';
import type { LiveGrant } from '../../facts/live-grants.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { bindingText, grantedBy, subjectText } from '../../model/rbac.ts';
import { isRenewal } from '../../ports/history.ts';
import { bindingNames } from '../../render/rights.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { otherAdministrators } from '../../state/control-plane/administrators.ts';
import { factIfKnown, fileExists } from '../../state/fact.ts';
import { historyOf, namesOf } from '../../state/history.ts';
import {
  etcdKeysOnWorkers,
  isOpenGrant,
  keysOnWorkers,
  lastingTokenFindings,
  openGrants,
  openKubelets,
} from '../common/access.ts';
import { joinWords, sanitizedLine } from '../text.ts';
import { nodeStateOf } from './kubernetes.ts';
import type { StatusCheck } from './types.ts';

function notListed(what: string): Finding {
  const message = `the API server did not list ${what}, so keelson cannot check them`;
  return finding('check.unknown', 'info', message, { action: 'Run keelson status again.' });
}

/**
 * Finds administrators that cluster.yaml does not list. A ServiceAccount is reported only if it is in one of keelson's role bindings, because many Kubernetes
 * operators need full permissions.
 */
export const administrators: StatusCheck = ({ view: { desired }, grants = [] }) => {
  if (grants === null) return [notListed('the role bindings')];
  const isListed = grantedBy(desired.rights);
  const others = otherAdministrators(desired, grants).filter(
    (grant) =>
      !isOpenGrant(grant) &&
      !isListed(grant) &&
      (grant.subject.kind !== 'ServiceAccount' || bindingNames.includes(grant.binding)),
  );
  const unnamed = others.filter((grant) => !isOfKubespray(grant));
  const names = joinWords(unnamed.map((grant) => sanitizedLine(`${subjectText(grant)} (${bindingText(grant)})`)));
  const message = `cluster.yaml does not name these administrators: ${names}`;
  return [
    ...(unnamed.length === 0 ? [] : [finding('status.other-administrators', 'warning', message)]),
    ...(others.some(isOfKubespray) ? [kubesprayBinding()] : []),
  ];
};

const KUBESPRAY_BINDING = 'kubespray:system:node';

function isOfKubespray({ binding, subject }: LiveGrant): boolean {
  return binding === KUBESPRAY_BINDING && subject.name === 'system:nodes';
}

function kubesprayBinding(): Finding {
  const message = `Kubespray’s binding ${KUBESPRAY_BINDING} lets every kubelet read all Secrets, so whoever is root on a node can become an administrator`;
  const action = `Kubelets do not need it while the API servers’ authorization modes include Node, as they do by default. Run kubectl delete clusterrolebinding ${KUBESPRAY_BINDING}.`;
  return finding('status.other-administrators', 'warning', message, { action });
}

/** Finds role bindings and kubelets that are open to everybody. */
export const openAccess: StatusCheck = ({ view, grants }) => {
  const kubelets = [...view.facts.hosts].map(([host, { units, files, traits }]) => ({
    host,
    argv: (units.is === 'known' && units.value.get(KUBELET)?.argv) || [],
    config:
      (traits.is === 'known' && traits.value?.kubeletConfig) ||
      (files.is === 'known' && files.value.text.get(paths.nodeKubeletConfig)) ||
      '',
  }));
  return [...openGrants(grants ?? []), ...openKubelets(kubelets)];
};

/** Finds bootstrap tokens that never expire, and keys that workers must not have. */
export const credentials: StatusCheck = ({ view }) => {
  const workers = view.desired.nodes.flatMap(({ host, role }) => {
    const files = factIfKnown(view.facts, host, 'files');
    // A control plane needs the key, even if cluster.yaml calls it a worker.
    if (role !== 'worker' || files === undefined || nodeStateOf(view, host)?.manifests.has('kube-apiserver')) return [];
    return [
      {
        host,
        files: files.entries.map(({ path }) => path),
        hasEtcdKey: fileExists(files, etcdClientKeyOf(host)),
      },
    ];
  });
  const isRevoked = historyOf(view).rotations.some(
    (one) => one.ended && !one.back && !isRenewal(one) && namesOf(one.to).includes('etcd-ca'),
  );
  const withEtcdKey = workers.flatMap(({ host, hasEtcdKey }) => (hasEtcdKey && !isRevoked ? [host] : []));
  return [
    ...lastingTokenFindings(liveCluster(view)?.lastingTokens ?? []),
    ...keysOnWorkers(workers),
    ...etcdKeysOnWorkers(withEtcdKey),
  ];
};

/** Finds NetworkPolicies that are not enforced. */
export const networkPolicies: StatusCheck = ({ ignoredPolicies = [] }) => {
  if (ignoredPolicies === null) return [notListed('the NetworkPolicies')];
  if (ignoredPolicies.length === 0) return [];
  const names = joinWords(ignoredPolicies.slice(0, 3).map(sanitizedLine));
  const message = `nothing enforces NetworkPolicies beside flannel, so ${ignoredPolicies.length > 3 ? 'policies such as ' : ''}${names} ${ignoredPolicies.length === 1 ? 'has' : 'have'} no effect`;
  return [finding('status.policies-ignored', 'error', message)];
};
