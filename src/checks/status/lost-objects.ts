import type { Installed } from '../../facts/kube-installed.ts';
import { finding } from '../../model/finding.ts';
import { ADMINS, KUBELET_CLIENT } from '../../render/kubeadm-rbac.ts';
import {
  isForJoins,
  isProxy,
  type LostObject,
  lostObjects,
  missingObjects,
  nameOfObject,
} from '../../state/control-plane/lost-objects.ts';
import type { Part, Symptom } from '../causes.ts';
import { joinWords } from '../text.ts';
import type { StatusCheck } from './types.ts';

const APPLY = 'Run keelson apply, which puts back what is missing.';
const NO_ADMINS = 'admin.conf and the files from keelson kubeconfig have no permissions';

/** Finds the objects of `kubeadm init` that somebody has deleted. */
export const objectsLost: StatusCheck = ({ view }) => {
  const lost = lostObjects(view).filter((one) => !isForJoins(one));
  const groups = Map.groupBy(
    lost.filter(({ ref }) => ref.name !== KUBELET_CLIENT),
    ({ of }) => of,
  );
  const left = missingObjects(view).filter(({ ref }) => !lost.some((one) => one.ref === ref));
  return [
    ...[...groups].map(([of, same]) => symptomOf(of, same)),
    // A certificate from an older kubeadm works without this binding.
    ...(lost.some(({ ref }) => ref.name === KUBELET_CLIENT)
      ? [warning(`ClusterRoleBinding ${KUBELET_CLIENT} is missing, so kubectl logs and exec may fail`, APPLY)]
      : []),
    ...left.flatMap(leftAlone),
  ];
};

function leftAlone(lost: LostObject): readonly Symptom[] {
  if (isProxy(lost)) {
    const action =
      'If your pod network replaces kube-proxy, set spec.network.withoutKubeProxy: true. If not, set it to false, and run keelson apply.';
    const message = 'kube-proxy is missing, so Services work only if the pod network replaces it';
    return [{ ...warning(message, action), part: 'services', isOwn: true }];
  }
  if (lost.ref.name !== ADMINS) return [];
  return [
    warning(
      `${nameOfObject(lost.ref)} is missing: ${NO_ADMINS}, and no control plane can join`,
      `keelson leaves this to the owner of an adopted cluster. Unless admin.conf has leaked, run as an administrator: kubectl create clusterrolebinding ${ADMINS} --clusterrole=cluster-admin --group=${ADMINS}`,
    ),
  ];
}

function symptomOf(of: Installed, lost: readonly LostObject[]): Symptom {
  const names = lost.map(({ ref }) => nameOfObject(ref)).toSorted((a, b) => rank(a) - rank(b));
  const missing = `${joinWords(names, 3)} ${names.length === 1 ? 'is' : 'are'} missing`;
  const has = (kind: string): boolean => lost.some(({ ref }) => ref.kind === kind);
  if (of === 'coredns') {
    const isScaledDown = lost.some((one) => one.isScaledDown);
    const what = isScaledDown ? 'CoreDNS is scaled to 0 replicas' : has('Deployment') ? 'CoreDNS is missing' : null;
    const message = what === null ? `CoreDNS is incomplete: ${missing}` : `${what}, so DNS lookups in pods fail`;
    return error('dns', message, `${APPLY} If you provide DNS yourself, set spec.upgrade.skipCoreDNS: true.`);
  }
  if (of === 'kube-proxy')
    return error(
      'services',
      has('DaemonSet')
        ? 'kube-proxy is missing, so nodes do not learn of changes to Services'
        : `kube-proxy is incomplete: ${missing}`,
      `${APPLY} If your pod network replaces kube-proxy, set spec.network.withoutKubeProxy: true.`,
    );
  const effect = lost.some(({ ref }) => ref.name === ADMINS)
    ? NO_ADMINS
    : 'joins, upgrades or the renewal of kubelet certificates fail';
  return error('access', `${missing}: ${effect}`, APPLY);
}

function rank(name: string): number {
  return name.endsWith(ADMINS) ? 0 : name.startsWith('ConfigMap') ? 1 : 2;
}

function error(part: Part, message: string, action: string): Symptom {
  return { ...finding('status.workload', 'error', message, { action }), part, isOwn: true };
}

function warning(message: string, action: string): Symptom {
  return finding('status.workload', 'warning', message, { action });
}
