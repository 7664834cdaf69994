import type { Installed } from '../../facts/kube-installed.ts';
import { type Advice, advise, bringBack, run } from '../../model/advice.ts';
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
import { isDestroyed } from '../../state/etcd/destroyed.ts';
import { whenDestroyed } from '../../state/etcd/way-advice.ts';
import { isUnreachable } from '../../state/nodes/leaving-machine.ts';
import type { Part, Symptom } from '../causes.ts';
import { joinWords } from '../text.ts';
import { insteadOfApply } from './refused.ts';
import type { StatusCheck, StatusInput } from './types.ts';

const NO_ADMINS = 'admin.conf and kubeconfigs from keelson 0.3.0 or older have no permissions';

/** Finds the objects of `kubeadm init` that somebody has deleted. */
export const objectsLost: StatusCheck = (input) => {
  const { view } = input;
  const advice = putBackAdvice(input);
  const lost = lostObjects(view).filter((one) => !isForJoins(one));
  const groups = Map.groupBy(
    lost.filter(({ ref }) => ref.name !== KUBELET_CLIENT),
    ({ of }) => of,
  );
  const left = missingObjects(view).filter(({ ref }) => !lost.some((one) => one.ref === ref));
  return [
    ...[...groups].map(([of, same]) => symptomOf(of, same, advice)),
    // A certificate from an older kubeadm works without this binding.
    ...(lost.some(({ ref }) => ref.name === KUBELET_CLIENT)
      ? [
          {
            ...finding(
              'status.workload',
              'warning',
              `ClusterRoleBinding ${KUBELET_CLIENT} is missing, so kubectl logs and exec may fail`,
            ),
            ...advice,
          },
        ]
      : []),
    ...left.flatMap(leftAlone),
  ];
};

/** Says whether `apply` puts the objects back now, or what they wait for. */
function putBackAdvice({ view, plan }: StatusInput): Advice {
  const now = advise`${run('apply')}, which puts back what is missing.`;
  if (plan.ok && plan.plan.steps.some(({ kind }) => kind === 'objects-put-back')) return now;
  const down = view.desired.machines.filter(({ id, role }) => role !== 'worker' && isUnreachable(view, id));
  const [first] = down.map(({ id }) => id);
  if (first === undefined) return { ...now, ...insteadOfApply(plan) };
  if (isDestroyed(view, first)) return whenDestroyed(view);
  return advise`The missing objects wait while ${joinWords(down.map(({ id }) => id))} cannot be reached. ${bringBack(first)}, and ${run('apply')}.`;
}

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

function symptomOf(of: Installed, lost: readonly LostObject[], advice: Advice): Symptom {
  const names = lost.map(({ ref }) => nameOfObject(ref)).toSorted((a, b) => rank(a) - rank(b));
  const missing = `${joinWords(names, 3)} ${names.length === 1 ? 'is' : 'are'} missing`;
  const has = (kind: string): boolean => lost.some(({ ref }) => ref.kind === kind);
  if (of === 'coredns') {
    const isScaledDown = lost.some((one) => one.isScaledDown);
    const what = isScaledDown ? 'CoreDNS is scaled to 0 replicas' : has('Deployment') ? 'CoreDNS is missing' : null;
    const message = what === null ? `CoreDNS is incomplete: ${missing}` : `${what}, so DNS lookups in pods fail`;
    return error('dns', message, advise`${advice} If you provide DNS yourself, set spec.upgrade.skipCoreDNS: true.`);
  }
  if (of === 'kube-proxy')
    return error(
      'services',
      has('DaemonSet')
        ? 'kube-proxy is missing, so nodes do not learn of changes to Services'
        : `kube-proxy is incomplete: ${missing}`,
      advise`${advice} If your pod network replaces kube-proxy, set spec.network.withoutKubeProxy: true.`,
    );
  const effect = lost.some(({ ref }) => ref.name === ADMINS)
    ? NO_ADMINS
    : 'joins, upgrades or the renewal of kubelet certificates fail';
  return error('access', `${missing}: ${effect}`, advice);
}

function rank(name: string): number {
  return name.endsWith(ADMINS) ? 0 : name.startsWith('ConfigMap') ? 1 : 2;
}

function error(part: Part, message: string, advice: Advice): Symptom {
  return { ...finding('status.workload', 'error', message), ...advice, part, isOwn: true };
}

function warning(message: string, action: string): Symptom {
  return finding('status.workload', 'warning', message, { action });
}
