import type { PodTrouble } from '../../diagnosis/pod-trouble.ts';
import type { View } from '../../facts/types.ts';
import type { Finding } from '../../model/finding.ts';
import { finding } from '../../model/finding.ts';
import { list, said } from '../text.ts';
import { podAdvice } from './nodes.ts';
import type { KubernetesReport, StatusCheck, WorkloadReport } from './types.ts';

/**
 * Returns the workloads that do not work. A Deployment such as CoreDNS works with a single ready pod. A DaemonSet may lack one pod for each node that has
 * joined but is not Ready.
 */
export function failingWorkloads({ workloads, nodes }: KubernetesReport): readonly WorkloadReport[] {
  const lost = nodes.filter(({ ready, kubeletVersion }) => ready === false && kubeletVersion !== null).length;
  return workloads.filter(({ kind, wanted, ready }) =>
    kind === 'Deployment' ? wanted > 0 && ready === 0 : wanted - ready > lost,
  );
}

/** Returns the workloads that work, but have fewer pods than they should. */
export function weakWorkloads({ workloads }: KubernetesReport): readonly WorkloadReport[] {
  return workloads.filter(({ kind, wanted, ready }) => kind === 'Deployment' && ready > 0 && ready < wanted);
}

/** Finds problems of workloads that every cluster needs. They are checked as soon as the cluster exists, even before its first apply has finished. */
export const workloads: StatusCheck = ({ view, troubles, kubernetes }) =>
  kubernetes === null
    ? []
    : [
        ...(view.desired.cluster.phase === 'handed-over' ? missing(view) : []),
        // A pod that is still starting, or whose node is unreachable, is not reported as a separate problem.
        ...weakWorkloads(kubernetes).flatMap((workload): Finding[] => {
          const { name, wanted, ready } = workload;
          const pod = troubles.find((trouble) => trouble.lasting && isOf(trouble, workload));
          if (pod === undefined) return [];
          const message = `${ready} of ${wanted} pods of ${said(name)} ${ready === 1 ? 'is' : 'are'} ready. The pod ${said(pod.pod)} on ${said(pod.node)}: ${pod.why}`;
          return [finding('status.workload', severityOf(workload), message, { action: podAdvice(pod) })];
        }),
        ...failingWorkloads(kubernetes).map((workload): Finding => {
          const { kind, namespace, name, wanted, ready } = workload;
          const none =
            wanted === 1
              ? `the pod of ${said(name)} is not ready`
              : `none of the ${wanted} pods of ${said(name)} is ready`;
          const what = kind === 'Deployment' ? none : `${said(name)} is ready on ${ready} of ${wanted} nodes`;
          const [first, ...others] = troubles.filter((trouble) => isOf(trouble, workload));
          if (first === undefined)
            return finding('status.workload', severityOf(workload), what, {
              action: `Look at its pods: kubectl -n ${namespace} get pods -o wide, and kubectl describe of those that are not ready.`,
            });
          const more =
            others.length === 0
              ? ''
              : `; alike with ${list(
                  others.map(({ pod }) => said(pod)),
                  3,
                )}`;
          return finding(
            'status.workload',
            severityOf(workload),
            `${what}. The pod ${said(first.pod)}: ${first.why}${more}`,
            {
              action: podAdvice(first),
            },
          );
        }),
      ];

function severityOf({ addon }: WorkloadReport): Finding['severity'] {
  return addon === true ? 'warning' : 'error';
}

function isOf({ pod }: PodTrouble, { namespace, name }: WorkloadReport): boolean {
  return pod.startsWith(`${namespace}/${name}-`);
}

/**
 * Returns the commands that reinstall an add-on. They pass the cluster's own configuration to kubeadm. Otherwise kubeadm would use its default subnets, and
 * would point every node at the API server of the machine that runs the command.
 */
function restore(addon: 'kube-proxy' | 'coredns'): string {
  const read = "kubectl -n kube-system get configmap kubeadm-config -o jsonpath='{.data.ClusterConfiguration}'";
  return `${read} >cluster.conf && kubeadm init phase addon ${addon} --config cluster.conf, on a control plane with KUBECONFIG=/etc/kubernetes/admin.conf; then keelson apply, for the settings of cluster.yaml.`;
}

const RIGHTS = 'kubeadm:cluster-admins';

/**
 * Finds essential objects that are missing in the cluster. A missing kube-proxy is reported only if the pod network is flannel. flannel needs kube-proxy, while
 * another pod network may replace it.
 */
function missing({ desired, facts }: View): readonly Finding[] {
  const cluster = facts.kube.is === 'known' ? facts.kube.value.cluster : null;
  const lacking = cluster?.lacking ?? [];
  const rights = lacking.includes(`ClusterRoleBinding ${RIGHTS}`)
    ? [
        finding(
          'status.workload',
          'error',
          `the ClusterRoleBinding ${RIGHTS} is missing: admin.conf and the files from keelson kubeconfig have no permissions`,
          {
            action: `Get a kubeconfig with keelson kubeconfig --super-admin, and use it to run kubectl create clusterrolebinding ${RIGHTS} --clusterrole=cluster-admin --group=${RIGHTS}.`,
          },
        ),
      ]
    : [];
  if (!desired.podNetwork.isFlannel) return rights;
  const dns = cluster?.workloads.find(({ name }) => name === 'coredns');
  return [
    ...rights,
    ...(dns?.wanted === 0
      ? [
          finding('status.workload', 'warning', 'CoreDNS is scaled to 0 replicas', {
            action:
              'If nothing else resolves names for pods: kubectl -n kube-system scale deployment coredns --replicas 2.',
          }),
        ]
      : []),
    ...(lacking.includes('DaemonSet kube-system/kube-proxy')
      ? [
          finding('status.workload', 'error', 'the cluster has no kube-proxy: no pod and no node reaches a Service', {
            action: `Put it back with: ${restore('kube-proxy')}`,
          }),
        ]
      : []),
    ...(lacking.includes('Deployment kube-system/coredns')
      ? [
          finding('status.workload', 'warning', 'the cluster has no CoreDNS from kubeadm', {
            action: `If nothing else resolves names for pods, put it back with: ${restore('coredns')}`,
          }),
        ]
      : []),
  ];
}
